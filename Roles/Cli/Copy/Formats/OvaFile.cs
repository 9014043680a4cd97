using System;
using System.Collections.Generic;
using System.Formats.Tar;
using System.IO;
using System.Linq;
using System.Text;
using System.Xml;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Finds the disk in an OVA, which is a tar archive. The disk is read in place, so no name in the archive
/// reaches the file system.</summary>
internal static class OvaFile
{
    /// <summary>Limit of all headers together, of the descriptor, and of the manifest.</summary>
    private const int MaxListBytes = (int)Units.MiB;

    private const string Unpack = "unpack it with 'tar xf'";

    public static (InputFile Disk, DiskKind Kind) FindDisk(InputFile file)
    {
        file.Spool();
        List<Member> members = ListMembers(file);
        List<OvfDisk> disks = ListDisks(file, members);
        if (disks is not [OvfDisk named])
        {
            throw file.Refusal(disks.Count == 0 ? "is cut off, or holds no disk" : $"holds {disks.Count} disks, such "
                + $"as {Shown(disks[0].Path)} and {Shown(disks[1].Path)}: {Unpack}, and import each");
        }
        if (members.Find(one => one.Path == $"{named.Path}.000000000") is { } chunk)
        {
            throw file.Refusal($"holds a disk in chunks, from {Shown(chunk.Path)} on: {Unpack}, join the chunks with "
                + "'cat', and import that file");
        }
        // Of two members with one name, tar keeps the later.
        Member disk = members.FindLast(one => one.Path == named.Path || one.Path == Uri.UnescapeDataString(named.Path))
            ?? throw file.Refusal($"is cut off: it lacks the disk {Shown(named.Path)}, which its descriptor names");
        DiskKind kind = DiskKind.OfName(disk.Name);
        kind = kind with { Format = kind.Format ?? named.Format, IsPacked = kind.IsPacked || named.IsPacked };
        if (kind.Format == DiskFormats.Ova || (kind.Format is null && disk.Ending != "img"))
        {
            throw file.Refusal($"holds {Shown(disk.Path)}, but does not state a format of a disk for it: {Unpack}");
        }
        InputFile part = file.Part($"{Shown(disk.Path)} in {file.Name}", disk.Start, disk.Length);
        if (members.Find(one => one.Ending == "mf") is { } manifest)
        {
            using StreamReader lines = new(Read(file, manifest, "its manifest"));
            Verify(part, disk.Name, lines.ReadToEnd());
        }
        return (part, kind);
    }

    /// <summary>Without a descriptor every member counts as a disk, so that none is left out unnoticed.</summary>
    private static List<OvfDisk> ListDisks(InputFile file, List<Member> members)
    {
        if (members.Find(one => one.Ending == "ovf") is not { } ovf)
        {
            return [.. members.Where(one => one.Ending != "mf").Select(one => new OvfDisk(one.Path, null, false))];
        }
        try
        {
            using MemoryStream text = Read(file, ovf, "its descriptor");
            string folder = Path.GetDirectoryName(ovf.Path)!;
            return OvfDescriptor.ListDisks(text).ConvertAll(one => one with { Path = Plain($"{folder}/{one.Path}") });
        }
        catch (XmlException error)
        {
            throw file.Refusal($"has a descriptor that cannot be read ({Shown(error.Message)}): {Unpack}");
        }
    }

    private static MemoryStream Read(InputFile file, Member member, string what) => member.Length > MaxListBytes
        ? throw file.Refusal($"has more than {MaxListBytes} bytes in {what}: {Unpack}")
        : new(file.ReadAt(member.Start, (int)member.Length, what));

    /// <summary>Returns a path without a leading slash or "./".</summary>
    private static string Plain(string path) =>
        string.Join('/', path.Split('/').Where(part => part is not ("" or ".")));

    private static string Shown(string text) => InputFile.Printable(text);

