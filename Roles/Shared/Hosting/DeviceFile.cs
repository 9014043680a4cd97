using System;
using System.CommandLine;
using System.Diagnostics;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Native.Spdk;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Opens, locks and checks a device for servers and tools, before it is theirs.</summary>
internal static class DeviceFile
{
    /// <summary>Maximum wait for a locked device. The kernel cancels a killed process's requests, and releases its
    /// lock, only some time after the process is gone. A restart must not fail because of that.</summary>
    private static readonly TimeSpan LockWait = TimeSpan.FromSeconds(5);

    /// <summary>Of the commands that open the device of an OSD.</summary>
    public static readonly Option<bool> NoIommuOption = new("--unsafe-no-iommu")
    {
        Description = "Use an spdk: device although no IOMMU keeps it from writing anywhere in memory.",
    };

    /// <summary>Parses the --size of mkfs. Less than one block is a usage error.</summary>
    public static long ParseSize(string text)
    {
        long bytes = SizeText.ParseVolume(text, "--size");
        return bytes >= Units.BlockBytes ? bytes
            : throw new OperatorException(ExitCode.Usage, $"--size {text}: must be at least {Units.BlockBytes} bytes");
    }

    /// <summary>Creates a new file of whole blocks. A failure is an error for the
    /// operator that starts with <paramref name="who"/>.</summary>
    public static void Create(string path, long bytes, string who)
    {
        RefuseSpdk(path, who);
        Errno error = UringFile.TryCreate(path, bytes / Units.BlockBytes * Units.BlockBytes);
        if (error == Errno.None) { return; }
        string text = $"{who}: {path} cannot be made";
        throw error == Errno.NotFound
            ? new OperatorException(ExitCode.NotFound,
                $"{text}: the folder {Path.GetDirectoryName(Path.GetFullPath(path))} does not exist")
            : OperatorException.FromErrno(error, text);
    }

    /// <summary>Opens and locks an existing file or block device, for a monitor.</summary>
    public static UringFile Open(string path, string who)
    {
        RefuseSpdk(path, who);
        RequireDurable(path, who);
        return (UringFile)Open(path, who, new DeviceAccess());
    }

    /// <summary>Refuses a file that would lose acknowledged writes in a power cut.</summary>
    public static void RequireDurable(string path, string who)
    {
        if (Ext4Journal.WhyUnsafe(path) is not { } why) { return; }
        throw new OperatorException(ExitCode.WrongState, $"{who}: {why}");
    }

    /// <summary>Opens the device of a monitor, whether that runs or not, to leave an order on it.</summary>
    public static UringFile OpenBeside(string path, string who, out bool isRunning)
    {
        RefuseSpdk(path, who);
        Errno error = UringFile.TryOpen(path, out UringFile? file, out string whyNot);
        isRunning = error is Errno.Busy;
        if (isRunning) { error = UringFile.TryOpen(path, out file, out whyNot, isBeside: true); }
        return file ?? throw new OperatorException(OperatorException.CodeOf(error), $"{who}: {whyNot}");
    }

    /// <summary>Opens and locks an existing device of any kind. A failure is an error for the
    /// operator that starts with <paramref name="who"/>.</summary>
    public static IDeviceFile Open(string path, string who, DeviceAccess access)
    {
        long begin = Stopwatch.GetTimestamp();
        while (true)
        {
            if (TryOpen(path, access, out Errno error, out string whyNot) is { } file) { return file; }
            string text = $"{who}: {whyNot}";
            if (error != Errno.Busy) { throw new OperatorException(OperatorException.CodeOf(error), text); }
            if (Stopwatch.GetElapsedTime(begin) > LockWait) { throw new DeviceInUseException(text); }
            Thread.Sleep(20);
        }
    }

    /// <summary>Refuses a device that holds data, before an mkfs without --force. A device with a fastblock label is
    /// refused elsewhere, with a message that names its owner.</summary>
    public static async ReactorTask RefuseNotEmptyAsync(IBlockDevice device, string path, string who)
    {
        (Errno status, ForeignData? found) = await ForeignData.FindAsync(device);
        if (status is not Errno.None) { throw OperatorException.FromErrno(status, $"{who}: {path} cannot be read"); }
        if (found is null) { return; }
        throw new OperatorException(ExitCode.WrongState,
            $"{who}: {path} is not empty: {found.What} (at byte {found.Offset}); --force overwrites it, and its "
                + $"data is lost");
    }

    /// <summary>Returns the error of an mkfs without --force for a device that has a fastblock label, or
    /// whose label cannot be read.</summary>
    public static OperatorException Labelled(LabelResult present, string path, string who)
    {
        if (present.Status is LabelStatus.Io)
        {
            return new OperatorException(ExitCode.Failed,
                $"{who}: {path}: {present.Text}, so it is not known what is on it; check the device (dmesg, "
                + $"smartctl). --force writes to it all the same, and its data is lost");
        }
        string owner = present.Label is { } label
            ? $" of {LabelledDevice.NameOf(label)} of cluster {label.Cluster}" : "";
        return new OperatorException(ExitCode.Exists,
            $"{who}: {path} carries the label{owner}; --force overwrites it, and its data is lost");
    }

    /// <summary>Returns the exit code for the state of a label.</summary>
    public static ExitCode CodeOf(LabelStatus status) => status switch
    {
        LabelStatus.Ok => ExitCode.Ok,
        LabelStatus.AlreadyFormatted => ExitCode.Exists,
        LabelStatus.TooSmall or LabelStatus.Invalid => ExitCode.Usage,
        LabelStatus.Io or LabelStatus.Damaged => ExitCode.Failed,
        _ => ExitCode.WrongState,
    };

    /// <summary>Opens and locks an existing device of any kind, without waiting for another process.</summary>
    /// <returns>Null after a failure, which <paramref name="whyNot"/> explains.</returns>
    public static IDeviceFile? TryOpen(string path, DeviceAccess access, out Errno error, out string whyNot)
    {
        if (!SpdkName.IsMeant(path))
        {
            error = UringFile.TryOpen(path, out UringFile? file, out whyNot, access.IsReadOnly);
            return file;
        }
        try
        {
            (error, whyNot) = (Errno.None, "");
            return new SpdkFile(path, access);
        }
        catch (SpdkException failure)
        {
            (error, whyNot) = (failure.Error, $"{path}: {failure.Message}");
            return null;
        }
    }

    private static void RefuseSpdk(string path, string who)
    {
        if (!SpdkName.IsMeant(path)) { return; }
        throw new OperatorException(ExitCode.Usage, $"{who}: {path}: only OSDs use SPDK; give a file or block device");
    }
}
