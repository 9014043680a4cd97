using System;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Mon.Commands;

/// <summary>Keeps the <see cref="MonsFile"/> of a monitor's host up to date. It works on a thread of the runtime: a
/// slow file system must not hold up the monitor.</summary>
internal sealed class MonsFileKeeper : IDisposable
{
    private const int LookAgainMillis = 500;

    private readonly Lock _lock = new();
    private readonly Timer _timer;
    private ClusterInfo? _written;
    private bool _hasFailed;

    /// <param name="cluster">Returns the cluster's record, which is immutable, on any thread; null = there is none
    /// yet.</param>
    public MonsFileKeeper(string path, Func<ClusterInfo?> cluster, Log log) =>
        _timer = new Timer(_ => Keep(path, cluster(), log), null, LookAgainMillis, LookAgainMillis);

    public void Dispose() => _timer.Dispose();

    private void Keep(string path, ClusterInfo? cluster, Log log)
    {
        if (cluster is null || !_lock.TryEnter()) { return; }
        try
        {
            if (!ReferenceEquals(cluster, _written)) { MonsFile.Write(path, MonsFile.MembersOf(cluster)); }
            (_written, _hasFailed) = (cluster, false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or OperatorException)
        {
            if (!_hasFailed) { log.Warn($"the present monitors cannot be noted in {path}: {failure.Message}"); }
            _hasFailed = true;
        }
        finally { _lock.Exit(); }
    }
}