    private static List<Member> ListMembers(InputFile file)
    {
        List<Member> members = [];
        using HeaderStream stream = new(file) { Position = 0 };
        using TarReader reader = new(stream, leaveOpen: true);
        try
        {
            while (reader.GetNextEntry() is { } entry)
            {
                Member member = new(Plain(entry.Name), Math.Max(0, entry.DataOffset), entry.Length);
                if (entry.EntryType is TarEntryType.Directory or TarEntryType.GlobalExtendedAttributes
                    || member.Name.StartsWith("._", StringComparison.Ordinal)) // attributes of macOS
                {
                    continue;
                }
                if (entry.EntryType is not (TarEntryType.RegularFile or TarEntryType.V7RegularFile))
                {
                    throw file.Refusal($"holds {Shown(member.Path)} as a link or a device: it is not opened");
                }
                if (entry is PaxTarEntry pax
                    && pax.ExtendedAttributes.Keys.Any(key => key.StartsWith("GNU.sparse", StringComparison.Ordinal)))
                {
                    throw new NotSupportedException();
                }
                if (member.Length > file.Length - member.Start)
                {
                    throw file.CutOff($"the end of {Shown(member.Path)}");
                }
                members.Add(member);
            }
        }
        catch (NotSupportedException)
        {
            throw file.Refusal($"holds a sparse or otherwise unusual member: {Unpack}");
        }
        catch (Exception error) when (error is IOException or InvalidDataException or FormatException
            or OverflowException or ArgumentException or InvalidOperationException or OutOfMemoryException)
        {
            throw file.Refusal("is cut off or damaged: the list of its members cannot be read");
        }
        return members;
    }

    /// <summary>Compares the disk with its line of the manifest, such as "SHA256(disk.vmdk)= 5891...".</summary>
    private static void Verify(InputFile disk, string name, string manifest)
    {
        foreach (string line in manifest.Split('\n'))
        {
            int open = line.IndexOf('(', StringComparison.Ordinal), close = line.LastIndexOf(')');
            if (open < 0 || close < open) { continue; }
            // Tools differ in how much of the folder they write, and in whether they escape the name.
            string listed = Path.GetFileName(line[(open + 1)..close]);
            if (listed != name && Uri.UnescapeDataString(listed) != name) { continue; }
            string method = line[..open].Trim(), sum = line[(close + 1)..].Trim();
            method = method.ToLowerInvariant().Replace("2-", "", StringComparison.Ordinal); // OpenSSL writes SHA2-256
            if (method is not ("sha1" or "sha256" or "sha512")) { continue; }
            using InputFile answer = disk.Through([method + "sum"]);
            string found = Encoding.Latin1.GetString(answer.Peek()).Split(' ')[0];
            if (found.Equals(sum.TrimStart('=', ' '), StringComparison.OrdinalIgnoreCase)) { return; }
            throw disk.Refusal("is damaged: its checksum is not that of the manifest");
        }
    }

    private sealed record Member(string Path, long Start, long Length)
    {
        public string Name => System.IO.Path.GetFileName(Path);

        public string Ending =>
            DiskKind.EndingOf(DiskKind.OfName(Name).IsPacked ? System.IO.Path.GetFileNameWithoutExtension(Name) : Name);
    }

    /// <summary>The archive as the library sees it, which would otherwise read a name of any length.</summary>
    private sealed class HeaderStream(InputFile file) : Stream
    {
        private long _left = MaxListBytes;

        public override bool CanRead => true;
        public override bool CanSeek => true;
        public override bool CanWrite => false;
        public override long Length => file.Length;

        public override long Position
        {
            get => file.Position;
            set => file.Position = value >= 0 ? value : throw new InvalidDataException();
        }

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override int Read(Span<byte> buffer) =>
            (_left -= buffer.Length) >= 0 ? file.Read(buffer) : throw new InvalidDataException();

        public override long Seek(long offset, SeekOrigin origin) =>
            Position = offset + (origin == SeekOrigin.Begin ? 0 : origin == SeekOrigin.End ? Length : Position);

        public override void Flush() { }
        public override void SetLength(long value) => throw new NotSupportedException();
        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
