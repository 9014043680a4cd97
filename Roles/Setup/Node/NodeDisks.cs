using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Roles.Setup.Disks;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Kubernetes;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Setup.Node;

/// <summary>Finds the labels on a node's disks, and decides which disks are formatted (docs/design/kubernetes.md,
/// "Disks").</summary>
internal sealed class NodeDisks(HostLayout files)
{
    private const string ById = "/dev/disk/by-id/";

    /// <summary>Short, because other OSDs wait meanwhile, and the pod asks again.</summary>
    private const int LimitMillis = 10_000;

    private readonly NodeNotes _notes = new(files);
    private readonly DiskSearch _search = new(files.Root);

    /// <summary>The folder for the entries file:SIZE.</summary>
    public string Folder => Path.Combine(files.Lib, "disks");

    public string PathOf(string entry) => IsFile(entry)
        ? Path.Combine(Folder, $"{entry[StorageNode.FilePrefix.Length..]}.img") : Path.Join(files.Root, entry[1..]);

    /// <summary>Returns a disk's label. A volume is never read: it may hang, and its user may forge one.</summary>
    public DeviceLabel? LabelOf(string path) => Peek(path)?.Label;

    /// <summary>Lists the disks that have a label, and that no other program has taken since.</summary>
    /// <param name="hung">Gets the disks that hang; null = they are an error.</param>
    public List<Disk> Labelled(List<string>? hung = null)
    {
        List<Disk> found = [];
        foreach (string path in Candidates())
        {
            try
            {
                if (LabelOf(path) is { } label && DiskPatience.OtherUseOf(path, label.DeviceBytes, LimitMillis) is null)
                {
                    found.Add(new Disk(path, label.DeviceBytes, label, null));
                }
            }
            catch (OperatorException) when (hung is not null) { hung.Add(path); }
        }
        return found;
    }

    /// <summary>Returns the <see cref="NodeReport"/> of a node without files.</summary>
    public string Report()
    {
        List<string> hung = [];
        if (Labelled(hung) is [Disk first, ..]) { return $"{NodeReport.Labelled}{first.Label!.Cluster}"; }
        string? doubtful = hung.Count > 0 ? hung[0] : Array.Find(_notes.Listed, entry => !IsFile(entry)
            && Peek(PathOf(entry)) is not ({ Status: LabelStatus.NotFormatted } or { Label: not null }));
        return doubtful is null ? NodeReport.Blank : NodeReport.Unreadable + doubtful;
    }

    /// <summary>Spends the entries of a node that has lost its notes: their names may be those of other disks now.
    /// </summary>
    public void SpendDevices() => Array.ForEach(Array.FindAll(_notes.Listed, entry => !IsFile(entry)), _notes.Spend);

    /// <summary>Formats the disk of an entry, if it is empty and the entry is not spent.</summary>
    /// <param name="format">Makes an OSD on a path.</param>
    /// <returns>Null, or the reason why the disk is left alone.</returns>
    public string? Take(string entry, Guid cluster, Action<string> format)
    {
        string path = PathOf(entry);
        bool isEmpty = false;
        try
        {
            if (TrySpend()) { return null; }
            if (WhyLeft(entry, path, cluster) is { } why) { return why; }
            isEmpty = true;
        }
        finally
        {
            // Any other name may be that of an unrelated, empty disk later.
            if (!isEmpty && !IsFile(entry) && !entry.StartsWith(ById, StringComparison.Ordinal))
            {
                _notes.Spend(entry);
            }
        }
        try { format(path); }
        finally { _ = TrySpend(); }
        return null;

        bool TrySpend()
        {
            if (LabelOf(path)?.Cluster != cluster) { return false; }
            _notes.Spend(entry);
            return true;
        }
    }

    private static bool IsFile(string entry) => StorageNode.FileBytesOf(entry) > 0;

    private string? WhyLeft(string entry, string path, Guid cluster)
    {
        if (Array.IndexOf(_notes.Spent, entry) >= 0)
        {
            return $"{path} has had an OSD or was refused, and is not formatted unless you run "
                + $"'fastblock join --disks {ShellText.Quote(path)}'";
        }
        if (IsFile(entry) && !File.Exists(path)) { MakeFile(path, StorageNode.FileBytesOf(entry)); }
        string? why = !File.Exists(path) ? "it does not exist"
            : _search.IsVolume(path) ? "it is a volume of fastblock" : Disk.Examine(path, cluster).WhyNot;
        return why is null ? null : $"{path} is left alone: {why}";
    }

    private LabelResult? Peek(string path) =>
        File.Exists(path) && !_search.IsVolume(path) ? DiskPatience.Peek(path, LimitMillis) : null;

    /// <summary>Lists each disk once, and prefers the operator's name for it.</summary>
    private List<string> Candidates()
    {
        DetachedServers servers = new(files, "");
        List<string> paths = [.. Array.ConvertAll([.. _notes.Listed, .. _notes.Spent], PathOf),
            .. servers.Osds().ConvertAll(servers.DeviceOf),
            .. Directory.Exists(Folder) ? Directory.GetFiles(Folder) : [], .. _search.LocalDevices()];
        HashSet<string> seen = [];
        return paths.FindAll(path => File.Exists(path)
            && seen.Add(File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path));
    }

    private void MakeFile(string path, long bytes)
    {
        HostLayout.MakeFolder(Folder);
        using (FileStream file = HostLayout.LockFile(HostLayout.DraftOf(path)))
        {
            try { file.SetLength(bytes); }
            catch (ArgumentOutOfRangeException) { throw new IOException($"{path} is too large for its file system"); }
            file.Flush(flushToDisk: true);
        }
        HostLayout.Complete(path);
    }
}
