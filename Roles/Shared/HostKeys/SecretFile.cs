using System;
using System.IO;
using System.Text;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Shared.HostKeys;

/// <summary>Reads the secret of an NVMe host from a file, never from arguments, which every user of a machine can
/// see.</summary>
internal static class SecretFile
{
    public const string StandardInput = "-";

    /// <summary>Reads a secret of DH-HMAC-CHAP. A missing file is first made with a new one, for its owner
    /// alone.</summary>
    public static string ReadOrMake(string path)
    {
        if (path == StandardInput || Path.Exists(path)) { return Read(path, isTls: false); }
        string draft = $"{path}.{Guid.NewGuid():N}";
        try
        {
            byte[] line = Encoding.ASCII.GetBytes(ChapSecret.Generate() + "\n");
            DurableFile.WriteDraft(draft, line, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            DurableFile.Rename(draft, path, overwrite: false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            if (File.Exists(draft)) { File.Delete(draft); }
            ExitCode code = failure is UnauthorizedAccessException ? ExitCode.Permission : ExitCode.Usage;
            throw new OperatorException(code, $"no secret can be written to '{path}': {failure.Message}");
        }
        return Read(path, isTls: false);
    }

    /// <summary>Reads one secret, and checks it. May wait for a pipe. Every failure names the file.</summary>
    /// <param name="path">Or <see cref="StandardInput"/>.</param>
    /// <param name="isTls">True for a TLS key, false for a secret of DH-HMAC-CHAP.</param>
    public static string Read(string path, bool isTls)
    {
        string name = path == StandardInput ? "standard input" : $"'{path}'";
        byte[] bytes = new byte[SecretText.MaxChars * 2];
        int length = 0;
        try
        {
            using Stream file = path == StandardInput ? Console.OpenStandardInput()
                : new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0);
            while (length < bytes.Length && file.Read(bytes, length, bytes.Length - length) is > 0 and int more)
            {
                length += more;
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException
            or ArgumentException)
        {
            ExitCode code = failure is UnauthorizedAccessException ? ExitCode.Permission : ExitCode.Usage;
            throw new OperatorException(code, $"the secret in {name} cannot be read: {failure.Message}");
        }
        string text = Encoding.ASCII.GetString(bytes, 0, length).Trim();
        string? wrong = isTls ? TlsSecret.Read(text, out _) : ChapSecret.Read(text, out _);
        string tool = isTls ? "nvme gen-tls-key" : "nvme gen-dhchap-key";
        return wrong is null ? text
            : throw new OperatorException(ExitCode.Usage, $"{name} has no such secret as '{tool}' makes: {wrong}");
    }
}
