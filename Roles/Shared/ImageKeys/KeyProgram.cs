using System;
using System.ComponentModel;
using System.Diagnostics;
using System.IO;
using System.Threading.Tasks;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.ImageKeys;

/// <summary>Runs a program that wraps and unwraps data keys, for example with Vault or a KMIP server.
/// <code>
/// PROGRAM wrap POOL/IMAGE      stdin: the data key in base64      stdout: its wrapped form, any text
/// PROGRAM unwrap POOL/IMAGE    stdin: the wrapped form            stdout: the data key in base64
/// </code></summary>
internal static class KeyProgram
{
    public const int TimeLimitMillis = 30_000;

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
        bool isKey = Convert.TryFromBase64String(answer, key, out int bytes) && DataKey.IsUsable(key[..bytes]);
        (DataKey? Key, string WhyNot) result = isKey ? (new DataKey(key[..bytes]), "")
            : (null, "it printed no data key"); // and the text may be a secret
        key.Clear();
        return result;
    }

    private static (string? Answer, string WhyNot) Run(string program, string what, string image, string input)
    {
        try
        {
            using Process process = Process.Start(new ProcessStartInfo(program, [what, image])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            })!;
            char[] answer = new char[ClusterLimits.MaxWrappedKeyBytes + 1];
            Task<int> reading = process.StandardOutput.ReadBlockAsync(answer, 0, answer.Length);
            try
            {
                process.StandardInput.WriteLine(input);
                process.StandardInput.Close();
            }
            catch (IOException)
            {
                // It ended without reading: its exit code tells more.
            }
            long began = Environment.TickCount64;
            if (!reading.Wait(TimeLimitMillis)
                || !process.WaitForExit((int)Math.Max(0, began + TimeLimitMillis - Environment.TickCount64)))
            {
                process.Kill(entireProcessTree: true);
                return (null, $"it did not end within {TimeLimitMillis / 1000} s");
            }
            return process.ExitCode == 0 ? (new string(answer, 0, reading.Result).Trim(), "")
                : (null, $"it ended with exit code {process.ExitCode}");
        }
        catch (Exception error) when (error is Win32Exception or IOException or AggregateException)
        {
            return (null, $"it cannot be run: {error.Message}");
        }
    }
}
