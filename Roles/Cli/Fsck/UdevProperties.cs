using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Cli.Fsck;

/// <summary><c>fastblock inspect --udev</c>: the owner of a device, for the udev rules in Roles/Setup/files.</summary>
internal static class UdevProperties
{
    /// <summary>Returns NAME=VALUE lines; none for a device without a label. A label that cannot be read is an error:
    /// udev then keeps the properties that it knows.</summary>
    /// <param name="hostKey">Key file that names the cluster of this host.</param>
    public static string Of(string path, string hostKey = "/etc/fastblock/host.key")
    {
        Errno error = LabelPeek.TryRead(path, out LabelResult result);
        if (error is Errno.Invalid)
        {
            throw new OperatorException(ExitCode.Usage,
                $"inspect: {path} is neither a regular file nor a block device");
        }
        if (error is not Errno.None) { throw OperatorException.FromErrno(error, $"inspect: {path} cannot be opened"); }
        if (result.Status is LabelStatus.NotFormatted) { return ""; }
        if (result.Label is not { } label)
        {
            throw new OperatorException(DeviceFile.CodeOf(result.Status), $"{path}: {result.Text}");
        }
        return $"FASTBLOCK_KIND={(label.Kind is NodeKind.Mon ? "mon" : "osd")}\nFASTBLOCK_ID={label.NodeId}\n"
            + $"FASTBLOCK_CLUSTER={label.Cluster}\nFASTBLOCK_OWN_CLUSTER={(IsOwn(label, hostKey) ? 1 : 0)}\n"
            + (LabelPeek.OtherUseOf(path, label.DeviceBytes) is { } other ? $"FASTBLOCK_OTHER_USE={other.What}\n" : "");
    }

    private static bool IsOwn(DeviceLabel label, string hostKey)
    {
        try
        {
            return File.Exists(hostKey) && KeyReader.Read(hostKey, out _).Cluster == label.Cluster;
        }
        catch (OperatorException)
        {
            return false; // the disk still gets its link
        }
    }
}
