using System;
using System.CommandLine;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Cli;

/// <summary>Options of <c>fastblock subsystem allow</c> by which a host has to prove who it is.</summary>
internal sealed class HostSecretOptions
{
    private readonly Option<string?> _secret = Make("--secret-file",
        "File with a secret of your own for the host, or - for standard input ('nvme gen-dhchap-key' makes one).");

    private readonly Option<string?> _controller = Make("--controller-secret-file",
        "File with a secret of the subsystem, by which it proves to this host who it is.");

    private readonly Option<string?> _tls = Make("--tls-key-file",
        "File with a TLS key ('nvme gen-tls-key' makes one). The host connects only by TLS with this key.");

    private readonly Option<bool> _renew = new("--new-secret")
    {
        Description = "Make a new secret for a host that may connect already.",
    };

    private readonly Option<bool> _none = NoSecretOption();

    public HostSecretOptions(Command command)
    {
        command.Options.Add(_renew);
        command.Options.Add(_none);
        command.Options.Add(_secret);
        command.Options.Add(_controller);
        command.Options.Add(_tls);
    }

    public static Option<bool> NoSecretOption() => new("--no-secret")
    {
        Description = "Make no secret. The host then connects only from a network in the gateways' trust_network, or "
            + "as root on a gateway's machine.",
    };

    public bool WantsNew(ParseResult parsed) => parsed.GetValue(_renew);

    public bool WantsNone(ParseResult parsed) => parsed.GetValue(_none);

    /// <summary>Checks all options, and reads the files.</summary>
    /// <param name="host">NQN of the host; empty = every host.</param>
    /// <returns>Null if none was given.</returns>
    public HostSecretRecord? Read(ParseResult parsed, string host)
    {
        string?[] paths = [parsed.GetValue(_secret), parsed.GetValue(_controller), parsed.GetValue(_tls)];
        int inputs = 0;
        foreach (string? path in paths) { inputs += path == SecretFile.StandardInput ? 1 : 0; }
        bool hasFiles = paths is not [null, null, null];
        ReadOnlySpan<bool> ways = [hasFiles, WantsNew(parsed), WantsNone(parsed)];
        if (ways.Count(true) > 1)
        {
            throw new OperatorException(ExitCode.Usage, "give only one of --new-secret, --no-secret, and files");
        }
        if (host.Length == 0 && (hasFiles || WantsNew(parsed)))
        {
            throw new OperatorException(ExitCode.Usage, "a secret belongs to one host: give its NQN");
        }
        if (!hasFiles) { return null; }
        if (inputs > 1) { throw new OperatorException(ExitCode.Usage, "only one secret can come from standard input"); }
        return new HostSecretRecord
        {
            Host = host,
            Secret = paths[0] is { } secret ? SecretFile.Read(secret, isTls: false) : "",
            ControllerSecret = paths[1] is { } own ? SecretFile.Read(own, isTls: false) : "",
            TlsKey = paths[2] is { } tls ? SecretFile.Read(tls, isTls: true) : "",
        };
    }

    private static Option<string?> Make(string name, string description) =>
        new(name) { Description = description, HelpName = "FILE" };
}
