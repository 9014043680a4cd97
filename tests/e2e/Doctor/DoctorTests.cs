using System;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Doctor;

/// <summary>The doctor's measurements, on a real network with real faults.</summary>
[Collection(E2eCollection.Name)]
public sealed class DoctorTests
{
    [Needs("ip", "nft", "nsenter")]
    public void A_firewall_a_smaller_MTU_and_lost_packets_are_each_found()
    {
        using NetCluster lab = NetCluster.Start(mons: 1);
        string record = Path.Combine(lab.Cluster.Root, "record");
        lab.Net.Drop(NetCluster.Operator, ["osd.0"]);
        On("osd.1", "ip", "link", "set", "eth0", "mtu", "1300");
        On("osd.2", "nft", $"add rule inet lab in ip saddr {lab.Net.AddressOf(NetCluster.Operator)} "
            + "meta length > 1200 drop");

        CommandResult live = lab.Cluster.Cli("doctor", "--json", "--record", record);
        JsonElement[] findings = [.. live.Json().GetProperty("findings").EnumerateArray()];
        Assert.True(Found("REACH") is [string held]
            && held.StartsWith($"osd.0 at {lab.Net.AddressOf("osd.0")}:", StringComparison.Ordinal), live.Output);
        Assert.Equal(
        [
            $"packets to {lab.Net.AddressOf("osd.1")} carry 1248 bytes, not 1448 (eth0 has MTU 1500)",
            $"{lab.Net.AddressOf("osd.2")} answers small requests, but 64 KiB get lost (eth0 has MTU 1500)",
        ], Found("PATH_MTU"));
        Assert.Matches(@"mon\.0 .* large=1 round_trip_us=[1-9]", File.ReadAllText($"{record}/measured/cluster"));

        CommandResult recorded = Shell.Fastblock("doctor", "--json", "--strict", "--root", record);
        JsonObject report = JsonNode.Parse(recorded.Output)!.AsObject();
        Assert.True(report.Remove("error"));
        Assert.Equal((1, $"{JsonNode.Parse(live.Output)}"), (recorded.Code, $"{report}"));
        lab.Cluster.Cli("doctor", "--record", record).Refused(4, "name a new or an empty folder");

        void On(string node, params string[] command) =>
            Shell.Run(lab.Net.Enter(node)[0], [.. lab.Net.Enter(node)[1..], .. command]).Ok();

        string[] Found(string code) => [.. findings.Where(one => one.GetProperty("code").GetString() == code)
            .Select(one => one.GetProperty("found").GetString()!)];
    }
}
