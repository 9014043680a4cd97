using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Access;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.State;

/// <summary>The leader's newest answers to commands. TCP may deliver an earlier attempt after the retry was answered,
/// and that attempt must not take effect (docs/design/monitors.md, "Late attempts").
/// <para>Invariant: if <see cref="Admits"/> accepts a ticket, each answer to that key since its issue is still
/// here. The key with the most answers loses its oldest first, so no key can void the tickets of others.</para>
/// </summary>
internal sealed class RecentAnswers
{
    public const string ExpiredText = "the attempt has expired";

    /// <summary>Largest answer that is kept. Larger ones are lists, or refusals whose text is then dropped.</summary>
    private const int MaxBytes = 1024;

    private readonly Dictionary<Identity, Kept> _answers = []; // looked up only
    private readonly Dictionary<string, OfKey> _keys = new(StringComparer.Ordinal); // looked up only

    /// <summary>The keys that have answers; the first one loses the next.</summary>
    private readonly SortedSet<OfKey> _fullest = new(Comparer<OfKey>.Create(CompareForLoss));

    /// <summary>Sum of the lengths of all keys' queues.</summary>
    private int _count;

    /// <summary>Era of this leadership; 0 until it has begun.</summary>
    private ulong _era;

    /// <summary>Number of the newest answer. The first one of an era has 1.</summary>
    private ulong _newest;

    private readonly record struct Identity(Guid Client, ulong Sequence, string Key);

    private readonly record struct Kept(ulong Number, byte[] Reply, bool IsFinal);

    /// <summary>Forgets all answers, and thereby voids all tickets.</summary>
    public void Reset(ulong era)
    {
        _answers.Clear();
        _keys.Clear();
        _fullest.Clear();
        _count = 0;
        _era = era;
        _newest = 0;
    }

    public AttemptTicket IssueTicket() => new() { Era = _era, Answers = _newest };

    /// <summary>True if an attempt with this ticket cannot belong to a command whose answer is forgotten.</summary>
    public bool Admits(AttemptTicket ticket, string key)
    {
        if (Sabotage.Is(SabotageKind.ExpiredAttemptRuns)) { return true; }
        ulong forgotten = _keys.GetValueOrDefault(key)?.Forgotten ?? 0;
        return _era != 0 && ticket.Era == _era && ticket.Answers >= forgotten && ticket.Answers <= _newest;
    }

    /// <param name="isFinal">False for a success without changes whose answer was too large to keep.</param>
    /// <returns>Null if the command has no answer.</returns>
    public ControlReply? Find(Guid client, ControlRequest request, string key, out bool isFinal)
    {
        bool isKnown = _answers.TryGetValue(new(client, request.ClientSequence, key), out Kept kept);
        isFinal = kept.IsFinal;
        return isKnown ? ControlReply.Parser.ParseFrom(kept.Reply) : null;
    }

    /// <summary>Keeps the answer to a command that could change something. A repeated answer gets a new number, since
    /// the attempts before it may have had newer tickets.</summary>
    /// <param name="isDone">True if the command's changes are committed.</param>
    public void Note(Guid client, ControlRequest request, string key, ControlReply reply, bool isDone)
    {
        if (client == Guid.Empty || !Attempts.NeedTickets(request) || reply.Status is ControlStatus.StatusAgain)
        {
            return;
        }
        Identity command = new(client, request.ClientSequence, key);
        ControlReply kept = Shorten(reply);
        _newest++;
        _answers[command] = new Kept(_newest, kept.ToByteArray(), IsFinal: isDone || kept.Status == reply.Status);
        if (!_keys.TryGetValue(key, out OfKey? own))
        {
            own = new OfKey();
            _keys.Add(key, own);
        }
        // Its place in the set depends on its queue.
        if (own.Order.Count > 0) { _ = _fullest.Remove(own); }
        own.Order.Enqueue((command, _newest));
        _ = _fullest.Add(own);
        _count++;
        if (_count > MonLimits.RecentAnswers) { ForgetOne(_fullest.Min!); }
    }

    private void ForgetOne(OfKey loser)
    {
        _ = _fullest.Remove(loser);
        (Identity oldest, ulong number) = loser.Order.Dequeue();
        if (_answers[oldest].Number == number) { _ = _answers.Remove(oldest); }
        loser.Forgotten = number;
        if (loser.Order.Count > 0) { _ = _fullest.Add(loser); }
        _count--;
    }

    /// <summary>Puts longer queues first, and among equal ones that with the oldest answer.</summary>
    private static int CompareForLoss(OfKey one, OfKey other)
    {
        int byLength = other.Order.Count.CompareTo(one.Order.Count);
        return byLength != 0 ? byLength : one.Order.Peek().Number.CompareTo(other.Order.Peek().Number);
    }

    private static ControlReply Shorten(ControlReply reply)
    {
        if (reply.ReservationResult is { } result)
        {
            return new() { ReservationResult = new(result) { Record = null } }; // the map has a newer record
        }
        if (reply.CalculateSize() <= MaxBytes) { return reply; }
        if (reply.Status is ControlStatus.StatusOk)
        {
            return ControlCodec.Reply(ControlStatus.StatusFailed, "the command has succeeded, but its answer is lost");
        }
        return new() { Status = reply.Status, Code = reply.Code, Text = "run the command again for details" };
    }

    /// <summary>The answers to one key.</summary>
    private sealed class OfKey
    {
        public Queue<(Identity Command, ulong Number)> Order { get; } = new();

        /// <summary>Number of the newest answer that it has lost; 0 = none.</summary>
        public ulong Forgotten { get; set; }
    }
}
