using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>What a gateway is and can do.</summary>
internal sealed record GatewayOptions
{
    /// <summary>Number in the cluster, 1 to 62; 0 = a target without a record, for hosts that reach no other.</summary>
    public int Number { get; init; }

    /// <summary>Version of this program, which hosts show as the firmware's.</summary>
    public string Version { get; init; } = "";

    /// <summary>Networks whose hosts need no secret.</summary>
    public TrustedNetworks Trusted { get; init; } = TrustedNetworks.None;

    /// <summary>The secret that every host needs, whatever its name; null = the records decide.</summary>
    public HostSecrets? SecretOfAll { get; init; }
}
