using System;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>The ways of docs/operate/mirrors.md, between two clusters that share a folder.</summary>
[Collection(E2eCollection.Name)]
public sealed class MirrorTests
{
    private const string Write = "for x in x y; do fastblock bench rw vol/$x --rw randwrite --time 0.1; done";

    [Fact]
    public void A_group_switches_as_planned_then_back_by_force_and_the_other_site_rejoins()
    {
        using BackupRig a = new(), b = new();
        a.Run($"""
            fastblock image create vol/x --size 2M; fastblock image create vol/y --size 1M --sector-size 4096
            fastblock group create vol/db vol/x vol/y; {Write}
            fastblock repo add safe $PWD/safe --out safe.repo
            fastblock backup plan add vol/db --group --to safe --every 10s --keep last=9
            fastblock backup now vol/db --group --to safe
            """);
        b.Run($"""
            fastblock repo add safe --from {a.PathOf("safe.repo")}
            fastblock mirror add vol/db --from safe --site lyon
            """);
        UntilFollows(b);
        b.Run("fastblock mirror test vol/db; fastblock image ls vol | grep 'y .*standby'");
        Assert.Equal(SumOf(a, "vol/$x"), SumOf(b, "vol/try-$x"));
        b.Run("fastblock image info vol/try-y | grep 'sectors: *4096'");
        Assert.Contains("standby of a mirror", b.Try("fastblock image export vol/x x").Error, StringComparison.Ordinal);

        a.Run($"fastblock image resize vol/y --size 3M; {Write}");
        string handedOver = SumOf(a, "vol/$x");
        a.Run("fastblock mirror demote vol/db --site paris | grep lyon");
        b.Run("fastblock mirror promote vol/db | grep 'no write was lost'");
        Assert.Equal(handedOver, SumOf(b, "vol/$x"));
        UntilFollows(a);

        a.Run("mv safe away; fastblock mirror promote vol/db --force; mv away safe");
        Assert.Equal(handedOver, SumOf(a, "vol/$x"));
        a.Run($"{Write}; fastblock backup now vol/db --group --to safe");
        b.Run($"{Write}; fastblock backup now vol/db --group --to safe");
        Assert.Contains("MIRROR_SPLIT", b.Try("fastblock health").Output, StringComparison.Ordinal);

        string diverged = SumOf(b, "vol/$x");
        string kept = b.Try("fastblock mirror rejoin vol/db --json").Json().GetProperty("snapshot").GetString()!;
        a.Try("fastblock mirror rejoin vol/db").Refused(5, "from another primary");
        long rejoined = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        a.Run("fastblock backup now vol/db --group");
        Shell.Until("the rejoined site to follow", () => b.Try("fastblock mirror ls --json").Json()[0]
            .GetProperty("recovery_point_ms").GetInt64() >= rejoined);
        Assert.True(b.Try("fastblock mirror rm vol/db --json").Json().GetProperty("marker_removed").GetBoolean());
        Assert.Equal((SumOf(a, "vol/$x"), diverged), (SumOf(b, "vol/$x"), SumOf(b, $"vol/$x@{kept}")));
        Assert.Matches("primary .* - +no standby is known\n",
            a.Run("fastblock backup now vol/db --group; fastblock mirror ls"));
    }

    [Fact]
    public void A_demoted_site_keeps_the_writes_that_a_forced_promotion_has_missed()
    {
        using BackupRig a = new(), b = new();
        a.Run("""
            fastblock image create vol/x --size 1M; fastblock repo add safe $PWD/safe --out safe.repo
            fastblock backup plan add vol/x --every 10s; fastblock backup now vol/x
            """);
        b.Run($"fastblock repo add safe --from {a.PathOf("safe.repo")}; fastblock mirror add vol/x --from safe");
        UntilFollows(b);
        b.Run("fastblock mirror promote vol/x --force; fastblock backup now vol/x");
        a.Run("fastblock bench rw vol/x --rw randwrite --time 0.1; fastblock image export vol/x last.raw");
        a.Run("fastblock mirror demote vol/x");
        Shell.Until("the report", () => a.Try("fastblock mirror ls | grep 'without the last backup'").Code == 0);
        string kept = a.Try("fastblock mirror rejoin vol/x --json").Json().GetProperty("snapshot").GetString()!;
        long rejoined = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        Shell.Until("the rejoined site to follow", () => a.Try("fastblock mirror ls --json").Json()[0]
            .GetProperty("recovery_point_ms").GetInt64() >= rejoined);
        a.Run($"fastblock image export vol/x@{kept} - | cmp - last.raw");
    }

