using System;
using System.ComponentModel;
using System.Diagnostics;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Setup.Node;

/// <summary>Runs the commands that change the node, as an operator would. Each limits its own waits, and goes on where
/// it was killed. Its messages go to the pod's log.</summary>
/// <param name="ending">Kills the command.</param>
internal sealed class NodeChanges(HostLayout files, string node, Log log, CancellationToken ending)
{
    private const int PauseMinMillis = 1000, PauseMaxMillis = 30_000;

    /// <summary>A disk may begin to hang while it is formatted, and no server is restarted during a command.</summary>
    private const int CommandMillis = 600_000;

    private int _pauseMillis;

    /// <summary>Runs init or join.</summary>
    /// <param name="token">Empty = none. It is passed on stdin, where no other process sees it.</param>
    public void Host(string command, string token, string disks, params string[] more) => Run(token,
        [command, .. token.Length > 0 ? ["-"] : (string[])[], "--host", node, "--disks", disks, "--yes", .. more]);

    public void Admin(params string[] command) => Run("", [.. command, "--key", files.AdminKey]);

    /// <summary>Waits for the end of a command's main thread. Another one may stay in the read of a disk that hangs,
    /// and then the kernel never reports the end of the process.</summary>
    /// <param name="limitMillis">Time after which the command is killed, and counts as failed.</param>
    public static bool Succeeds(Process process, int limitMillis = CommandMillis)
    {
        for (int waited = PauseMinMillis; !process.WaitForExit(PauseMinMillis); waited += PauseMinMillis)
        {
            if (waited >= limitMillis)
            {
                process.Kill();
                return false;
            }
            if (!ChildProcess.TryReadStat(process.Id, out bool hasEnded, out _) || !hasEnded) { continue; }
            try { return File.ReadAllText($"/proc/{process.Id}/stat").EndsWith(" 0\n", StringComparison.Ordinal); }
            catch (IOException)
            {
                // The last field was the exit status, but the process has just gone.
            }
        }
        return process.ExitCode == 0;
    }

    private void Run(string input, string[] words)
    {
        if (ending.IsCancellationRequested || new NodeNotes(files).HasLeft)
        {
            throw new OperatorException(ExitCode.WrongState, "the pod is ending, or its node has left");
        }
        string line = $"fastblock {string.Join(' ', words)}";
        log.Info($"running '{line}'");
        using Process process = new();
        process.StartInfo = new ProcessStartInfo(OwnExecutable.Path, (string[])[.. words, "--timeout", "45"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        try { _ = process.Start(); }
        catch (Win32Exception failure) { throw new OperatorException(ExitCode.Failed, failure.Message); }
        using StreamReader unread = process.StandardOutput; // a few lines, among them the token of init
        bool isDone;
        using (ending.Register(process.Kill))
        {
            using (StreamWriter stdin = process.StandardInput) { stdin.Write(input); }
            isDone = Succeeds(process);
        }
        _pauseMillis = isDone ? 0 : Math.Clamp(2 * _pauseMillis, PauseMinMillis, PauseMaxMillis);
        if (isDone) { return; }
        _ = ending.WaitHandle.WaitOne(_pauseMillis);
        throw new OperatorException(ExitCode.Failed, $"'{line}' has failed, and is repeated: the pod's log says why");
    }
}
