using System;
using System.ComponentModel;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Security.Cryptography;
using System.Text;
using System.Threading.Tasks;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Files;

/// <summary>A running guestfish of libguestfs, which mounts file systems in a small virtual machine. Its calls block.
/// A guest's names need not be UTF-8, so arguments and answers are raw: each char stands for one byte.</summary>
internal sealed class Guestfish : IDisposable
{
    private const string Name = "guestfish", ErrorPrefix = "libguestfs: error: ";
    private const int MaxAnswerBytes = 1 << 20, MaxErrorChars = 4096;

    private static readonly TimeSpan EndTime = TimeSpan.FromSeconds(10);

    /// <summary>The line after each answer. It is random, so no name in the guest can imitate it.</summary>
    private readonly string _end = RandomNumberGenerator.GetHexString(32);
    private readonly Process _process;
    private readonly Stream _input;
    private readonly BufferedStream _output;
    private readonly Task<string> _errors;

    /// <param name="folder">Its working folder, which also gets the overlay.</param>
    public Guestfish(string program, string folder)
    {
        ProcessStartInfo start = new(program, ["--ro"])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        // Under libvirt, QEMU may run as another user, who cannot open the private socket.
        start.Environment["LIBGUESTFS_BACKEND"] = "direct";
        start.Environment["LIBGUESTFS_TMPDIR"] = folder;
        try { _process = Process.Start(start)!; }
        catch (Win32Exception failure)
        {
            throw new OperatorException(ExitCode.Failed, failure.Message);
        }
        _input = _process.StandardInput.BaseStream;
        _output = new BufferedStream(_process.StandardOutput.BaseStream);
        _errors = TailAsync(_process.StandardError);
    }

    /// <summary>Returns the path of the program, or throws with the name of its package.</summary>
    public static string Require() => HostProgram.Find(Name) ?? throw new OperatorException(ExitCode.Failed,
        $"this command needs the program {Name}: install the package guestfish (RPM: libguestfs)");

    public static string RawOf(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    /// <summary>Makes a raw text fit for a message.</summary>
    public static string Shown(string raw) =>
        InputFile.Printable(Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(raw)));

    /// <summary>Returns a line of a script. Every byte of an argument is escaped, so that none is syntax.</summary>
    public static string LineOf(string command, params string[] arguments) => command + string.Concat(
        arguments.Select(raw => $" \"{string.Concat(raw.Select(letter => $"\\x{(int)letter:x2}"))}\""));

    /// <summary>Runs a command that must succeed, and returns its output without the last line break.</summary>
    public string Ask(string command, params string[] arguments)
    {
        Send($"{LineOf(command, arguments)}\necho {_end}\n");
        string end = _end + "\n";
        StringBuilder answer = new();
        while (answer.Length < MaxAnswerBytes)
        {
            int next = _output.ReadByte();
            if (next < 0) { throw Failure(); }
            answer.Append((char)next);
            int length = answer.Length - end.Length;
            if (next == '\n' && length >= 0 && answer.ToString(length, end.Length) == end)
            {
                return answer.ToString(0, Math.Max(0, length - 1));
            }
        }
        throw new OperatorException(ExitCode.Failed, $"{Name}: the answer to '{command}' is too long");
    }

    /// <summary>Runs a command that may fail. Its answer is then empty.</summary>
    public string Try(string command, params string[] arguments) => Ask("-" + command, arguments);

    /// <summary>Runs the last command, whose output has no other end than that of the program.</summary>
    /// <param name="receive">Reads the output. What it has read is complete only if this method returns.</param>
    public void Finish(string command, string[] arguments, Action<Stream> receive)
    {
        Send(LineOf(command, arguments) + "\n");
        _input.Dispose();
        bool isCutOff = false;
        try { receive(_output); }
        catch (EndOfStreamException) { isCutOff = true; }
        _output.CopyTo(Stream.Null); // the padding of an archive
        _process.WaitForExit();
        if (isCutOff || _process.ExitCode != 0) { throw Failure(); }
    }

    /// <summary>Makes the running call fail; from any thread.</summary>
    public void Kill() => _process.Kill(entireProcessTree: true);

    public void Dispose()
    {
        // Without its pipes the program ends by itself, and removes its own sockets, which a kill would leave.
        _input.Dispose();
        _output.Dispose();
        if (!_process.WaitForExit(EndTime)) { Kill(); }
        _process.WaitForExit();
        _process.Dispose();
    }

    /// <summary>Reads all messages, so that the program never waits for its pipe, and keeps the last ones.</summary>
    private static async Task<string> TailAsync(StreamReader errors)
    {
        char[] buffer = new char[MaxErrorChars];
        StringBuilder tail = new();
        while (await errors.ReadAsync(buffer).ConfigureAwait(false) is > 0 and int count)
        {
            tail.Append(buffer, 0, count);
            tail.Remove(0, Math.Max(0, tail.Length - MaxErrorChars));
        }
        return tail.ToString();
    }

    private void Send(string script)
    {
        try { _input.Write(Encoding.ASCII.GetBytes(script)); }
        catch (IOException) { throw Failure(); }
    }

    /// <summary>Explains why the program has ended too early.</summary>
    private OperatorException Failure()
    {
        _process.WaitForExit();
        string errors = _errors.Result;
        // Earlier errors belong to commands that were allowed to fail.
        int last = errors.LastIndexOf(ErrorPrefix, StringComparison.Ordinal);
        string why = errors[(last < 0 ? 0 : last + ErrorPrefix.Length)..].Trim().Split('\n')[0];
        if (why.Length == 0) { why = $"it has ended early, with exit code {_process.ExitCode}"; }
        return new OperatorException(ExitCode.Failed, $"{Name}: {InputFile.Printable(why)}");
    }
}
