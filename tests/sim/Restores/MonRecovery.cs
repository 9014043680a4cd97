using System;
using Fastblock.Net.Proto;
using Fastblock.Tests.Sim.Cluster;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>'mon recover' after a power cut that may have kept the last epochs from the OSDs that run.</summary>
internal static class MonRecovery
{
    public const string Gap = "may lack the last changes";

    /// <summary>Gives --force if the command asks for it because of those epochs, and for no other reason.</summary>
    public static ControlReply AcceptingGap(AdminNode admin)
    {
        ControlReply reply = admin.Command("mon recover", new() { MonRecover = new() }, ControlStatus.StatusWrongState);
        if (reply.Status is ControlStatus.StatusOk) { return reply; }
        bool isGap = reply.Text.Contains(Gap, StringComparison.Ordinal);
        return admin.Command("mon recover", new() { MonRecover = new() { Force = isGap } });
    }
}
