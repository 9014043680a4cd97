using Fastblock.Tests.E2e.Backups;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: a script that sets a cluster up can be repeated, and learns if something is not as it says.</summary>
[Collection(E2eCollection.Name)]
public sealed class IfMissingTests(BackupRig rig) : IClassFixture<BackupRig>
{
    private const string Host = "nqn.2014-08.com.example:a";

    [Theory]
    [InlineData("pool create p --replicas 1 --pgs 2", "pool create p --pgs 2", "1 replicas")]
    [InlineData("pool create q --replicas 1 --pgs 2", "pool create q --replicas 1 --failure-domain osd", "domain")]
    [InlineData("group create vol/g vol/demo", "group create vol/g", "other images")]
    [InlineData($"subsystem create s --allow {Host}", "subsystem create s --allow any", "other hosts")]
    [InlineData($"subsystem create t --allow {Host} --no-secret", $"subsystem create t --allow {Host}", "other hosts")]
    [InlineData($"subsystem create u --allow any --allow {Host}", "subsystem create u", "other hosts")]
    [InlineData("auth add d --read vol --for 30d", "auth add d --read vol --for 1h", "another lifetime")]
    [InlineData("auth add a --read vol --write vol/demo", "auth add a --read vol", "other rights")]
    [InlineData("auth add b --may see-status", "auth add b --may see-status --out other.key", "not in other.key")]
    public void The_same_command_succeeds_and_another_is_refused(string command, string other, string difference)
    {
        string first = rig.Run($"fastblock {command} --if-missing --json");
        Assert.Contains("\"existed\": false", first);
        string second = rig.Run($"fastblock {command} --if-missing --json");
        Assert.Equal(first.Replace("\"existed\": false", "\"existed\": true"), second);
        rig.Try($"fastblock {other} --if-missing").Refused(4, difference);
        Assert.Equal(4, rig.Try($"fastblock {command}").Code);
    }

    [Fact]
    public void A_removed_client_does_not_come_back()
    {
        rig.Run("fastblock auth add c --read vol; fastblock auth rm c");
        rig.Try("fastblock auth add c --read vol --if-missing").Refused(4, "--use");
    }
}
