using System;
using System.IO;
using Fastblock.Native.OpenSsl;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>The secret that all hosts of a single-image gateway share. It is kept in a file, because hosts reconnect
/// with it after a restart.</summary>
internal sealed class ImageHostSecret
{
    private readonly string _path;
    private readonly string _text;

    /// <summary>Reads the file, or makes it.</summary>
    public ImageHostSecret(string path)
    {
        if (OpenSslLibrary.WhyMissing is { } missing)
        {
            throw new OperatorException(ExitCode.Failed, $"--secret-file: secrets cannot be checked: {missing}");
        }
        _path = path;
        _text = SecretFile.ReadOrMake(path);
        _ = ChapSecret.Read(_text, out ChapSecret? secret);
        Secrets = new HostSecrets(secret, Controller: null, Tls: null);
    }

    public HostSecrets Secrets { get; }

    /// <summary>The option of <c>nvme connect</c>. Only a terminal is shown the secret itself, since others read
    /// logs.</summary>
    public string ConnectOption
    {
        get
        {
            if (!Console.IsErrorRedirected) { return $"--dhchap-secret {_text}"; }
            string file = _path == SecretFile.StandardInput ? "FILE" : Path.GetFileName(_path);
            return $"--dhchap-secret \"$(cat {ShellText.Quote(file)})\"";
        }
    }
}
