using System.Runtime.InteropServices;

namespace Fastblock.Native.Linux;

/// <summary>Takes the file system from a thread and from the programs that it starts: landlock(7).</summary>
internal static unsafe class Landlock
{
    /// <summary>Numbers of the system calls, the same on both processors.</summary>
    private const int CreateRuleset = 444, AddRule = 445, RestrictSelf = 446;

    private const int PR_SET_NO_NEW_PRIVS = 38, LANDLOCK_RULE_PATH_BENEATH = 1, LANDLOCK_CREATE_RULESET_VERSION = 1;

    /// <summary>Rights of the first version, which Linux 5.13 has.</summary>
    private const ulong Execute = 1, ReadFile = 4, AllRights = (1 << 13) - 1;

    public static bool IsAvailable => Libc.syscall4(CreateRuleset, 0, 0, LANDLOCK_CREATE_RULESET_VERSION, 0) > 0;

    /// <summary>Lets the calling thread open only some files, and only for reading. That cannot be undone.</summary>
    /// <param name="paths">Files and folders. Missing ones are left out.</param>
    /// <returns>False if the kernel does not offer it.</returns>
    public static bool TryRestrictThread(string[] paths)
    {
        ulong handled = AllRights;
        int rules = (int)Libc.syscall4(CreateRuleset, (nint)(&handled), sizeof(ulong), 0, 0);
        if (rules < 0) { return false; }
        foreach (string path in paths)
        {
            PathRule rule = new() { Rights = Execute | ReadFile };
            rule.Fd = Libc.open(path, Libc.O_PATH | Libc.O_CLOEXEC, 0);
            if (rule.Fd < 0) { continue; }
            _ = Libc.syscall4(AddRule, rules, LANDLOCK_RULE_PATH_BENEATH, (nint)(&rule), 0);
            _ = Libc.close(rule.Fd);
        }
        bool isDone = Libc.prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && Libc.syscall2(RestrictSelf, rules, 0) == 0;
        _ = Libc.close(rules);
        return isDone;
    }

    /// <summary>struct landlock_path_beneath_attr.</summary>
    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private struct PathRule
    {
        public ulong Rights;
        public int Fd;
    }
}
