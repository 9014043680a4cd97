using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.State;

/// <summary>The leader's answers to commands that it has refused, or that had nothing to change. TCP may deliver an
/// earlier attempt after the retry was answered, and that attempt must not take effect. The store has the outcome only
/// if the client has said that such an attempt exists, which clients before 0.4.0 do not.</summary>
/// <param name="partOf">Finds the tenant of a key. The tenant with the most answers loses its oldest first.</param>
internal sealed class RecentAnswers(Func<string, TenantPart> partOf)
{
    /// <summary>Largest answer that is kept. Larger ones are lists, or refusals whose text is then dropped.</summary>
    private const int MaxBytes = 1024;

    private readonly Dictionary<Identity, byte[]> _answers = []; // looked up only
    private readonly SortedDictionary<uint, Queue<Identity>> _ofPools = [];

    private readonly record struct Identity(Guid Client, ulong Sequence, string Key);

    public void Reset()
    {
        _answers.Clear();
        _ofPools.Clear();
    }

    /// <returns>Null if the command has no such answer.</returns>
    public ControlReply? Find(Guid client, ControlRequest request, string key) =>
        _answers.TryGetValue(new(client, request.ClientSequence, key), out byte[]? answer)
            ? ControlReply.Parser.ParseFrom(answer) : null;

    /// <summary>Keeps an answer that has changed nothing, if it is final and the command could change something.
    /// </summary>
    /// <returns>The answer as it is kept; null if it is not.</returns>
    public ControlReply? Note(Guid client, ControlRequest request, string key, ControlReply reply)
    {
        if (client == Guid.Empty || !MayChange(request)
            || reply.Status is ControlStatus.StatusAgain or ControlStatus.StatusNotLeader
            || Shorten(reply) is not { } kept)
        {
            return null;
        }
        Identity command = new(client, request.ClientSequence, key);
        if (_answers.TryAdd(command, kept.ToByteArray())) { Enqueue(command); }
        return kept;
    }

    /// <summary>Some reads need as high a right as a change. Each open asks for the revision by an empty change of the
    /// flags.</summary>
    private static bool MayChange(ControlRequest request) =>
        RequestRules.Of(request.CommandCase).Right is CommandRight.Admin or CommandRight.Manage or CommandRight.Write
            or CommandRight.Backup or CommandRight.AddOsds
        && request is { ClusterFlags: null or not { Set: 0, Clear: 0 }, ConfigList: null, HostSecrets: null }
            and { MonBackup: null };

    private void Enqueue(Identity command)
    {
        uint pool = partOf(command.Key).Pool.Value;
        if (!_ofPools.TryGetValue(pool, out Queue<Identity>? own)) { _ofPools[pool] = own = new(); }
        own.Enqueue(command);
        if (_answers.Count <= MonLimits.RememberedRequests) { return; }
        (pool, Queue<Identity> longest) = _ofPools.MaxBy(one => one.Value.Count);
        _ = _answers.Remove(longest.Dequeue());
        if (longest.Count == 0) { _ = _ofPools.Remove(pool); }
    }

    /// <summary>A reservation loses its record, since the map has a newer one.</summary>
    private static ControlReply? Shorten(ControlReply reply) =>
        reply.ReservationResult is { } result ? new() { ReservationResult = new(result) { Record = null } }
        : reply.CalculateSize() <= MaxBytes ? reply
        : reply.Status is ControlStatus.StatusOk ? null
        : new() { Status = reply.Status, Code = reply.Code, Text = "run the command again for details" };
}
