using System;
using System.IO;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Vstart;

/// <summary>Report of vstart on a cluster that is ready: how to connect to it, and where its parts are.</summary>
internal sealed class VstartReport(VstartDirectory directory, VstartSettings settings, string image)
{
    /// <summary>Result of the benchmark, as JSON; null = no benchmark was run.</summary>
    public string? BenchJson { get; init; }

    /// <summary>Command by which an NVMe host connects; null = there is no gateway.</summary>
    public string? NvmfCommand { get; init; }

    /// <summary>Prints one JSON document with everything, including the cluster's status.</summary>
    public void PrintJson(string statusJson) => CommandOutput.Print(asJson: true, json =>
    {
        json.WriteStartObject();
        json.WriteString("dir", directory.Root);
        json.WriteString("config", directory.Config);
        json.WriteString("key", HasKey ? directory.Key : null);
        json.WriteStartArray("mons");
        foreach (string mon in settings.MonAddresses) { json.WriteStringValue(mon); }
        json.WriteEndArray();
        json.WriteStartObject("nbd");
        json.WriteString("export", image);
        json.WriteString("address", NbdAddress);
        json.WriteString("socket", directory.NbdSocket);
        json.WriteString("uri", NbdUri);
        json.WriteString("socket_uri", SocketUri);
        json.WriteEndObject();
        if (NvmfCommand is not null) { json.WriteString("nvme_connect", NvmfCommand); }
        json.WriteString("status_page", PageUrl);
        json.WriteStartObject("metrics");
        foreach ((string server, int port) in settings.MetricsPorts) { json.WriteString(server, MetricsUrl(port)); }
        json.WriteEndObject();
        json.WritePropertyName("bench");
        json.WriteRawValue(BenchJson ?? "null");
        json.WritePropertyName("status");
        json.WriteRawValue(statusJson);
        json.WriteEndObject();
    }, _ => { });

    /// <summary>The word that runs fastblock in the user's shell.</summary>
    public static string Command => IsInPath() ? "fastblock" : ShellText.Quote(PathFromHere());

    /// <summary>Prints the report for people. The cluster's status has been printed before.</summary>
    public void PrintText()
    {
        TextWriter output = Console.Out;
        output.WriteLine($"""

            NBD export {image}:
              nbdinfo {NbdUri}
              nbdinfo {ShellText.Quote(SocketUri)}
              qemu-img info {NbdUri}
              sudo nbd-client -N {image} {NbdAddress.Replace(":", " ", StringComparison.Ordinal)} /dev/nbd0
            {NvmfLine}command line:
              {Command} --config {ShellText.Quote(directory.Config)} status
            {KeyLine}status page:
              {PageUrl}
            metrics for Prometheus:
            """);
        foreach ((string server, int port) in settings.MetricsPorts)
        {
            output.WriteLine($"  {server,-6}  {MetricsUrl(port)}");
        }
        output.WriteLine($"logs and pid files: {directory.Root}/logs, {directory.Root}/pids");
        output.WriteLine();
        output.Flush();
    }

    private static bool IsInPath() => Array.Exists((Environment.GetEnvironmentVariable("PATH") ?? "").Split(':'),
        folder => File.Exists(Path.Combine(folder, "fastblock")));

    private static string PathFromHere()
    {
        string path = Path.GetRelativePath(Environment.CurrentDirectory, OwnExecutable.Path);
        return path.StartsWith("../", StringComparison.Ordinal) ? OwnExecutable.Path
            : path.Contains('/', StringComparison.Ordinal) ? path : $"./{path}";
    }

    private bool HasKey => VstartKeys.AreUsed(settings, directory);

    private string KeyLine => HasKey
        ? $"key of the administrator, which the commands of this user find by themselves:\n  {directory.Key}\n" : "";

    private string NvmfLine => NvmfCommand is null ? ""
        : $"image vol/nvme over NVMe/TCP ('modprobe nvme-tcp' first):\n  sudo {NvmfCommand}\n";

    private string PageUrl => $"http://127.0.0.1:{settings.MetricsPorts["mon.0"]}/";
    private string NbdAddress => $"127.0.0.1:{settings.NbdPort}";
    private string NbdUri => $"nbd://{NbdAddress}/{image}";
    private string SocketUri => $"nbd+unix:///{image}?socket={EscapePath(directory.NbdSocket)}";

    /// <summary>Escapes a path as a part of a URI. Slashes may stay.</summary>
    private static string EscapePath(string path) =>
        Uri.EscapeDataString(path).Replace("%2F", "/", StringComparison.Ordinal);

    private static string MetricsUrl(int port) => $"http://127.0.0.1:{port}/metrics";
}
