using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>Gives a shard the format in which small writes are written once, as <c>osd.write_once</c> says. There is no
/// way back. So a new shard keeps the older format until the monitors have sent their settings.</summary>
internal sealed class FormatSwitch(OsdShard shard, Log log)
{
    private bool _areSettingsKnown;
    private bool _isWriting;
    private bool _isPutOff;

    /// <summary>True until both pairs of the superblock have the feature.</summary>
    private bool _isAddingSnapshots;
    private bool _isAddingDepths;

    private bool IsNew => (shard.Layout.Superblock.Flags & SuperblockFlags.FormatOpen) != 0;

    /// <summary>Marks a shard as new, before the first opening of its log. The mark outlasts restarts.</summary>
    public async ReactorTask<Errno> MarkNewAsync(WriteOnceMode mode) =>
        shard.Layout.Superblock.Generation > 0 || mode is WriteOnceMode.None ? Errno.None
        : await shard.Layout.UpdateAsync(static old => old with { Flags = old.Flags | SuperblockFlags.FormatOpen });

    public void OnSettingsKnown(WriteOnceMode mode)
    {
        _areSettingsKnown = true;
        Follow(mode);
    }

    /// <summary>Begins what the setting asks for. Called with every report.</summary>
    public void Follow(WriteOnceMode mode)
    {
        if (_isWriting) { return; }
        bool decides = IsNew && _areSettingsKnown;
        if (!shard.Objects.WritesOnce && (mode is WriteOnceMode.All || (decides && mode is WriteOnceMode.New)))
        {
            if (HasRoom()) { SwitchAsync().Start(); }
        }
        else if (decides) { EndChoiceAsync().Start(); }
    }

    /// <inheritdoc cref="Pg.PgShard.TryKeepSnapshots"/>
    public bool TryKeepSnapshots()
    {
        if (!_isAddingSnapshots && (shard.Layout.Superblock.RefuseFeatures & ShardSuperblock.Snapshots) != 0)
        {
            return true;
        }
        if (!_isWriting) { AddSnapshotsAsync().Start(); }
        return false;
    }

    /// <inheritdoc cref="Pg.PgShard.TryKeepDepths"/>
    public bool TryKeepDepths()
    {
        if (!_isAddingDepths && (shard.Layout.Superblock.RefuseFeatures & ShardSuperblock.Depths) != 0) { return true; }
        if (!_isWriting) { AddDepthsAsync().Start(); }
        return false;
    }

    private async ReactorTask AddDepthsAsync()
    {
        (_isWriting, _isAddingDepths) = (true, true);
        if (!TryEndWrite(await shard.Layout.RefuseAsync(ShardSuperblock.Depths))) { return; }
        _isAddingDepths = false;
        log.Info($"shard {shard.Index}: has PGs that split; versions before 0.3.0 refuse the device");
    }

    private async ReactorTask AddSnapshotsAsync()
    {
        (_isWriting, _isAddingSnapshots) = (true, true);
        if (!TryEndWrite(await shard.Layout.SwitchToWriteOnceAsync(ShardSuperblock.Snapshots))) { return; }
        if (!shard.Objects.WritesOnce) { shard.Objects.SwitchToWriteOnce(); }
        _isAddingSnapshots = false;
        log.Info($"shard {shard.Index}: keeps snapshots from now on; versions before 0.3.0 refuse the device");
    }

    /// <summary>Each object counts one more page afterwards, which must not make a shard refuse overwrites.</summary>
    private bool HasRoom()
    {
        if (shard.Objects.Budget.Free >= shard.Objects.Budget.KeptFree) { return true; }
        if (!_isPutOff) { log.Warn($"shard {shard.Index}: osd.write_once takes effect when the shard has more room"); }
        _isPutOff = true;
        return false;
    }

    private async ReactorTask SwitchAsync()
    {
        _isWriting = true;
        if (!TryEndWrite(await shard.Layout.SwitchToWriteOnceAsync())) { return; }
        Reached.Mark("osd: shard switched to writing once");
        shard.Objects.SwitchToWriteOnce();
        log.Info(
            $"shard {shard.Index}: small writes are written once from now on; versions before 0.3.0 refuse the device");
    }

    private async ReactorTask EndChoiceAsync()
    {
        _isWriting = true;
        _ = TryEndWrite(
            await shard.Layout.UpdateAsync(static old => old with { Flags = old.Flags & ~SuperblockFlags.FormatOpen }));
    }

    /// <returns>False if the device has failed. No further write is begun then.</returns>
    private bool TryEndWrite(Errno status)
    {
        _isWriting = status is not Errno.None;
        if (_isWriting) { shard.OnDeviceFailed(status); }
        return !_isWriting;
    }
}
