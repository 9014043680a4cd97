using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Label;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Space;

/// <summary>Gives a shard the features on disk that older versions would misread: small writes that are written once,
/// snapshots, splits, sums and lost blocks. There is no way back. So a new shard keeps the older format until the
/// monitors have sent their settings, with <c>osd.write_once</c>.
/// <para>Invariants: the superblock refuses older versions before a feature is used. Of the switches to writing once,
/// snapshots and splits, one runs at a time, and none after a failed one.</para></summary>
/// <param name="index">Number of the shard.</param>
/// <param name="onFailed">Called if a switch that no caller awaits cannot write the superblock.</param>
internal sealed class ShardFormat(int index, ShardLayout layout, ObjectStore objects, Log log, Action<Errno> onFailed)
{
    private bool _areSettingsKnown;
    private bool _isWriting;
    private bool _isPutOff;

    /// <summary>True until both pairs of the superblock have the feature.</summary>
    private bool _isAddingSnapshots;
    private bool _isAddingDepths;
    private bool _isAddingSums;
    private bool _isAddingWithdrawals;

    /// <summary>True if blocks may have a <see cref="BlockSum"/>, which an older version takes for damage.</summary>
    public bool KeepsSums => !_isAddingSums && layout.HasSums;

    /// <summary>The device's error if <see cref="KeepsSums"/> will never become true.</summary>
    public Errno SumsFailure { get; private set; }

    private bool IsNew => (layout.Superblock.Flags & SuperblockFlags.FormatOpen) != 0;

    /// <summary>Marks a shard as new, before the first opening of its log. The mark outlasts restarts.</summary>
    public static async ReactorTask<Errno> MarkNewAsync(ShardLayout layout, WriteOnceMode mode) =>
        layout.Superblock.Generation > 0 || mode is WriteOnceMode.None ? Errno.None
        : await layout.UpdateAsync(static old => old with { Flags = old.Flags | SuperblockFlags.FormatOpen });

