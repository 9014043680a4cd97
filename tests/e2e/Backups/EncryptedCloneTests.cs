using System.Diagnostics;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: an encrypted clone is backed up, restored and mirrored without any of its keys.</summary>
[Collection(E2eCollection.Name)]
public sealed class EncryptedCloneTests
{
    /// <summary>Three generations, of which the first is not encrypted. Each has its own blocks and size.</summary>
    private const string Setup = """
        echo 'a long passphrase' > pass.key
        head -c 6291968 /dev/urandom | fastblock image import - vol/base; fastblock snap create vol/base@1
        fastblock image clone vol/base@1 vol/middle --size 7M --encrypt --image-key pass.key
        fastblock bench rw vol/middle --qd 4 --fill --range 2100K --time 0.1 --image-key pass.key
        fastblock snap create vol/middle@1; fastblock image clone vol/middle@1 vol/x --size 8M --image-key pass.key
        fastblock repo add nas $PWD/nas --out nas.repo
        """;

    [Needs("zstd", "/usr/lib/python3/dist-packages/cryptography/__init__.py")]
    public void It_comes_back_after_a_kill_and_its_flatten_drops_the_keys_of_its_ancestors()
    {
        using BackupRig a = new();
        a.Run($"{Setup}\n{Write(300)}; fastblock backup now vol/x; {Write(100)}; fastblock backup now vol/x");
        string sum = SumOf(a, "vol/x");
        Assert.Equal(sum, SumOf(a, "vol/x@latest --repo nas.repo"));
        Assert.Equal(sum, a.Run($"""
            name=$(fastblock backup now vol/x | grep -om1 'vol/x@[0-9]*-[0-9.]*')
            '{RepositoryFiles.PathOf("tests", "e2e", "Backups", "read_backup.py")}' nas.repo $name x.raw pass.key
            sha256sum < x.raw
            """));
        using (Process slow = a.Start("exec fastblock backup restore vol/x vol/back --rate 1M"))
        {
            Shell.Until("the first stage", () => a.Try("fastblock image info vol/back").Code == 0);
            slow.Kill();
        }
        a.Run("fastblock backup restore vol/x vol/back");
        Assert.Equal(sum, SumOf(a, "vol/back"));

        a.Run("fastblock image flatten vol/x --image-key pass.key; fastblock backup now vol/x");
        Assert.DoesNotContain("encrypted clone", a.Try("fastblock backup restore vol/x vol/flat").Ok().Error);
        Assert.Equal(sum, SumOf(a, "vol/flat"));
    }

    [Fact]
    public void It_switches_sites_without_an_upload_and_refuses_to_rejoin_another_history()
    {
        using BackupRig a = new(), b = new();
        a.Run($"{Setup}\n{Write(300)}; fastblock backup plan add vol/x --every 10s; fastblock backup now vol/x");
        b.Run($"""
            cp {a.PathOf("pass.key")} .
            fastblock repo add nas --from {a.PathOf("nas.repo")}; fastblock mirror add vol/x --from nas
            """);
        Shell.Until("the standby", () => a.Try("fastblock mirror ls | grep 'followed by'").Code == 0);
        a.Run(Write(400));
        string sum = SumOf(a, "vol/x");
        a.Run("fastblock mirror demote vol/x");
        b.Run("fastblock mirror promote vol/x; fastblock backup now vol/x");
        Assert.Equal(sum, SumOf(b, "vol/x"));
        Assert.Equal("", a.Run("find nas -name 'pack-*' -links 1 -size +1024k"));
        b.Run("fastblock backup verify");

        Shell.Until("the way back", () => b.Try("fastblock mirror ls | grep 'followed by'").Code == 0);
        a.Run($"fastblock mirror promote vol/x --force; {Write(900)}; fastblock backup now vol/x");
        b.Run("fastblock backup now vol/x");
        a.Run("fastblock mirror rejoin vol/x");
        Shell.Until("the refusal", () => a.Try("fastblock mirror ls | grep 'no longer inherits'").Code == 0);
    }

    private static string Write(int kib) =>
        $"fastblock bench rw vol/x --qd 4 --fill --range {kib}K --time 0.1 --image-key pass.key";

    private static string SumOf(BackupRig site, string source) =>
        site.Run($"fastblock image export {source} - --plain --image-key pass.key | sha256sum");
}
