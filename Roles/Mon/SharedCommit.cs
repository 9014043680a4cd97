using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Access;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>The commands of one transaction (docs/design/monitors.md, "Large clusters").
/// <para>Invariant: no decision reads a record that an earlier one of the transaction has changed, except counters. So
/// the outcome is that of one commit for each.</para></summary>
internal sealed class SharedCommit(ClusterMap map)
{
    private readonly HashSet<string> _subjects = []; // looked up only
    private long _bytes;
    private bool _isClosed;

    public List<PendingCommand> Commands { get; } = [];

    /// <summary>Null until a command has been added.</summary>
    public MonChanges? Changes { get; private set; }

    /// <summary>True if a command may be decided before the earlier ones are committed.</summary>
    public bool Admits(PendingCommand command) => Changes is not null && !_isClosed
        && Commands.Count < MonLimits.SharedCommands && _bytes < MonLimits.SharedBytes
        && SubjectOf(command.Request) is { } subject
        && (!_subjects.Contains(subject) || Sabotage.Is(SabotageKind.BatchRepeatsImage));

    public void Add(PendingCommand command, MonChanges changes)
    {
        Commands.Add(command);
        if (Changes is null) { Changes = changes; } else { Changes.Add(changes); }
        if (SubjectOf(command.Request) is not { } subject)
        {
            _isClosed = true;
            return;
        }
        _ = _subjects.Add(subject);
        foreach ((string key, byte[]? value) in changes.Entries)
        {
            _bytes += key.Length + (value?.Length ?? 0);
            if (Begins(key, MapKeys.Images)) { _ = _subjects.Add(key); }
            else { _isClosed |= !IsBookkeeping(key); }
        }
    }

    private static bool Begins(string key, string prefix) => key.StartsWith(prefix, StringComparison.Ordinal);

    private static bool IsBookkeeping(string key) =>
        Begins(key, StoreKeys.Counters) || Begins(key, StoreKeys.Requests) || Begins(key, EventStore.Prefix);

    /// <returns>The only image that a request reads and changes; null = it may depend on others.</returns>
    private string? SubjectOf(ControlRequest? request) => request switch
    {
        { ImageAcquire: { } one } => SubjectOf(new ImageId(one.Image)),
        { ImageRelease: { } one } => SubjectOf(new ImageId(one.Image)),
        { ImageAttach: { } one } => SubjectOf(new ImageId(one.Image)),
        { ImageDetach: { } one } => SubjectOf(new ImageId(one.Image)),
        { ImageCreate: { } one } when IsFarFromLimits(one.Pool) => $"{one.Pool} {one.Name}",
        _ => null,
    };

    /// <summary>Further users of an image count against the part of a tenant, which all its images share.</summary>
    private string? SubjectOf(ImageId id) => map.HasTenants && map.TryGetImage(id, out ImageInfo? image)
        && image.Writers.Open.Length + image.Writers.EarlierBans.Length + image.Attachments.All.Length + 1
            >= TenantGuard.FreeUsers ? null : MapKeys.Image(id);

    private bool IsFarFromLimits(string name) => !map.HasTenants
        && map.ImageCount + MonLimits.SharedCommands <= ClusterLimits.MaxImages
        && map.TryGetPool(name, out PoolInfo? pool) && pool.MaxProvisionedBytes == 0;
}
