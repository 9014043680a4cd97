using System;
using System.IO;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>A token: a key in one line, whose client may do nothing but join. It is written to no file, and the
/// monitors get its public half only.</summary>
internal static class JoinToken
{
    /// <summary>Makes a token, and returns its text.</summary>
    /// <param name="replaces">As in <see cref="HostTokenRequest"/>.</param>
    /// <param name="noMonitor">Likewise.</param>
    /// <param name="files">Of this host. Its token for the metrics becomes that of the next hosts.</param>
    public static string Make(ClusterCalls cluster, HostLayout files, string replaces, bool noMonitor = false)
    {
        if (OpenSslLibrary.WhyMissing is { } missing) { throw new OperatorException(ExitCode.Failed, missing); }
        SigningKey pair = SigningKey.Create(KernelSecrets.Instance);
        HostTokenRequest request = new() { PublicKey = KeyBytes.Of(pair.Public), Replaces = replaces };
        request.NoMonitor = noMonitor;
        ClusterInfo info = cluster.Map().Cluster!;
        request.MetricsToken = MetricsTokenOf(files, info.Uuid);
        _ = cluster.Ask(new ControlRequest { HostToken = request });
        return KeyText.ToLine(new KeyFile
        {
            Name = $"token.{pair.Public}",
            Cluster = info.Uuid,
            Authority = info.Authority,
            Mons = MonsFile.MembersOf(info),
            Secret = pair.Secret.ToArray(),
        });
    }

    /// <returns>Nothing unless this is a host of that cluster, and the user may read its files.</returns>
    private static string MetricsTokenOf(HostLayout files, Guid cluster)
    {
        try
        {
            return ThisHost.KeyIn(files.HostKey)?.Cluster != cluster ? ""
                : SmallFile.ReadText(files.MetricsToken, MetricsAccess.FileBytesMax).Trim();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or OperatorException)
        {
            return "";
        }
    }

    /// <summary>Reads a token. No error repeats its text.</summary>
    public static KeyFile Read(string text)
    {
        const string Advice = "'fastblock token' prints one, on a host with an administrator's key";
        if (!KeyText.IsKey(text)) { throw new OperatorException(ExitCode.Usage, $"join: this is no token; {Advice}"); }
        if (!KeyText.TryRead(Encoding.UTF8.GetBytes(text), out KeyFile? token, out string whyNot))
        {
            throw new OperatorException(ExitCode.Usage,
                $"join: {whyNot.Replace("the key", "the token", StringComparison.Ordinal)}");
        }
        return token.Name.StartsWith("token.", StringComparison.Ordinal) && token.Mons.Count > 0 ? token
            : throw new OperatorException(ExitCode.Usage, $"join: this is the key of {token.Name}, no token; {Advice}");
    }
}