    [Fact]
    public void A_mirror_takes_a_new_rate_and_frees_an_image_that_has_left_the_group()
    {
        using BackupRig a = new(), b = new();
        a.Run($"""
            fastblock image create vol/x --size 2M; fastblock image create vol/y --size 1M
            fastblock group create vol/db vol/x vol/y; {Write}
            fastblock repo add safe $PWD/safe --out safe.repo
            fastblock backup plan add vol/db --group --every 10s; fastblock backup now vol/db --group
            """);
        const string Add = "fastblock mirror add vol/db --from safe";
        b.Run($"fastblock repo add safe --from {a.PathOf("safe.repo")}; {Add} --rate 1M");
        Assert.EndsWith("downloads 9 MiB/s\n", b.Run($"{Add} --rate 9M"), StringComparison.Ordinal);
        Assert.Equal(0, b.Try($"{Add} --rate 0 --json").Json().GetProperty("bytes_per_second").GetInt64());
        b.Try($"{Add} --rate 2M --site other").Refused(4, "already");
        UntilFollows(b);
        b.Try("fastblock mirror rm vol/y").Refused(3, "goes with its group");

        a.Run("fastblock group remove vol/db vol/y; fastblock backup now vol/db --group");
        Shell.Until("the image to leave", () => b.Try("fastblock image rm vol/y").Error
            .Contains("'fastblock mirror rm vol/y' frees it", StringComparison.Ordinal));
        b.Try("fastblock mirror promote vol/y").Refused(3, "has left the group");
        b.Run("fastblock mirror rm vol/y");
        b.Run("fastblock snap rollback vol/y@$(fastblock snap ls vol/y | grep -o 'backup-[0-9.-]*' | tail -1)");
        Assert.Equal(a.Run("fastblock image export vol/y - | sha256sum"),
            b.Run("fastblock image export vol/y - | sha256sum"));
        UntilFollows(b);
    }

    [Fact]
    public void The_primary_shows_the_point_of_its_standby_and_forgets_a_lost_one()
    {
        using BackupRig a = new();
        a.Run("""
            fastblock image create vol/x --size 1M; fastblock repo add safe $PWD/safe --out safe.repo
            fastblock backup plan add vol/x --every 10s; fastblock backup now vol/x
            """);
        using (BackupRig b = new())
        {
            b.Run($"fastblock repo add safe --from {a.PathOf("safe.repo")}");
            b.Run("fastblock mirror add vol/x --from safe --site lyon");
            Shell.Until("the report", () => a.Try("fastblock mirror ls | grep 'ok, followed by lyon'").Code == 0);
        }
        long lost = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        a.Run("fastblock backup now vol/x");
        long point = a.Try("fastblock mirror ls --json").Json()[0].GetProperty("recovery_point_ms").GetInt64();
        Assert.InRange(point, 1, lost);
        a.Try("fastblock mirror rm vol/x --standby paris").Refused(3, "has no standby");
        a.Run("fastblock mirror rm vol/x --standby lyon; fastblock backup now vol/x");
        Assert.Equal(0, a.Try("fastblock mirror ls --json").Json().GetArrayLength());
    }

