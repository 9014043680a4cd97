using Fastblock.Net.Proto;
using Fastblock.Tests.Sim.Cluster;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>'mon recover' after a power cut that may have kept the last epochs from the OSDs that run.</summary>
internal static class MonRecovery
{
    /// <summary>Accepts the loss of those epochs, and no other.</summary>
    public static ControlReply AcceptingGap(AdminNode admin) =>
        admin.Command("mon recover", new() { MonRecover = new() { WithoutLastChanges = true } });
}
