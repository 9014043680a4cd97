using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Space;

/// <summary>Sets the refuse feature for withdrawals when a shard first needs it. Release 0.4.0 does not know it, and a
/// host may go back to that release until the cluster's level rises. So the migration must not set it.
/// <para>Invariant: both pairs of the superblock have the feature before it is used.</para></summary>
/// <param name="onFailed">Called if the superblock cannot be written.</param>
internal sealed class ShardFormat(ShardLayout layout, Action<Errno> onFailed)
{
    /// <summary>True until both pairs have the feature, and for ever after a failure.</summary>
    private bool _isAdding;

    /// <summary>Returns true if entries and sessions may have withdrawals. Otherwise begins to write the superblock.
    /// </summary>
    public bool TryKeepWithdrawals()
    {
        if (_isAdding) { return false; }
        if (layout.Has(ShardSuperblock.Withdrawals)) { return true; }
        AddWithdrawalsAsync().Start();
        return false;
    }

    private async ReactorTask AddWithdrawalsAsync()
    {
        _isAdding = true;
        Errno status = await layout.RefuseAsync(ShardSuperblock.Withdrawals);
        if (status is Errno.None) { _isAdding = false; }
        else { onFailed(status); }
    }
}
