using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Writes the command by which a Linux host connects to a subsystem.</summary>
internal static class NvmeConnect
{
    /// <param name="gateway">Null = none is known, and the line has a placeholder.</param>
    public static string Line(NetAddress? gateway, bool isRdma, string subsystem)
    {
        string place = gateway is null ? "-a GATEWAY -s 4420" : $"-a {gateway.Address} -s {gateway.Port}";
        return $"nvme connect -t {(isRdma ? "rdma" : "tcp")} {place} -n {ShellText.Quote(subsystem)}";
    }
}
