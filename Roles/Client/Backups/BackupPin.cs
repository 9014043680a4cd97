using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;

namespace Fastblock.Roles.Client.Backups;

/// <summary>Keeps backups from being deleted while they are read, also after they have expired. A pin that is left
/// behind ends by itself.</summary>
/// <param name="onFailure">Called once if a pin cannot be written. Reading may go on at the risk of an error.</param>
internal sealed class BackupPin(Repository repo, SeriesFolder folder, IReadOnlyList<CatalogEntry> backups,
    Action<StoreException> onFailure)
{
    private const int RenewalsPerGrace = 6, AtOnce = 16;

    /// <summary>The pins of one grace time. If each replaced the last, a listing that runs meanwhile could miss both.
    /// </summary>
    private readonly Queue<string> _paths = new();
    private CallbackTimer? _timer;
    private bool _hasFailed;

    /// <summary>Begins with backups that were listed just now. They stay for the grace time anyway, so a short read
    /// writes no pin.</summary>
    public void Start()
    {
        _timer = new CallbackTimer(_ => RenewAsync().Start());
        Arm();
    }

    public async ReactorTask EndAsync()
    {
        if (_timer is not null) { repo.Reactor.Disarm(_timer); }
        _timer = null;
        await DeleteOldAsync();
    }

    private void Arm()
    {
        long pause = repo.Options.GraceMillis * Units.NanosPerMilli / RenewalsPerGrace;
        if (_timer is not null) { repo.Reactor.Arm(_timer, repo.Reactor.NowNanos + pause); }
    }

    private async ReactorTask RenewAsync()
    {
        try
        {
            await Pipeline.RunAsync(backups.TakeWhile(_ => _timer is not null), AtOnce, async backup =>
            {
                string path = folder.PathOf(repo.NewName(RepoFileKind.Pin, backup.Manifest.Turn));
                await repo.Store.PutAsync(path, []);
                _paths.Enqueue(path);
            });
            await DeleteOldAsync();
        }
        catch (StoreException error)
        {
            if (!_hasFailed) { onFailure(error); }
            _hasFailed = true;
        }
        Arm();
    }

    private async ReactorTask DeleteOldAsync()
    {
        List<string> old = [];
        while (_paths.Count > (_timer is null ? 0 : RenewalsPerGrace * backups.Count)) { old.Add(_paths.Dequeue()); }
        try { await Pipeline.RunAsync(old, AtOnce, async path => await repo.Store.DeleteAsync(path)); }
        catch (StoreException) { } // each further one might wait for a timeout, and workers delete pins that have ended
    }
}
