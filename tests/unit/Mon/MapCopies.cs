using System;
using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>The work of <see cref="MonMapCopy"/>, in one step.</summary>
internal static class MapCopies
{
    public static MonMapCopy Copy(this MonStore store) => MonMapCopy.OfAsync(store, WorkSteps.None).TakeResult();

    public static MonRecoverResult Compare(this MonMapCopy copy, ClusterMap map) => copy.CompareAsync(map).TakeResult();

    public static List<(string Key, byte[]? Value)> RecordsFor(this MonMapCopy copy, MonStore store, ulong revision,
        Predicate<SnapshotRecord> isLocked) => copy.RecordsForAsync(store, revision, isLocked).TakeResult();
}
