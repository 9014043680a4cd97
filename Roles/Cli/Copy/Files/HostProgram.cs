using System;
using System.IO;
using System.Linq;
using System.Text;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>A program of the host that reads a stranger's file from its stdin. Its memory and its silence are limited.
/// With Landlock it can open nothing but that file and the host's programs: docs/design/client.md,
/// "Foreign disk formats".</summary>
internal sealed class HostProgram : IDisposable
{
    private const long MemoryBytes = Units.GiB;
    private const int MaxErrorBytes = 4096;
    private const string SetPriv = "/usr/bin/setpriv";

    private static readonly string[] Readable = ["/usr", "/bin", "/lib", "/lib64", "/nix/store", "/etc/ld.so.cache"];

    private readonly SemaphoreSlim _started = new(0), _ended = new(0);
    private readonly InputFile _file;
    private readonly OpenFile _errors;
    private readonly Thread _parent;
    private readonly string _name;
    private int _pid;

    /// <param name="file">Gives the time limit, and its name to errors.</param>
    /// <param name="command">The program's name and its arguments.</param>
    /// <param name="listens">True if the output is a listening socket, which is passed as systemd does it.</param>
    public HostProgram(InputFile file, string[] command, int input, int output, bool listens = false)
    {
        (_file, _name) = (file, command[0]);
        string path = Require(file, _name);
        string script = $"ulimit -c 0; ulimit -d {MemoryBytes / Units.KiB} 2>&-; " // fails if the limit is lower
            + (listens ? "export LISTEN_FDS=1 LISTEN_PID=$$; exec \"$@\" 3<&1 >&2" : "exec \"$@\"");
        string[] tie = File.Exists(SetPriv) ? [SetPriv, "--pdeathsig", "KILL"] : [];
        string[] line = ["/bin/sh", "-c", script, "sh", .. tie, path, .. command[1..]];
        string[] readable = [.. Readable, path, $"{Path.GetDirectoryName(path)}/../lib", $"/proc/self/fd/{input}"];
        (_errors, OpenFile errors) = OpenFile.Pipe(_name);
        Errno error = Errno.None;

        // The restriction stays with this thread, and the thread's end kills the program.
        _parent = new Thread(() =>
        {
            _ = Landlock.TryRestrictThread(readable);
            error = ChildProcess.TryStartFilter(line, [input, output, errors.Fd], out _pid);
            _started.Release();
            _ended.Wait();
        })
        { IsBackground = true };
        _parent.Start();
        _started.Wait();
        errors.Dispose();
        if (error == Errno.None) { return; }
        Dispose();
        throw OperatorException.FromErrno(error, line[0]);
    }

    /// <summary>Tells whether the program has a reason to be silent. Called when its time is over.</summary>
    public Func<bool>? IsExcused { get; set; }

    /// <summary>Returns the path of a program, or throws with the name of its package.</summary>
    public static string Require(InputFile file, string name) => Find(name)
        ?? throw file.Refusal($"needs the program {name}: install the package " + name switch
        {
            "qemu-img" or "qemu-nbd" => "qemu-utils (RPM: qemu-img)",
            "xz" => "xz-utils (RPM: xz)",
            _ => name.EndsWith("sum", StringComparison.Ordinal) ? "coreutils" : name,
        });

    /// <summary>Reads output of the program, within the time limit.</summary>
    /// <returns>Bytes read; 0 = the end.</returns>
    public int ReadSome(OpenFile output, Span<byte> into)
    {
        while (!output.WaitForInput(_file.Patience))
        {
            if (IsExcused?.Invoke() == true) { continue; }
            throw new OperatorException(ExitCode.Timeout, $"{_file.Name} may be damaged: {_name} gave no answer within "
                + $"{_file.Patience.TotalSeconds:0} s; a higher --timeout waits longer");
        }
        return output.ReadSome(into);
    }

    /// <summary>Waits for the end of the program; once.</summary>
    /// <param name="mayWarn">False if any message counts as a failure.</param>
    /// <returns>The first line of its complaint; null = success.</returns>
    public string? Finish(bool mayWarn)
    {
        byte[] bytes = new byte[MaxErrorBytes];
        int length = 0;
        while (length < bytes.Length && ReadSome(_errors, bytes.AsSpan(length)) is > 0 and int count)
        {
            length += count;
        }
        int status = Reap(kills: length == bytes.Length);
        return status == 0 && (mayWarn || length == 0) ? null
            : length == 0 ? $"{_name} ended with status 0x{status:x}"
            : InputFile.Printable(Encoding.UTF8.GetString(bytes, 0, length).Trim().Split('\n')[0].TrimEnd(' ', ';'));
    }

    public void Dispose()
    {
        if (_errors.Fd < 0) { return; }
        _ = Reap(kills: true);
        _ended.Release();
        _parent.Join();
        _errors.Dispose();
        _started.Dispose();
        _ended.Dispose();
    }

    public static string? Find(string name) => (Environment.GetEnvironmentVariable("PATH") ?? "/usr/bin:/bin")
        .Split(':').Where(folder => folder.StartsWith('/')).Select(folder => Path.Combine(folder, name))
        .FirstOrDefault(File.Exists);

    /// <returns>The status of waitpid; -1 = unknown.</returns>
    private int Reap(bool kills)
    {
        if (_pid == 0) { return -1; }
        if (kills) { _ = Libc.kill(_pid, ChildProcess.SIGKILL); }
        int status, found;
        do { found = Libc.waitpid(_pid, out status, 0); }
        while (found < 0 && Libc.LastErrno == Errno.Interrupted);
        _pid = 0;
        return found < 0 ? -1 : status;
    }
}