    [Fact]
    public void A_pool_switches_and_back_and_new_volumes_follow_at_both_sites()
    {
        const string Pool = "fastblock pool create app --replicas 1 --pgs 2 --failure-domain osd";
        const string Change = "for x in x y; do fastblock bench rw app/$x --rw randwrite --time 0.1; done";
        using BackupRig a = new(), b = new();
        a.Run($"""
            {Pool}
            fastblock image create app/x --size 1M; fastblock repo add safe $PWD/safe --out safe.repo
            fastblock backup plan add app --every 10s --keep last=9; fastblock backup now app/x
            """);
        b.Run($"{Pool}; fastblock repo add safe --from {a.PathOf("safe.repo")}");
        Shell.Until("the description", () => b.Try("fastblock mirror add app --from safe --site lyon").Code == 0);
        b.Try("fastblock repo rm safe").Refused(5, "the mirror of pool app");
        a.Run($"fastblock image create app/y --size 1M; {Change}");
        a.Try("fastblock mirror demote app").Refused(5, "app/y");
        UntilFollowed(a, volumes: 2);
        string sums = SumOf(a, "app/$x");
        a.Run("fastblock mirror demote app --site paris");
        Assert.Equal(2, b.Try("fastblock mirror promote app --json").Json().GetProperty("volumes").GetArrayLength());
        Assert.Equal(sums, SumOf(b, "app/$x"));
        Assert.Matches("^KIND.*\npool +app .* last=9 .*\n$", b.Run("fastblock backup plan ls"));

        b.Run($"fastblock image create app/z --size 1M; {Change}");
        UntilFollowed(b, volumes: 3);
        sums = SumOf(b, "app/$x");
        b.Run("fastblock mirror demote app");
        a.Run("fastblock mirror promote app; fastblock image export app/z z.raw");
        Assert.Equal(sums, SumOf(a, "app/$x"));
        b.Run("fastblock mirror test app; fastblock image info app/try-z; fastblock mirror rm app");
        Assert.Equal(0, b.Try("fastblock mirror ls --json").Json().GetArrayLength());
    }

    [Fact]
    public void A_site_is_not_demoted_while_a_pool_is_left_out_or_a_standby_fails()
    {
        const string Pool = "fastblock pool create app --replicas 1 --pgs 2 --failure-domain osd";
        const string Add = "fastblock mirror add --all --from safe --site lyon";
        using BackupRig a = new(), b = new();
        a.Run($"""
            {Pool}; fastblock image create app/x --size 1M; fastblock repo add safe $PWD/safe --out safe.repo
            fastblock backup plan add app --every 10s; fastblock backup now app/x
            """);
        b.Run($"fastblock repo add safe --from {a.PathOf("safe.repo")}");
        Shell.Until("the description", () => b.Try(Add).Code == 0);
        a.Run($"""
            {Pool.Replace("app", "new")}; fastblock image create new/y --size 8M
            fastblock backup plan add new --every 10s; fastblock backup now new/y
            """);
        Shell.Until("the warning", () => b.Try("fastblock health").Output.Contains("pool new of the other site"));
        a.Try("fastblock mirror demote --all").Refused(5, "new/y");

        b.Run($"{Pool.Replace("app", "new")}; fastblock pool set new --max-provisioned 1M");
        b.Run($"fastblock image create new/own --size 1M; {Add}");
        Shell.Until("the failure", () => a.Try("fastblock health").Output.Contains("has no complete copy, and fails"));
        a.Try("fastblock mirror demote --all").Refused(5, "have failing standbys: new/y");
        a.Try("fastblock mirror demote new/y").Refused(5, "its standby at site 'lyon' fails");
    }

    private static void UntilFollowed(BackupRig primary, int volumes) => Shell.Until("all standbys to report",
        () => primary.Try("fastblock mirror ls | grep -c 'primary .* followed by'").Output == $"{volumes}\n");

    private static void UntilFollows(BackupRig site) =>
        Shell.Until("the standby to follow", () => site.Try("fastblock mirror ls | grep 'standby .* ok$'").Code == 0);

    private static string SumOf(BackupRig site, string member) =>
        site.Run($"for x in x y; do fastblock image export {member} - | sha256sum; done");
}
