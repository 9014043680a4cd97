using Fastblock.Native.Linux;

namespace Fastblock.Roles.Cli.Files;

/// <summary>What a path names in a guest's file system.</summary>
/// <param name="Path">Raw, and without symbolic links.</param>
internal sealed record GuestFile(string Path, long Mode, long SizeBytes, long ModifiedSeconds)
{
    public bool IsFolder => (Mode & Libc.S_IFMT) == Libc.S_IFDIR;

    public bool IsRegular => (Mode & Libc.S_IFMT) == Libc.S_IFREG;
}
