using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Net;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Nbd;

/// <summary><c>fastblock nbd</c>: serves an image to NBD clients until it is told to stop.</summary>
internal static class NbdCommand
{
    private const ushort PortDefault = 10809;

    public static Command Create()
    {
        Argument<string> image = new("POOL/IMAGE")
        {
            Description = "What to export. POOL/IMAGE@SNAP exports a snapshot, for reading only. With --repo, "
                + "POOL/IMAGE@BACKUP or @latest exports a backup.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<bool> all = new("--all")
        {
            Description = "Instead of one image, export every image and snapshot that the key may read, under its "
                + "name. For tools such as qemu-img and nbdcopy. Needs --socket.",
            Arity = ArgumentArity.Zero,
        };
        Option<int?> writers = new("--writing-connections")
        {
            Description = "Let so many connections write to an image at once (default: 1). Nothing then keeps two "
                + "tools apart, or a dead one's late write from replacing newer data.",
            HelpName = "N",
        };
        Option<string[]> listen = new("--listen")
        {
            Description = "TCP address, or path of a unix socket (anything with a slash); may be given several times. "
                + "Default: [nbd] listen of the configuration, else 127.0.0.1:10809.",
            HelpName = "ADDR:PORT|PATH",
        };
        Option<string[]> socket = new("--socket")
        {
            Description = "Path of a unix socket to listen on; may be given several times.",
            HelpName = "PATH",
        };
        Option<string?> group = new("--socket-group")
        {
            Description = "Let this group use the unix sockets, too. Otherwise only root and this user may.",
            HelpName = "GROUP",
        };
        Option<string[]> trust = TrustedNetworks.CreateOption("nbd");
        Option<bool> readOnly = new("--read-only")
        {
            Description = "Export it for reading only; needs no ownership, so several servers may do it.",
        };
        Option<bool> takeOver = new("--take-over")
        {
            Description = "Become the owner even if another client that is alive owns the image: that one is fenced. "
                + "Of an image with several writers, all are fenced.",
        };
        Option<string?> since = new("--changed-since")
        {
            Description = "Offer the blocks that have changed since this snapshot, as qemu:dirty-bitmap:SNAP.",
            HelpName = "SNAP",
        };
        Option<string?> export = new("--export")
        {
            Description = "Name of the export (default: POOL/IMAGE). The empty name always works too.",
            HelpName = "NAME",
        };
        Option<string?> cores = new("--core-mask")
        {
            Description = "Cores that serve clients, one bit each, as 0x3 for the first two. Connections are dealt "
                + "out to them.",
            HelpName = "MASK",
        };
        Option<string?> metrics = new("--metrics")
        {
            Description = "HTTP address for /metrics and /health.",
            HelpName = "ADDR:PORT",
        };
        Option<string?> tls = new("--tls")
        {
            Description = "Whether root, this user and trusted networks must use TLS, too: offer (no) or require. "
                + "Default: [nbd] tls.",
            HelpName = "MODE",
        };
        Option<string?> tlsDir = new("--tls-dir")
        {
            Description = "Folder with the keys for TLS. Default: [nbd] tls_dir.",
            HelpName = "FOLDER",
        };
        ManualCommand nbd = new("nbd", "Export an image over the NBD protocol, until SIGINT or SIGTERM.",
            "fastblock nbd vol/demo", "fastblock nbd vol/demo --socket /run/demo.sock --export demo",
            "fastblock nbd vol/demo --listen 0.0.0.0:10809 --tls-dir /etc/fastblock/tls",
            "fastblock nbd vol/demo@tuesday --changed-since monday", "fastblock nbd --all --socket all.sock",
            "fastblock nbd vol/demo@latest --repo ./safe.repo");
        nbd.Arguments.Add(image);
        foreach (Option option in (Option[])[listen, socket, group, trust, readOnly, takeOver, export, cores, metrics,
            tls, tlsDir, since, all, writers, CommonOptions.ImageKey, RepoArguments.Repo, RepoArguments.Series])
        {
            nbd.Options.Add(option);
        }
        nbd.Validators.Add(result =>
        {
            foreach (Option option in (Option[])[all, takeOver, cores, since, writers])
            {
                if (result.GetResult(RepoArguments.Repo) is not null && result.GetResult(option) is { Implicit: false })
                {
                    result.AddError($"--repo takes no {option.Name}");
                }
            }
            bool hasImage = result.GetResult(image) is { Tokens.Count: > 0 };
            if (result.GetResult(all) is not { Implicit: false })
            {
                if (!hasImage) { result.AddError("'fastblock nbd' needs POOL/IMAGE"); }
                return;
            }
            if (hasImage) { result.AddError("--all takes no POOL/IMAGE: each client names its own"); }
            if (result.GetResult(socket) is null) { result.AddError("--all needs --socket PATH"); }
            foreach (Option option in (Option[])[listen, takeOver, export, cores, tls, tlsDir, trust, since])
            {
                if (result.GetResult(option) is { Implicit: false })
                {
                    result.AddError($"--all takes no {option.Name}");
                }
            }
        });
        return nbd.Does(parsed =>
        {
            int writingConnections = parsed.GetValue(writers) ?? 1;
            if (writingConnections is < 1 or > NbdLimits.MaxConnections)
            {
                throw new OperatorException(ExitCode.Usage, $"{writers.Name}: must be 1 to {NbdLimits.MaxConnections}");
            }
            bool isBackup = RepoArguments.IsGiven(parsed);
            using ConfigReload reload = new(parsed, "nbd");
            FastblockConfig config = reload.AtStart;
            string metricsAddress = parsed.GetValue(metrics) ?? config.Nbd.MetricsAddress;
            List<StreamAddress> addresses =
                AddressesOf(parsed.GetValue(listen) ?? [], parsed.GetValue(socket) ?? [], config);
            if (parsed.GetValue(group) is string groupName) { addresses = ForGroup(addresses, groupName); }
            if (parsed.GetValue(all))
            {
                FrontEndOptions common = new("nbd") { Reload = reload, MetricsAddress = metricsAddress };
                return FrontEndProcess.Run(parsed, common, process => AllService.RunAsync(process, common, addresses,
                    parsed.GetValue(readOnly), writingConnections));
            }
            ImageSpec spec = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(image));
            NbdServeOptions options = new()
            {
                Image = spec,
                Listen = addresses,
                ReadOnly = parsed.GetValue(readOnly) || spec.Snapshot is not null,
                ChangedSince = parsed.GetValue(since) is string name ? ImageSpec.ParseSnapshotName(name) : null,
                TakeOver = parsed.GetValue(takeOver),
                ExportName = ExportNameOf(parsed.GetValue(export) ?? spec.ToString()),
                CoreMask = parsed.GetValue(cores) is string mask ? CoreMask.Parse(mask) : config.Nbd.CoreMask,
                WritingConnections = writingConnections,
                Reload = reload,
                MetricsAddress = metricsAddress,
                Trusted = TrustedNetworks.Of(parsed.GetValue(trust), config.Nbd.TrustNetwork),
                RequiresTls = RequiresTls(parsed.GetValue(tls) ?? config.Nbd.Tls),
                TlsDir = parsed.GetValue(tlsDir) ?? config.Nbd.TlsDir,
            };
            RequireWayIn(options);
            if (isBackup) { return BackupService.Run(parsed, options); }
            if (options is { ReadOnly: true, TakeOver: true })
            {
                throw new OperatorException(ExitCode.Usage,
                    spec.Snapshot is null ? "--take-over makes no sense with --read-only, which owns nothing"
                        : "--take-over makes no sense with a snapshot, which has no owner");
            }
            return FrontEndProcess.Run(parsed, options, process => NbdService.RunAsync(process, options));
        });
    }

