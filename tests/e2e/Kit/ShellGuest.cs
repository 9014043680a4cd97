using System;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.IO;
using System.Net.Sockets;
using System.Text;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>Linux in QEMU, which runs what a test tells it. A script of tests/e2e/guest starts it.</summary>
internal abstract class ShellGuest : IDisposable
{
    private const int NotPossibleHere = 77;
    private const int MillisMax = 600_000;

    /// <summary>A boot that has said nothing for this long is begun again, once.</summary>
    private static readonly TimeSpan SilentBoot = TimeSpan.FromMinutes(4);

    private readonly string _folder = Directory.CreateTempSubdirectory("fbg").FullName;
    private readonly byte[] _received = new byte[65536];
    private readonly Stopwatch _age = Stopwatch.StartNew();
    private Process _process;
    private Socket _socket;
    private string _text = "";

    /// <param name="more">Arguments of the script, after its socket and its console.</param>
    /// <param name="variables">NAME=VALUE for its environment.</param>
    protected ShellGuest(string script, string[] more, params string[] variables)
    {
        // The script is killed in the end, and cannot remove its own files: they are in this folder, too.
        string[] arguments = [$"TMPDIR={_folder}", .. variables, "bash",
            RepositoryFiles.PathOf("tests", "e2e", "guest", script), Path.Combine(_folder, "orders"), Console, .. more];
        Start(arguments);
        try
        {
            Connect(arguments);
            // An emulated kernel now and then hangs before its first word. Nothing of ours has run by then.
            if (!_socket.Poll(SilentBoot, SelectMode.SelectRead) && File.ReadAllText(Console).Length == 0)
            {
                Stop();
                File.Delete(Path.Combine(_folder, "orders"));
                Start(arguments);
                Connect(arguments);
            }
            AwaitBoot();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    private string Console => Path.Combine(_folder, "console");

    /// <summary>Runs a command of the guest's shell, in one line, which has to succeed.</summary>
    /// <returns>What it has printed.</returns>
    public string Run(string command)
    {
        (int code, string output) = Try(command);
        if (code != 0) { Assert.Fail($"{command}\nexit code {code}\n{output}\n{Messages()}"); }
        return output;
    }

    /// <summary>Runs a command that may fail.</summary>
    public (int Code, string Output) Try(string command)
    {
        Send(command);
        string output = Until("\n<exit ");
        return (int.Parse(Until(">\n"), CultureInfo.InvariantCulture), output.Trim());
    }

    /// <summary>Repeats a command until it succeeds.</summary>
    public string UntilRuns(string command)
    {
        string output = "";
        Shell.Until(command, () =>
        {
            (int code, output) = Try(command);
            return code == 0;
        });
        return output;
    }

    public void Dispose()
    {
        Stop();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Command that shows the end of the guest's log.</summary>
    protected virtual string LogCommand => "dmesg | tail -n 25";

    protected void AwaitBoot() => _ = Until("ready\n");

    /// <summary>Sends a command, and does not wait for it.</summary>
    protected void Send(string command)
    {
        Assert.DoesNotContain('\n', command);
        _ = _socket.Send(Encoding.UTF8.GetBytes(command + "\n"), SocketFlags.None, out SocketError error);
        if (error is not SocketError.Success) { FailAsEnded(); }
    }

    [MemberNotNull(nameof(_process), nameof(_socket))]
    private void Start(string[] arguments)
    {
        _process = Shell.Start("env", arguments);
        _socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { ReceiveTimeout = MillisMax };
    }

    private void Connect(string[] arguments)
    {
        Shell.Until("the guest's machine to start", () => _process.HasExited || TryConnect());
        if (!_process.HasExited) { return; }
        CommandResult result = Shell.Finish(_process, "env", arguments);
        Assert.SkipWhen(result.Code == NotPossibleHere, result.Error.Trim());
        throw new InvalidOperationException(result.Error);
    }

    private void Stop()
    {
        if (!_process.HasExited) { _process.Kill(entireProcessTree: true); }
        _process.WaitForExit();
        _process.Dispose();
        _socket.Dispose();
    }

    private string Messages()
    {
        string text = Try(LogCommand).Output;
        return text.Length > 0 ? text : File.ReadAllText(Console);
    }

    private void FailAsEnded() => Assert.Fail($"the guest has ended after {_age.Elapsed.TotalSeconds:F0} s\n"
        + (File.Exists(Console) ? File.ReadAllText(Console) : ""));

    private bool TryConnect()
    {
        try
        {
            _socket.Connect(new UnixDomainSocketEndPoint(Path.Combine(_folder, "orders")));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>Receives up to a text, and returns what came before it.</summary>
    private string Until(string end)
    {
        int at;
        while ((at = _text.IndexOf(end, StringComparison.Ordinal)) < 0)
        {
            int count = _socket.Receive(_received);
            if (count == 0) { FailAsEnded(); }
            _text += Encoding.UTF8.GetString(_received, 0, count);
        }
        string before = _text[..at];
        _text = _text[(at + end.Length)..];
        return before;
    }
}
