using System.CommandLine;
using System.IO;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Vhost.Management;

/// <summary><c>fastblock vhost</c>: serves images to virtual machines as disks until it is
/// told to stop. <see cref="VhostDiskCommands"/> manage them.</summary>
internal static class VhostCommand
{
    private const string RpcSocketName = "rpc.sock";

    internal static readonly Option<string?> Folder = new("--socket-dir")
    {
        Description = "Folder of the disks' sockets. Default: [vhost] socket_dir of the configuration, else "
            + "/var/lib/fastblock/vhost.",
        HelpName = "DIR",
        Recursive = true,
    };

    internal static readonly Option<string?> Rpc = new("--rpc-socket")
    {
        Description = $"The management socket. Default: {RpcSocketName} in the folder.",
        HelpName = "PATH",
        Recursive = true,
    };

    public static Command Create()
    {
        Option<string?> cores = new("--core-mask")
        {
            Description = "Cores that serve disks, one bit each, as 0x3 for the first two. Disks and their queues "
                + "are dealt out to them.",
            HelpName = "MASK",
        };
        Option<string?> metrics = new("--metrics")
        {
            Description = "HTTP address for /metrics and /health.",
            HelpName = "ADDR:PORT",
        };
        Option<string?> group = new("--socket-group")
        {
            Description = "Let this group, such as that of QEMU, use the disks' sockets, too. Otherwise only root and "
                + "this user may. A dot stands for the server's own group.",
            HelpName = "GROUP",
        };
        ManualCommand vhost = new("vhost",
            "Give images to virtual machines as disks (vhost-user-blk), until SIGINT or SIGTERM. The disks are made "
                + "with 'vhost disk create' and come back with it.",
            "fastblock vhost --socket-dir /var/lib/fastblock/vhost", "fastblock vhost disk create vm1 vol/vm1");
        foreach (Option option in (Option[])[Folder, Rpc, group, cores, metrics, CommonOptions.ImageKey])
        {
            vhost.Options.Add(option);
        }
        vhost.Subcommands.Add(VhostDiskCommands.Create());
        return vhost.Does(parsed =>
        {
            using ConfigReload reload = new(parsed, "vhost");
            FastblockConfig config = reload.AtStart;
            string where = FolderOf(parsed);
            VhostServeOptions options = new()
            {
                Folder = where,
                RpcSocket = RpcSocketOf(parsed),
                SocketGroup = parsed.GetValue(group) is string name ? GroupOf(name) : null,
                CoreMask = parsed.GetValue(cores) is string mask ? CoreMask.Parse(mask) : config.Vhost.CoreMask,
                Reload = reload,
                MetricsAddress = parsed.GetValue(metrics) ?? config.Vhost.MetricsAddress,
            };
            return FrontEndProcess.Run(parsed, options, process => VhostService.RunAsync(process, options));
        });
    }

    private static uint GroupOf(string name)
    {
        if (name == ".") { return Libc.getegid(); }
        return UserGroups.IdOf(name)
            ?? throw new OperatorException(ExitCode.Usage, $"--socket-group: this machine has no group '{name}'");
    }

    internal static string FolderOf(ParseResult parsed) =>
        Path.GetFullPath(parsed.GetValue(Folder) ?? CommonOptions.ConfigOf(parsed).Vhost.SocketDir);

    internal static string RpcSocketOf(ParseResult parsed)
    {
        string path = parsed.GetValue(Rpc) ?? Path.Combine(FolderOf(parsed), RpcSocketName);
        return Encoding.UTF8.GetByteCount(path) is > 0 and <= StreamAddress.UnixPathBytesMax ? path
            : throw new OperatorException(ExitCode.Usage,
                $"socket path '{path}': must have 1 to {StreamAddress.UnixPathBytesMax} bytes");
    }
}