    private static bool RequiresTls(string mode) => mode.ToLowerInvariant() switch
    {
        "offer" => false,
        "require" => true,
        _ => throw new OperatorException(ExitCode.Usage, $"--tls and nbd.tls must be offer or require, not '{mode}': "
            + "remove it. To serve other machines without TLS, give --trust-network ADDR/BITS or nbd.trust_network"),
    };

    /// <summary>Throws if the server would refuse all the clients for which it listens.</summary>
    private static void RequireWayIn(NbdServeOptions options)
    {
        if (options.TlsDir.Length > 0) { return; }
        if (options.RequiresTls)
        {
            throw new OperatorException(ExitCode.Usage,
                "nbd.tls = \"require\" needs a folder with keys: set nbd.tls_dir or --tls-dir");
        }
        foreach (StreamAddress address in options.Listen)
        {
            bool isForOthers = address.Internet is { } open && !IPAddress.IsLoopback(open.Address);
            if (!isForOthers || !options.Trusted.IsEmpty) { continue; }
            throw new OperatorException(ExitCode.Usage, $"other machines need keys to be served at {address}: give "
                + "--tls-dir, or --trust-network ADDR/BITS to serve everybody in that network");
        }
    }

    private static List<StreamAddress> ForGroup(List<StreamAddress> addresses, string name)
    {
        uint group = UserGroups.IdOf(name)
            ?? throw new OperatorException(ExitCode.Usage, $"--socket-group: this machine has no group '{name}'");
        return addresses.Exists(one => one.UnixPath is not null)
            ? addresses.ConvertAll(one => one.UnixPath is null ? one : one with { Group = group })
            : throw new OperatorException(ExitCode.Usage, "--socket-group needs --socket PATH");
    }

    private static List<StreamAddress> AddressesOf(string[] listen, string[] sockets, FastblockConfig config)
    {
        List<StreamAddress> addresses = [];
        IReadOnlyList<string> texts = listen.Length + sockets.Length > 0 ? listen : config.Nbd.Listen;
        foreach (string text in texts)
        {
            addresses.Add(text.Contains('/', StringComparison.Ordinal) ? SocketOf(text)
                : StreamAddress.OfInternet(CommonOptions.Address(text, PortDefault, "--listen")));
        }
        foreach (string path in sockets) { addresses.Add(SocketOf(path)); }
        return addresses;
    }

    private static StreamAddress SocketOf(string path)
    {
        int bytes = Encoding.UTF8.GetByteCount(path);
        return bytes is > 0 and <= StreamAddress.UnixPathBytesMax ? StreamAddress.OfUnix(path)
            : throw new OperatorException(ExitCode.Usage,
                $"socket path '{path}': must have 1 to {StreamAddress.UnixPathBytesMax} bytes");
    }

    private static string ExportNameOf(string name) => Encoding.UTF8.GetByteCount(name) <= NbdLimits.MaxNameBytes ? name
        : throw new OperatorException(ExitCode.Usage, $"--export: a name has at most {NbdLimits.MaxNameBytes} bytes");
}
