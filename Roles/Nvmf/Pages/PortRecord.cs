using Fastblock.Net.Transport;

namespace Fastblock.Roles.Nvmf.Pages;

/// <summary>An address at which a gateway serves subsystems.</summary>
/// <param name="Number">Number of the port, the same at every gateway.</param>
internal sealed record PortRecord(ushort Number, NetAddress Address, bool IsRdma = false)
{
    /// <summary>The address as an operator writes it.</summary>
    public string Text => IsRdma ? $"{NetAddress.RdmaScheme}{Address}" : Address.ToString();
}
