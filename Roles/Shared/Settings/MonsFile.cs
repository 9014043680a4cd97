using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>The file of the setting cluster.mons_file: the addresses of the present monitors, one in each line.
/// Whatever runs on the host keeps it up to date, so that the next start finds the cluster after monitors have come and
/// gone.</summary>
internal static class MonsFile
{
    private const int MaxBytes = 4096;

    /// <summary>Returns the addresses in the file; none if it cannot be read.</summary>
    public static List<string> Read(string path)
    {
        try
        {
            using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            byte[] bytes = new byte[MaxBytes];
            string text = Encoding.UTF8.GetString(bytes, 0, file.ReadAtLeast(bytes, MaxBytes, false));
            List<string> lines = [.. text.Split('\n', StringSplitOptions.TrimEntries)];
            return lines.FindAll(line => NetAddress.TryParse(line, MonNames.PortDefault, out _));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Returns the addresses of the monitors that can be asked.</summary>
    public static List<string> MembersOf(ClusterInfo cluster)
    {
        List<string> mons = [];
        foreach (MonInfo mon in cluster.Mons)
        {
            if (mon.IsMember) { mons.Add(mon.Address.ToString()); }
        }
        return mons;
    }

    /// <summary>Replaces the file, durably, unless it has these addresses. Every user may read it.</summary>
    public static void Write(string path, IReadOnlyList<string> mons)
    {
        string text = string.Join('\n', mons);
        if (mons.Count == 0 || text == string.Join('\n', Read(path))) { return; }
        string draft = $"{path}.{Environment.ProcessId}"; // the monitor and a command may write at the same time
        try
        {
            DurableFile.Write(path, draft, text + "\n",
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
        }
        catch (UnauthorizedAccessException)
        {
            // A front end owns only the file. It is cut last, so that no power cut leaves it empty.
            using FileStream file = new(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            file.Write(Encoding.UTF8.GetBytes(text + "\n"));
            file.SetLength(file.Position);
            file.Flush(flushToDisk: true);
        }
        finally { File.Delete(draft); }
    }
}
