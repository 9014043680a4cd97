using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Shared.Access;

/// <summary>The way back when the last administrator's key is lost: a new key is written to the device of a
/// monitor. Who can write there has the cluster anyway.</summary>
/// <param name="Wrong">What went wrong, in words; null = the mark is on the device.</param>
/// <param name="Authority">Public key that signs the certificates of nodes, for the new key file.</param>
internal readonly record struct AdminRecovery(string? Wrong, System.Guid Cluster, PublicKey Authority)
{
    /// <summary>Names a new administrator on a monitor's device. The monitor tells the others.</summary>
    public static async ReactorTask<AdminRecovery> WriteAsync(IBlockDevice device, string name, PublicKey key)
    {
        LabelResult found = await LabelledDevice.ReadLabelAsync(device);
        if (found.Status is not LabelStatus.Ok) { return new AdminRecovery(found.Text, default, default); }
        DeviceLabel label = found.Label!;
        if (label.Kind is not NodeKind.Mon) { return new AdminRecovery("it belongs to an OSD", default, default); }
        NodeKeyBlock? own = await NodeKeyBlock.ReadAsync(device, label.Device, label.DeviceBytes);
        if (own is null || !PublicKey.TryRead(own.Authority, out PublicKey authority))
        {
            return new AdminRecovery("the cluster of this monitor uses no keys: start it, then 'fastblock auth enable'",
                label.Cluster, default);
        }
        Errno status = await AdminKeyMark.WriteAsync(device, label.Device, new AdminKeyMark(name, key));
        return new AdminRecovery(status is Errno.None ? null : $"the device failed: {ErrnoText.Of(status)}",
            label.Cluster, authority);
    }
}
