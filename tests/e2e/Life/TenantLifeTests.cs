using System;
using Fastblock.Tests.E2e.Backups;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Goal: the steps of tenants.md and move.md work on real processes.</summary>
[Collection(E2eCollection.Name)]
public sealed class TenantLifeTests
{
    [Fact]
    public void A_tenant_gets_a_volume_meets_its_part_and_is_removed()
    {
        using BackupRig rig = new();
        rig.Run("""
            head -c 1M /dev/urandom > vm.raw
            fastblock image import vm.raw vol/vm
            fastblock snap create vol/vm@move
            fastblock pool create alice --replicas 1 --pgs 2
            fastblock pool set alice --tenant 0.5% --max-used 100M --grace 7d
            fastblock auth add alice --manage alice --read vol
            fastblock image cp vol/vm@move alice/copy --key alice.key 2>&1 | grep 'stay with vol/vm'
            fastblock image clone vol/vm@move alice/vm --key alice.key
            fastblock image flatten alice/vm --key alice.key 2>&1 | grep 'stay with its parent'
            fastblock snap create alice/vm@s --key alice.key
            fastblock image export alice/vm@s - --key alice.key | cmp - vm.raw
            fastblock subsystem create alice.db --allow any --key alice.key
            fastblock subsystem add alice.db alice/vm --key alice.key
            for n in $(seq 9); do fastblock subsystem create alice.s$n --key alice.key; done
            fastblock pool parts alice --key alice.key | grep -E '^subsystems +10 +10$'
            """);
        rig.Try("fastblock pool set vol --tenant 90% --max-used 1M").Refused(5, "leaves 89.5%");
        Assert.DoesNotContain(" 1 MiB", rig.Try("fastblock pool ls").Output, StringComparison.Ordinal);
        rig.Try("fastblock subsystem create db --key alice.key").Refused(8, "begin with 'alice.'");
        rig.Try("fastblock subsystem create alice.b --key alice.key").Refused(5, "fastblock pool parts alice");
        rig.Try("fastblock pg scrub 1.0 --key alice.key").Refused(8, "a tenant's key");
        foreach (string command in (string[])["df", "trash rm alice/typo", "image info bob/db"])
        {
            Assert.DoesNotContain("auth rights", rig.Try($"fastblock {command} --key alice.key 2>&1").Output,
                StringComparison.Ordinal);
        }
        rig.Try("fastblock image info bob/db --key alice.key").Refused(3, "a tenant's key works only");
        rig.Try("fastblock pool rm alice --all --yes --key alice.key").Refused(8, "no administrator");
        Assert.Equal(2, rig.Try("fastblock pool rm alice --all < /dev/null").Code);
        rig.Run("fastblock image info alice/vm; fastblock pool rm alice --all --yes");
        Assert.DoesNotContain("alice", rig.Try("fastblock pool ls; fastblock auth ls; fastblock subsystem ls").Output,
            StringComparison.Ordinal);
    }
}
