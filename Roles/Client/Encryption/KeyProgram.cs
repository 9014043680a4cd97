using System;
using System.ComponentModel;
using System.Diagnostics;
using System.IO;
using System.Text;
using System.Threading.Tasks;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Encryption;

/// <summary>Runs a program that wraps and unwraps data keys, for example with Vault or a KMIP server.
/// <code>
/// PROGRAM wrap POOL/IMAGE      stdin: the data key in base64      stdout: its wrapped form, any text
/// PROGRAM unwrap POOL/IMAGE    stdin: the wrapped form            stdout: the data key in base64
/// </code></summary>
internal static class KeyProgram
{
    public const int TimeLimitMillis = 30_000;

    /// <summary>Silence after which the answer of a program that has ended is whole.</summary>
    private const int QuietMillis = 250;

    public static (string? Wrapped, string WhyNot) Wrap(string program, string image, DataKey key)
    {
        (string? answer, string wrong) = Run(program, "wrap", image, Convert.ToBase64String(key.Bytes));
        return answer is null ? (null, wrong)
            : answer.Length is 0 or > ClusterLimits.MaxWrappedKeyBytes / 3 // UTF-8
                ? (null, $"{program} printed {answer.Length} characters instead of a wrapped key") : (answer, "");
    }

    public static (DataKey? Key, string WhyNot) Unwrap(string program, string image, string wrapped)
    {
        (string? answer, string wrong) = Run(program, "unwrap", image, wrapped);
        if (answer is null) { return (null, wrong); }
        Span<byte> key = stackalloc byte[DataKey.SizeBytes + 3];
        bool isKey = Base64Text.TryDecode(answer, key, out int bytes) && DataKey.IsUsable(key[..bytes]);
        (DataKey? Key, string WhyNot) result = isKey ? (new DataKey(key[..bytes]), "")
            : (null, "it printed no data key"); // and the text may be a secret
        key.Clear();
        return result;
    }

    /// <summary>True if only its x bit makes a file a program.</summary>
    public static bool MayBePassphrase(string program) =>
        HeadOf(program) is not { } head || !ImageSecret.LooksLikeProgram(head);

    private static (string? Answer, string WhyNot) Run(string program, string what, string image, string input)
    {
        try
        {
            using Process process = Process.Start(new ProcessStartInfo(program, [what, image])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            })!;
            using StreamReader output = process.StandardOutput;
            long deadline = Environment.TickCount64 + TimeLimitMillis;
            try
            {
                using StreamWriter writer = process.StandardInput;
                writer.WriteLine(input);
            }
            catch (IOException)
            {
                // It ended without reading: its exit code tells more.
            }
            if (Read(process, output.BaseStream, deadline) is not { } answer
                || !process.WaitForExit((int)Math.Max(0, deadline - Environment.TickCount64)))
            {
                process.Kill(entireProcessTree: true);
                return (null, $"it did not end within {TimeLimitMillis / 1000} s");
            }
            return process.ExitCode == 0 ? (answer, "") : (null, $"it ended with exit code {process.ExitCode}");
        }
        catch (Win32Exception error)
        {
            return (null, $"it cannot be run: {WhyNotStarted(program, (Errno)error.NativeErrorCode) ?? error.Message}");
        }
        catch (Exception error) when (error is IOException or AggregateException)
        {
            return (null, $"it cannot be run: {error.Message}");
        }
    }

    /// <summary>Explains the kernel's refusal by the first line of the file. Quotes no line that may be a
    /// passphrase.</summary>
    /// <returns>Null if that line is not the cause.</returns>
    private static string? WhyNotStarted(string program, Errno error)
    {
        if (HeadOf(program) is not { } head) { return null; }
        ReadOnlySpan<byte> line = head;
        if (line.IndexOf((byte)'\n') is >= 0 and int end) { line = line[..end]; }
        return (error, line.StartsWith("#!"u8)) switch
        {
            (Errno.NotFound, true) when !ImageSecret.LooksLikeProgram(head) =>
                "it has an x bit, but no path after its #!: add that to a script, or chmod -x a passphrase file",
            (Errno.NotFound, true) when line.EndsWith("\r"u8) => "its lines end with CR LF: save it with LF alone",
            (Errno.NotFound, true) => $"its interpreter is missing ({Encoding.UTF8.GetString(line).Trim()})",
            (Errno.NotExecutable, false) when line.StartsWith("\u007fELF"u8) => null,
            (Errno.NotExecutable, false) when ImageSecret.LooksLikeProgram(line) =>
                "a byte order mark or a blank stands before its #!",
            (Errno.NotExecutable, false) =>
                "it has an x bit, but no #! in its first line: add that to a script, or chmod -x a passphrase file",
            _ => null,
        };
    }

    /// <summary>Returns the first bytes of a file; null = it cannot be read.</summary>
    private static byte[]? HeadOf(string program)
    {
        try
        {
            using FileStream file = File.OpenRead(program);
            byte[] head = new byte[256];
            return head[..file.Read(head)];
        }
        catch (Exception unread) when (unread is IOException or UnauthorizedAccessException) { return null; }
    }

    /// <summary>Reads the answer, up to the end of the output or of the program. A child that stays, such as an agent,
    /// keeps the output open.</summary>
    /// <returns>Null if the time is over.</returns>
    private static string? Read(Process process, Stream output, long deadline)
    {
        byte[] answer = new byte[ClusterLimits.MaxWrappedKeyBytes + 1];
        int length = 0;
        Task<int>? reading = null;
        while (length < answer.Length)
        {
            if (Environment.TickCount64 >= deadline) { return null; }
            bool isOver = process.HasExited && (length > 0 || process.ExitCode != 0);
            reading ??= output.ReadAsync(answer.AsMemory(length)).AsTask();
            bool hasRead = reading.Wait(QuietMillis);
            if (hasRead ? reading.Result == 0 : isOver) { break; }
            if (hasRead) { (length, reading) = (length + reading.Result, null); }
        }
        return Encoding.UTF8.GetString(answer, 0, length).TrimStart('\uFEFF').Trim();
    }
}
