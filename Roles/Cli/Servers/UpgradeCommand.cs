using System.CommandLine;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Servers;

/// <summary><c>fastblock upgrade</c>: steps of an upgrade that end the way back to an older version.</summary>
internal static class UpgradeCommand
{
    public static Command Create()
    {
        ManualCommand upgrade = new("upgrade", "Switch on what older versions cannot read.");
        upgrade.Subcommands.Add(new ManualCommand("checksums",
            "Give new blocks checksums that also tell a block from its older contents. All monitors and OSDs must run "
                + "0.4.0 or later, and older ones are refused from then on. Stored blocks stay as they are.",
            "fastblock upgrade checksums").Does(parsed => ClusterSession.Run(parsed, SwitchAsync)));
        return upgrade;
    }

    private static async ReactorTask<ExitCode> SwitchAsync(ClusterSession session)
    {
        bool changes = !(await session.LayoutAsync()).Cluster!.Has(ClusterFlag.Sums);
        ControlRequest request = new() { UpgradeChecksums = new UpgradeChecksumsRequest() };
        _ = await session.AskAsync(request, "upgrade checksums");
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteBoolean("changed", changes);
            json.WriteEndObject();
        }, output => output.WriteLine(changes
            ? "new blocks get the checksums of 0.4.0; older monitors and OSDs are refused from now on"
            : "the cluster has the checksums of 0.4.0 already"));
        return ExitCode.Ok;
    }
}
