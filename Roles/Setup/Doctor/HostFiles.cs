using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary>All that the checks know of a host: its files, and measurements. The host is this one, or a folder with a
/// record. Everything that is read is remembered, so that it can become such a record. A missing, forbidden or damaged
/// file reads as null. Links never lead out of the folder.</summary>
/// <param name="root">Folder of a record; empty = this host.</param>
internal sealed class HostFiles(string root)
{
    /// <summary>Begins a measurement that failed; the reason follows.</summary>
    public const string Failed = "! ";

    /// <summary>Bytes that are read of one file.</summary>
    private const int FileBytes = (int)(4 * Units.MiB);

    /// <summary>Bytes of one read. The kernel allocates as many for a file in /proc/sys, and refuses MiBs.</summary>
    private const int StepBytes = (int)(16 * Units.KiB);

    /// <summary>Links that one path may pass, as in the kernel.</summary>
    private const int MaxLinks = 40;

    private const int MaxLineChars = 200;

    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(FileBytes);
    private readonly Dictionary<string, string> _files = [];
    private readonly Dictionary<string, string> _links = [];
    private readonly HashSet<string> _folders = [];
    private readonly HashSet<string> _noLinks = [];

    /// <summary>Returns the text of a file, and remembers it.</summary>
    /// <param name="reduce">Cuts the text down to the part that is needed, before it is remembered.</param>
    public string? Text(string path, Func<string, string>? reduce = null)
    {
        if (Resolve(path) is not { } real || Read(real) is not { } text) { return null; }
        if (reduce is not null) { text = reduce(text); }
        if (reduce is null || text.Length > 0) { _files[real] = text; }
        return text;
    }

    /// <summary>Returns the first line of a file, fit to be printed; null if it is empty, too.</summary>
    public string? Line(string path) => Printable(Text(path)?.Split('\n', 2)[0] ?? "") is { Length: > 0 } line ? line
        : null;

    public long? Number(string path) => NumberOf(Line(path));

    public static long? NumberOf(string? text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number) ? number
            : null;

    /// <summary>Returns the rest of the first line that begins with <paramref name="name"/>.</summary>
    public static string? Field(string? text, string name)
    {
        foreach (string line in text?.Split('\n') ?? [])
        {
            if (line.StartsWith(name, StringComparison.Ordinal)) { return line[name.Length..].Trim(); }
        }
        return null;
    }

    public static string Printable(string text) =>
        PeerText.Printable(Encoding.UTF8.GetBytes(text[..Math.Min(text.Length, MaxLineChars)].Trim()));

    /// <summary>Returns the names in a folder that begin with <paramref name="prefix"/>, short ones first.</summary>
    public List<string> Names(string folder, string prefix = "")
    {
        List<string> names = [];
        try
        {
            foreach (string path in Resolve(folder) is { } real ? Directory.GetFileSystemEntries(root + real) : [])
            {
                string name = Path.GetFileName(path);
                if (name.StartsWith(prefix, StringComparison.Ordinal) && name == Printable(name)) { names.Add(name); }
            }
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // Like an empty folder.
        }
        names.Sort((a, b) => a.Length != b.Length ? a.Length - b.Length : string.CompareOrdinal(a, b));
        return names;
    }

    /// <summary>Returns the path of a folder without links; null if there is no such folder.</summary>
    public string? Folder(string path)
    {
        if (Resolve(path) is not { } real || !Directory.Exists(root + real)) { return null; }
        _ = _folders.Add(real);
        return real;
    }

    /// <summary>Returns a fact that is in no file. This host is measured, and a record has it in "measured".</summary>
    /// <returns>The fact, or <see cref="Failed"/> and a reason.</returns>
    public string Measure(string name, Func<string> measure)
    {
        string path = $"/measured/{name}";
        if (root.Length > 0) { return Text(path)?.TrimEnd('\n') ?? Failed + "the record has no such measurement"; }
        if (!_files.TryGetValue(path, out string? text)) { _files[path] = text = measure() + "\n"; }
        return text.TrimEnd('\n');
    }

    /// <summary>Returns the reason why a measurement failed; null if it did not.</summary>
    public static string? WhyFailed(string measured) =>
        measured.StartsWith(Failed, StringComparison.Ordinal) ? Printable(measured[Failed.Length..]) : null;

    /// <summary>Returns a path without links, "." and ".."; null if its links form a circle.</summary>
    public string? Resolve(string path)
    {
        if (path.Contains('\0', StringComparison.Ordinal)) { return null; }
        List<string> left = [.. path.Split('/')];
        string real = "";
        for (int links = 0; left.Count > 0;)
        {
            string name = left[0];
            left.RemoveAt(0);
            if (name is "" or ".") { continue; }
            if (name == "..") { real = Parent(real); }
            else if (LinkAt($"{real}/{name}") is not { } target) { real = $"{real}/{name}"; }
            else if (++links > MaxLinks) { return null; }
            else
            {
                if (target.StartsWith('/')) { real = ""; }
                left.InsertRange(0, target.Split('/'));
            }
        }
        return real.Length > 0 ? real : "/";
    }

    /// <summary>Returns the folder above a path; empty for the topmost one.</summary>
    public static string Parent(string path) => path[..Math.Max(0, path.LastIndexOf('/'))];

    /// <summary>Writes all that was read into a folder, which is then a record of the host.</summary>
    public void WriteRecord(string folder)
    {
        foreach (string path in _folders) { _ = Directory.CreateDirectory(folder + path); }
        foreach ((string path, string text) in _files) { File.WriteAllText(Prepared(path), text); }
        foreach ((string path, string target) in _links) { _ = File.CreateSymbolicLink(Prepared(path), target); }

        string Prepared(string path)
        {
            _ = Directory.CreateDirectory(folder + Parent(path));
            return folder + path;
        }
    }

    /// <summary>Throws unless a record can be written to the folder without replacing anything.</summary>
    public static void RequireEmpty(string folder)
    {
        if (folder.Length == 0 || File.Exists(folder)
            || (Directory.Exists(folder) && Directory.GetFileSystemEntries(folder).Length > 0))
        {
            throw new OperatorException(ExitCode.Exists, $"--record '{folder}': name a new or an empty folder");
        }
    }

    private string? LinkAt(string path)
    {
        if (_links.TryGetValue(path, out string? target) || _noLinks.Contains(path)) { return target; }
        try { target = new FileInfo(root + path).LinkTarget; }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // What lies behind it cannot be read either.
        }
        if (target is null) { _ = _noLinks.Add(path); }
        else { _links[path] = target; }
        return target;
    }

    /// <summary>Reads a regular file. A pipe or a device in a record could block, or never end.</summary>
    private unsafe string? Read(string real)
    {
        int fd = Libc.open(root + real, Libc.O_RDONLY | Libc.O_NONBLOCK | Libc.O_CLOEXEC, 0);
        if (fd < 0) { return null; }
        int length = 0;
        nint got = Libc.fstat(fd, out FileStatus status) == 0 && status.IsRegularFile ? 1 : -1;
        fixed (byte* start = _buffer)
        {
            while (got > 0 && length < FileBytes)
            {
                got = Libc.read(fd, start + length, (nuint)Math.Min(StepBytes, FileBytes - length));
                length += (int)Math.Max(0, got);
            }
        }
        _ = Libc.close(fd);
        return got < 0 ? null : Encoding.UTF8.GetString(_buffer, 0, length);
    }
}
