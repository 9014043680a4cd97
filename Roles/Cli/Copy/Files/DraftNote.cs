using System;
using System.IO;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>The file beside a draft that says how far it is good. It holds a CRC-32C of the rest, both numbers, the
/// state of the format's writer, and the name of the source.</summary>
/// <param name="Reached">Offset in the disk.</param>
/// <param name="FileBytes">Length of the draft at that time.</param>
internal readonly record struct DraftNote(long Reached, long FileBytes)
{
    private const int HeadBytes = 20;
    private const string Next = ".new";

    /// <returns>Zeros, unless the note is whole, is of this source, and the draft is long enough.</returns>
    public static DraftNote Read(string path, string source, Span<byte> state, long draftBytes)
    {
        byte[] name = Encoding.UTF8.GetBytes(source), bytes = new byte[HeadBytes + state.Length + name.Length];
        if (FileStamp.Of(path).SizeBytes != bytes.Length || FileOwner.IsForeign(path)) { return default; }
        using (InputFile file = InputFile.Open(path)) { _ = file.Read(bytes); }
        DraftNote note = new(BitConverter.ToInt64(bytes, 4), BitConverter.ToInt64(bytes, 12));
        if (BitConverter.ToUInt32(bytes) != Crc32C.Compute(bytes.AsSpan(4)) || !bytes.AsSpan().EndsWith(name)
            || note.FileBytes > draftBytes)
        {
            return default;
        }
        bytes.AsSpan(HeadBytes, state.Length).CopyTo(state);
        return note;
    }

    public static void Delete(string path)
    {
        File.Delete(path);
        File.Delete(path + Next);
    }

    public void Write(string path, string source, ReadOnlySpan<byte> state)
    {
        byte[] rest = [.. BitConverter.GetBytes(Reached), .. BitConverter.GetBytes(FileBytes), .. state,
            .. Encoding.UTF8.GetBytes(source)];
        DurableFile.Write(path, path + Next, [.. BitConverter.GetBytes(Crc32C.Compute(rest)), .. rest],
            UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }
}
