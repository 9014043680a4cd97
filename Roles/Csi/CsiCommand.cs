using System;
using System.CommandLine;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Cluster;
using Fastblock.Roles.Csi.Manifests;
using Fastblock.Roles.Csi.Node;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Management;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Csi;

/// <summary><c>fastblock csi</c>: the driver for Kubernetes.</summary>
internal static class CsiCommand
{
    private const string Scheme = "unix://";

    private static readonly Option<string?> Endpoint = new("--endpoint")
    {
        Description = "Socket at which kubelet or the side-cars call. Only its owner may connect.",
        HelpName = "unix:///PATH",
    };

    private static readonly Option<bool> IsController = new("--controller")
    {
        Description = "Make, attach and remove volumes and snapshots. The key needs --manage POOL.",
    };

    private static readonly Option<string?> NodeName = new("--node")
    {
        Description = "Mount volumes on this machine, which Kubernetes calls NODE. The key needs --write POOL.",
        HelpName = "NODE",
    };

    private static readonly Option<string?> MapSocket = new("--map-socket")
    {
        Description = "Socket of this node's 'fastblock map serve', if it is not the usual one.",
        HelpName = "PATH",
    };

    public static ManualCommand Create() => new ManualCommand("csi",
        "Serve Kubernetes as its CSI driver. --timeout holds for each step of a call.",
        "fastblock csi --endpoint unix:///csi/csi.sock --controller",
        "fastblock csi --endpoint unix:///csi/csi.sock --node worker1")
    {
        Endpoint, IsController, NodeName, MapSocket,
    }.With([ManifestsCommand.Create(), ManifestsCommand.CreateChart(), CreateProbe()]).Does(Serve);

    private static ManualCommand CreateProbe() => new ManualCommand("probe",
        "Check that a driver answers at its socket. The probes of its pods run this.",
        "fastblock csi probe --endpoint unix:///csi/csi.sock") { Endpoint }.Does(Probe);

    private static ExitCode Probe(ParseResult parsed)
    {
        string path = SocketOf(parsed);
        CsiProbe.Run(path, CommonOptions.TimeoutOf(parsed));
        CommandOutput.PrintObject(parsed.GetValue(CommonOptions.Json), json => json.WriteString("socket", path),
            $"the driver at {path} answers");
        return ExitCode.Ok;
    }

    private static string SocketOf(ParseResult parsed)
    {
        string endpoint = parsed.GetValue(Endpoint) ?? Environment.GetEnvironmentVariable("CSI_ENDPOINT") ?? "";
        return endpoint.StartsWith(Scheme + "/", StringComparison.Ordinal) ? Path.GetFullPath(endpoint[Scheme.Length..])
            : throw new OperatorException(ExitCode.Usage, "csi: give --endpoint unix:///PATH");
    }

    private static ExitCode Serve(ParseResult parsed)
    {
        string path = SocketOf(parsed);
        string? node = parsed.GetValue(NodeName);
        string? wrong =
            node is "" || (node is null && !parsed.GetValue(IsController)) ? "give --controller, --node NODE, or both"
            : node is null && parsed.GetValue(MapSocket) is not null ? "--map-socket goes with --node" : null;
        if (wrong is not null) { throw new OperatorException(ExitCode.Usage, $"csi: {wrong}"); }
        if (OpenSslLibrary.WhyMissing is { } missing)
        {
            throw new OperatorException(ExitCode.Failed, $"csi needs OpenSSL: {missing}");
        }
        CoreDumps.Forbid(); // calls carry the keys of images
        TimeSpan timeout = CommonOptions.TimeoutOf(parsed);
        DeviceMapClient service = new(DeviceMapClient.SocketOf(parsed.GetValue(MapSocket)), timeout);
        return ClusterSession.Run(parsed, session =>
        {
            Log log = new("csi", session.Reactor.Clock, new StderrLogOutput(), session.Config.Log.Level);
            (ClusterLink cluster, CallTable calls) = (new(session, timeout), new(log));
            CsiRoutes.AddIdentity(calls);
            if (parsed.GetValue(IsController)) { CsiRoutes.AddController(calls, cluster, log); }
            if (node is not null) { CsiRoutes.AddNode(calls, cluster, new NodeDevices(service, node, log), log); }
            return BlockingWork.RunAsync(session.Reactor, () => CsiServer.Run(path, calls, log));
        });
    }
}
