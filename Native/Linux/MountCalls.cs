using System.Runtime.InteropServices;
using System.Text;
using Fastblock.Native.Base;

namespace Fastblock.Native.Linux;

/// <summary>System calls about mounts. Their numbers and structures are the same on x86-64 and arm64.</summary>
internal static unsafe partial class MountCalls
{
    private const int SYS_open_tree = 428, SYS_move_mount = 429, SYS_mount_setattr = 442;
    private const int AT_EMPTY_PATH = 0x1000;
    private const int OPEN_TREE_CLONE = 1, MOVE_MOUNT_F_EMPTY_PATH = 4, UMOUNT_NOFOLLOW = 8;
    private const ulong MOUNT_ATTR_RDONLY = 1;

    /// <summary>Makes a bind mount in one step. With mount(2) it would be writable at first, and would stay so in the
    /// namespaces to which it propagates.</summary>
    public static Errno Bind(string source, string target, bool isReadOnly)
    {
        byte empty = 0;
        ulong* attributes = stackalloc ulong[] { isReadOnly ? MOUNT_ATTR_RDONLY : 0, 0, 0, 0 };
        fixed (byte* from = Encoding.UTF8.GetBytes(source + '\0'), to = Encoding.UTF8.GetBytes(target + '\0'))
        {
            nint tree = Libc.syscall4(SYS_open_tree, Libc.AT_FDCWD, (nint)from, OPEN_TREE_CLONE | Libc.O_CLOEXEC, 0);
            if (tree < 0) { return Libc.LastErrno; }
            nint none = (nint)(&empty);
            bool isDone =
                Libc.syscall6(SYS_mount_setattr, tree, none, AT_EMPTY_PATH, (nint)attributes, 4 * sizeof(ulong), 0) == 0
                && Libc.syscall6(SYS_move_mount, tree, none, Libc.AT_FDCWD, (nint)to, MOVE_MOUNT_F_EMPTY_PATH, 0) == 0;
            Errno error = isDone ? Errno.None : Libc.LastErrno;
            _ = Libc.close((int)tree);
            return error;
        }
    }

    public static Errno Unmount(string path) => umount2(path, UMOUNT_NOFOLLOW) == 0 ? Errno.None : Libc.LastErrno;

    /// <summary>Puts a folder in the place of an empty one, whose mounts in other namespaces end.</summary>
    public static Errno Replace(string path, string fresh) => rename(fresh, path) == 0 ? Errno.None : Libc.LastErrno;

    public static Errno Measure(string path, out Room room) => statvfs(path, out room) == 0 ? Errno.None
        : Libc.LastErrno;

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int umount2(string path, int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int rename(string from, string to);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statvfs(string path, out Room room);

    /// <summary>The fields in use of struct statvfs.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 112)]
    internal struct Room
    {
        [FieldOffset(8)] public long BlockBytes;
        [FieldOffset(16)] public long Blocks;
        [FieldOffset(24)] public long FreeBlocks;
        [FieldOffset(32)] public long AvailableBlocks;
        [FieldOffset(40)] public long Inodes;
        [FieldOffset(48)] public long FreeInodes;
    }
}