    /// <summary>Tells the store, before it loads, whether the superblock allows marks of lost blocks.</summary>
    public void RecallLostMarks() => objects.LostMarks.AreAllowed = Has(ShardSuperblock.LostBlocks);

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
        if (!objects.WritesOnce && (mode is WriteOnceMode.All || (decides && mode is WriteOnceMode.New)))
        {
            if (HasRoom()) { SwitchAsync().Start(); }
        }
        else if (decides) { EndChoiceAsync().Start(); }
    }

    /// <summary>Returns true if the shard may store stamps and histories: its superblock keeps older versions out, and
    /// small writes are written once. Otherwise begins to write that superblock.</summary>
    public bool TryKeepSnapshots()
    {
        if (!_isAddingSnapshots && Has(ShardSuperblock.Snapshots)) { return true; }
        if (!_isWriting) { AddSnapshotsAsync().Start(); }
        return false;
    }

    /// <summary>Returns true if PGs of the shard may split: its superblock keeps older versions out. Otherwise begins
    /// to write that superblock.</summary>
    public bool TryKeepDepths()
    {
        if (!_isAddingDepths && Has(ShardSuperblock.Depths)) { return true; }
        if (!_isWriting) { AddDepthsAsync().Start(); }
        return false;
    }

    /// <summary>Returns <see cref="KeepsSums"/>. If that is false, it begins to write the superblock.</summary>
    public bool TryKeepSums()
    {
        if (KeepsSums || Sabotage.Is(SabotageKind.SumsWithoutFeature)) { return true; }
        if (!_isAddingSums) { AddSumsAsync().Start(); }
        return false;
    }

    /// <summary>Returns true if entries and sessions may have withdrawals: the superblock keeps older versions out.
    /// Otherwise begins to write that superblock.</summary>
    public bool TryKeepWithdrawals()
    {
        if (_isAddingWithdrawals) { return false; }
        if (Has(ShardSuperblock.Withdrawals)) { return true; }
        AddWithdrawalsAsync().Start();
        return false;
    }

    /// <summary>Allows marks of lost blocks on this shard. Versions that do not know the marks can then no longer open
    /// the shard.</summary>
    /// <returns>None, or Io.</returns>
    public async ReactorTask<Errno> AllowLostMarksAsync()
    {
        if (objects.LostMarks.AreAllowed) { return Errno.None; }
        Errno status = await layout.UpdateAsync(
            static old => old with { RefuseFeatures = old.RefuseFeatures | ShardSuperblock.LostBlocks });
        objects.LostMarks.AreAllowed = status == Errno.None;
        return status;
    }

    /// <summary>The same for marks and lost ranges. Always writes both pairs of superblocks: a crash may have left the
    /// feature in only one.</summary>
    public async ReactorTask<Errno> AllowLostRangesAsync()
    {
        Errno status = await AllowLostMarksAsync();
        return status == Errno.None ? await layout.RefuseAsync(ShardSuperblock.LostRanges) : status;
    }

    private bool Has(ulong feature) => (layout.Superblock.RefuseFeatures & feature) != 0;

    private async ReactorTask AddSumsAsync()
    {
        _isAddingSums = true;
        SumsFailure = await layout.RefuseAsync(ShardSuperblock.Sums);
        if (SumsFailure is not Errno.None)
        {
            onFailed(SumsFailure);
            return;
        }
        _isAddingSums = false;
        log.Info($"shard {index}: new blocks get sums from now on; versions before 0.4.0 refuse the device");
    }

    private async ReactorTask AddWithdrawalsAsync()
    {
        _isAddingWithdrawals = true;
        Errno status = await layout.RefuseAsync(ShardSuperblock.Withdrawals);
        if (status is Errno.None) { _isAddingWithdrawals = false; } else { onFailed(status); }
    }

    private async ReactorTask AddDepthsAsync()
    {
        BeginWrite();
        _isAddingDepths = true;
        if (!TryEndWrite(await layout.RefuseAsync(ShardSuperblock.Depths))) { return; }
        _isAddingDepths = false;
        log.Info($"shard {index}: has PGs that split; versions before 0.3.0 refuse the device");
    }

    private async ReactorTask AddSnapshotsAsync()
    {
        BeginWrite();
        _isAddingSnapshots = true;
        if (!TryEndWrite(await layout.SwitchToWriteOnceAsync(ShardSuperblock.Snapshots))) { return; }
        if (!objects.WritesOnce) { SwitchStore(); }
        _isAddingSnapshots = false;
        log.Info($"shard {index}: keeps snapshots from now on; versions before 0.3.0 refuse the device");
    }

    /// <summary>Each object counts one more page afterwards, which must not make a shard refuse overwrites.</summary>
    private bool HasRoom()
    {
        if (objects.Budget.Free >= objects.Budget.KeptFree) { return true; }
        if (!_isPutOff) { log.Warn($"shard {index}: osd.write_once takes effect when the shard has more room"); }
        _isPutOff = true;
        return false;
    }

    private async ReactorTask SwitchAsync()
    {
        BeginWrite();
        if (!TryEndWrite(await layout.SwitchToWriteOnceAsync())) { return; }
        Reached.Mark("osd: shard switched to writing once");
        SwitchStore();
        log.Info(
            $"shard {index}: small writes are written once from now on; versions before 0.3.0 refuse the device");
    }

    private void SwitchStore()
    {
        Invariant.Require(layout.WritesOnce);
        objects.SwitchToWriteOnce();
    }

    private async ReactorTask EndChoiceAsync()
    {
        BeginWrite();
        _ = TryEndWrite(
            await layout.UpdateAsync(static old => old with { Flags = old.Flags & ~SuperblockFlags.FormatOpen }));
    }

    private void BeginWrite()
    {
        Invariant.Require(!_isWriting);
        _isWriting = true;
    }

    /// <returns>False if the device has failed. No further write is begun then.</returns>
    private bool TryEndWrite(Errno status)
    {
        _isWriting = status is not Errno.None;
        if (_isWriting) { onFailed(status); }
        return !_isWriting;
    }
}
