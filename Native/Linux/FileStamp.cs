namespace Fastblock.Native.Linux;

/// <summary>Identifies one version of a file. It follows symbolic links, so it also changes when a link gets another
/// target, as in a secret of Kubernetes.</summary>
internal readonly record struct FileStamp(ulong Device, ulong Inode, long SizeBytes, long Seconds, long Nanos)
{
    /// <summary>Returns the present stamp; the default if there is no such file.</summary>
    public static FileStamp Of(string path) => Libc.stat(path, out FileStatus status) != 0 ? default
        : new FileStamp(status.Device, status.Inode, status.SizeBytes, status.ChangedSeconds, status.ChangedNanos);
}
