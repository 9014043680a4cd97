using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary><c>fastblock nvmf</c>: serves volumes over NVMe/TCP and NVMe/RDMA until it is told to stop.</summary>
internal static class NvmfCommand
{
    private const ushort PortDefault = 4420;

    public static Command Create()
    {
        Argument<string?> image = new("POOL/IMAGE")
        {
            Description = "Serve only this image. Without it: all subsystems of the cluster ('fastblock subsystem'). "
                + "POOL/IMAGE@SNAP serves a snapshot, for reading only.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<string[]> listen = new("--listen")
        {
            Description = "Address at which hosts connect; may be given several times. With rdma:// before it they "
                + "connect over RDMA. Default: [nvmf] listen of the configuration, else 127.0.0.1:4420 and, for "
                + "discovery, 127.0.0.1:8009.",
            HelpName = "ADDR:PORT",
        };
        Option<string?> nqn = new("--nqn")
        {
            Description = "Name of the image's subsystem, as hosts give it. No other image may have had it. Default: "
                + "made from the image's name and id.",
            HelpName = "NQN",
        };
        Option<string?> secret = new("--secret-file")
        {
            Description = "File with the secret that every host of the image needs. It is made if it is missing.",
            HelpName = "FILE",
        };
        Option<string[]> trust = TrustedNetworks.CreateOption("nvmf");
        trust.Description = "Let every machine and user in this network connect as a host that has no secret; may be "
            + "given several times. Default: [nvmf] trust_network.";
        Option<bool> readOnly = new("--read-only") { Description = "No host may write to the image." };
        Option<string?> blockSize = VolumeAddition.BlockSizeOption();
        Option<string?> name = new("--name")
        {
            Description = "Name of this gateway in the cluster. Default: [nvmf] name of the configuration, else that "
                + "of the machine.",
            HelpName = "NAME",
        };
        Option<string?> cores = new("--core-mask")
        {
            Description = "Cores that serve hosts, one bit each, as 0x3 for the first two. The queues of each host "
                + "are dealt out to them.",
            HelpName = "MASK",
        };
        Option<string?> poll = new("--poll")
        {
            Description = "How a core waits: adaptive (spin, then sleep), busy (never sleep) or sleep (never spin).",
            HelpName = "adaptive|busy|sleep",
        };
        Option<string?> rpc = new("--rpc-socket")
        {
            Description = "Path of a management socket. SPDK's rpc.py can manage the cluster's subsystems there.",
            HelpName = "PATH",
        };
        Option<string?> metrics = new("--metrics")
        {
            Description = "HTTP address for /metrics and /health.",
            HelpName = "ADDR:PORT",
        };
        ManualCommand nvmf = new("nvmf", "Serve volumes over NVMe/TCP and NVMe/RDMA, until SIGINT or SIGTERM.",
            "fastblock nvmf vol/demo", "fastblock nvmf --listen 192.0.2.11:4420 --listen 192.0.2.11:8009",
            "fastblock nvmf vol/demo --listen 192.0.2.11:4420 --secret-file demo.secret",
            "fastblock nvmf --listen 192.0.2.11:4420 --listen rdma://192.0.2.11:4420");
        nvmf.Arguments.Add(image);
        foreach (Option option in (Option[])[listen, secret, trust, nqn, readOnly, blockSize, name, cores, poll, rpc,
            metrics, CommonOptions.ImageKey])
        {
            nvmf.Options.Add(option);
        }
        return nvmf.Does(parsed =>
        {
            using ConfigReload reload = new(parsed, "nvmf");
            FastblockConfig config = reload.AtStart;
            string? only = parsed.GetValue(image);
            string given = parsed.GetValue(name) ?? config.Nvmf.Name;
            NvmfServeOptions options = new()
            {
                Image = only is null ? null : ImageSpec.ParseImageOrSnapshot(only),
                Nqn = NqnOf(parsed.GetValue(nqn)),
                ReadOnly = parsed.GetValue(readOnly) || only?.Contains('@', StringComparison.Ordinal) is true,
                HasLargeBlocks = VolumeAddition.IsLarge(parsed.GetValue(blockSize)),
                Name = ImageSpec.ParseName(given.Length > 0 ? given : HostName.Full, "gateway"),
                Listen = AddressesOf(parsed.GetValue(listen) ?? [], config, out List<NetAddress> rdma),
                RdmaListen = rdma,
                Trusted = TrustedNetworks.Of(parsed.GetValue(trust), config.Nvmf.TrustNetwork),
                CoreMask = parsed.GetValue(cores) is string mask ? CoreMask.Parse(mask) : config.Nvmf.CoreMask,
                Poll = parsed.GetValue(poll) is string how ? PollOf(how) : config.Nvmf.Poll,
                RpcSocket = SocketOf(parsed.GetValue(rpc) ?? ""),
                Reload = reload,
                MetricsAddress = parsed.GetValue(metrics) ?? config.Nvmf.MetricsAddress,
            };
            if (options.Image is null && (options.ReadOnly || options.Nqn.Length > 0))
            {
                throw new OperatorException(ExitCode.Usage, "--nqn and --read-only need an image: POOL/IMAGE");
            }
            if (options.Image is null && parsed.GetValue(blockSize) is not null)
            {
                throw new OperatorException(ExitCode.Usage,
                    "--block-size needs an image: volumes of subsystems get theirs from 'fastblock subsystem add'");
            }
            options = options with { Secret = SecretOf(parsed.GetValue(secret), options) };
            return FrontEndProcess.Run(parsed, options, process => NvmfService.RunAsync(process, options));
        });
    }

    /// <summary>Returns the secret of a single image's hosts. Throws if an address is of no use without one.</summary>
    private static ImageHostSecret? SecretOf(string? path, NvmfServeOptions options)
    {
        if (path is not null && options.Image is null)
        {
            throw new OperatorException(ExitCode.Usage,
                "--secret-file needs an image: hosts of subsystems get their secrets from 'fastblock subsystem allow'");
        }
        if (path is not null) { return new ImageHostSecret(path); }
        if (options.Image is null || !options.NeedsProof) { return null; }
        throw new OperatorException(ExitCode.Usage, $"hosts on other machines need a secret for '{options.Image}': "
            + "--secret-file FILE makes one. Or serve only this machine with --listen 127.0.0.1, or everybody in a "
            + $"network with {TrustedNetworks.OptionName} ADDR/BITS");
    }

    private static List<NetAddress> AddressesOf(string[] listen, FastblockConfig config, out List<NetAddress> rdma)
    {
        rdma = [];
        List<NetAddress> addresses = [];
        foreach (string text in listen.Length > 0 ? listen : config.Nvmf.Listen)
        {
            bool isRdma = text.StartsWith(NetAddress.RdmaScheme, StringComparison.Ordinal);
            string address = isRdma ? text[NetAddress.RdmaScheme.Length..] : text;
            (isRdma ? rdma : addresses).Add(ListenPlace.Here(address, PortDefault, "--listen").First);
        }
        return addresses.Count + rdma.Count > 0 ? addresses
            : throw new OperatorException(ExitCode.Usage, "there is no address to listen on");
    }

    private static WaitStrategy PollOf(string how) => ConfigKey.TryChoice(how, out WaitStrategy strategy) ? strategy
        : throw new OperatorException(ExitCode.Usage, $"--poll '{how}': must be adaptive, busy or sleep");

    private static string NqnOf(string? text) => text is null || Nqns.IsValid(text) ? text ?? ""
        : throw new OperatorException(ExitCode.Usage, $"--nqn '{text}': {Nqns.Rule}");

    private static string SocketOf(string path) =>
        Encoding.UTF8.GetByteCount(path) <= StreamAddress.UnixPathBytesMax ? path
            : throw new OperatorException(ExitCode.Usage,
                $"socket path '{path}': must have at most {StreamAddress.UnixPathBytesMax} bytes");
}
