using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Nvmf.Local.State;

/// <summary>A list of entries with a file for each, so that removing one needs no free space. Blocks.</summary>
internal sealed class EntryFolder(string folder)
{
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const int MaxEntryBytes = 16384;

    /// <summary>True once the list has had an entry.</summary>
    public bool Exists => Directory.Exists(folder);

    /// <summary>Makes a folder for its owner alone, unless it exists.</summary>
    public static void Make(string path)
    {
        if (Directory.Exists(path)) { return; }
        _ = Directory.CreateDirectory(path, OwnerOnly | UnixFileMode.UserExecute);
        DurableFile.SyncFolderOf(path);
    }

    public List<DeviceEntry> Load(Log log)
    {
        List<DeviceEntry> entries = [];
        foreach (string path in Exists ? Directory.GetFiles(folder, "*.json") : [])
        {
            DeviceEntry? entry = new FileInfo(path).Length > MaxEntryBytes ? null
                : DeviceEntry.TryRead(SmallFile.ReadBytes(path, MaxEntryBytes, wasFound: true));
            if (entry is not null && PathOf(entry.Volume) == path) { entries.Add(entry); }
            else { log.Warn($"{path} describes no mapped image, and is ignored"); }
        }
        return entries;
    }

    public void Put(DeviceEntry entry)
    {
        Make(folder);
        DurableFile.Write(PathOf(entry.Volume), DraftOf(entry.Volume), entry.ToBytes(), OwnerOnly);
    }

    public void Remove(NamespaceInfo volume)
    {
        _ = Libc.unlink(DraftOf(volume)); // it may hold a key
        if (!File.Exists(PathOf(volume))) { return; }
        File.Delete(PathOf(volume));
        DurableFile.SyncFolderOf(PathOf(volume));
    }

    private string PathOf(NamespaceInfo volume) => Path.Combine(folder, $"{volume.Image.Value}-{volume.Snapshot}.json");

    private string DraftOf(NamespaceInfo volume) => PathOf(volume) + ".new";
}
