using System.Collections.Generic;
using System.IO;
using Fastblock.Roles.Csi.Calls;

namespace Fastblock.Roles.Csi.Node;

/// <summary>A mapped volume, with its mounts and its view. The view is a read-only loop device above it: a read-only
/// mount of a device's file prevents no write.</summary>
/// <param name="Device">Path in /dev; empty while the kernel has none.</param>
/// <param name="WhyEnded">Null unless the node was fenced.</param>
internal sealed record NodeDevice(ulong Image, string Device, long SizeBytes, bool IsReadOnly, string? WhyEnded)
{
    private readonly string _number = ReadOrEmpty($"/sys/class/block/{Path.GetFileName(Device)}/dev");

    public NodeDevice RequireLive() => WhyEnded is null ? this
        : throw Refusal.WrongState($"this node has lost the volume: {WhyEnded}");

    public bool HasFileSystem(MountEntry mount) => mount.Number == _number;

    /// <summary>Returns the mounts of the file system, of the device's file, and of the view.</summary>
    public List<MountEntry> Mounts()
    {
        if (Device.Length == 0) { return []; }
        string? view = FindView();
        return MountEntry.All()
            .FindAll(one => HasFileSystem(one) || one.Shows(Device) || (view is not null && one.Shows(view)));
    }

    public MountEntry? MountAt(string path) => Mounts().FindLast(one => one.IsAt(path));

    public string MakeView() =>
        FindView() ?? Tool.Run("losetup", ["--find", "--show", "--read-only", "--direct-io=on", Device]);

    public void GrowView()
    {
        if (FindView() is { } view) { Tool.Run("losetup", ["--set-capacity", view]); }
    }

    public void RemoveView()
    {
        if (FindView() is { } view) { Tool.Run("losetup", ["--detach", view]); }
    }

    private string? FindView()
    {
        foreach (string loop in Device.Length == 0 ? [] : Directory.GetDirectories("/sys/block", "loop*"))
        {
            // The path loses its /dev when the container that made the view has ended.
            string below = ReadOrEmpty($"{loop}/loop/backing_file");
            if ((below == Device || $"/dev{below}" == Device) && ReadOrEmpty($"{loop}/ro") == "1"
                && ReadOrEmpty($"{loop}/loop/autoclear") == "0")
            {
                return $"/dev/{Path.GetFileName(loop)}";
            }
        }
        return null;
    }

    private static string ReadOrEmpty(string path)
    {
        try { return File.Exists(path) ? File.ReadAllText(path).Trim() : ""; }
        catch (IOException) { return ""; } // the device has gone meanwhile
    }
}
