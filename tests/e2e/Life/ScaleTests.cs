using System;
using System.IO;
using System.Text.Json;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Goal: bands and <c>bench scale</c> work on real processes.</summary>
[Collection(E2eCollection.Name)]
public sealed class ScaleTests
{
    [Fact]
    public void Banded_and_wide_images_keep_their_data_through_a_split()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "512M", "--pgs", "1");
        (string file, byte[] data) = ($"{cluster.Root}/data.raw", new byte[8 << 20]);
        new Random(1).NextBytes(data);
        File.WriteAllBytes(file, data);
        Run("pool", "create", "many", "--pgs", "64", "--object-size", "64K", "--failure-domain", "osd",
            "--bands", "off");
        Run("image", "import", file, "many/older");
        Run("pool", "set", "many", "--bands", "on");
        Run("image", "import", file, "many/banded", "--spread", "64");
        Run("snap", "create", "many/banded@s");
        Run("image", "clone", "many/banded@s", "many/clone", "--spread", "all");
        Run("image", "cp", "many/banded@s", "many/copy");
        Run("image", "export-diff", "many/banded@s", $"{cluster.Root}/s.diff");
        Run("image", "import-diff", $"{cluster.Root}/s.diff", "many/diff", "--spread", "256");
        Run("pool", "set", "many", "--pgs", "128");
        Shell.Until("the splits", () => Array.Exists([.. Json("pool", "ls").EnumerateArray()],
            pool => pool.GetProperty("pgs").GetInt32() == 128));
        Run("image", "fence", "many/banded");
        foreach ((string name, string spread) in
            new[] { ("older", "null"), ("banded", "64"), ("clone", "null"), ("copy", "128"), ("diff", "256") })
        {
            Assert.Equal(spread, Json("image", "info", $"many/{name}").GetProperty("spread").GetRawText());
            Run("image", "export", $"many/{name}", $"{cluster.Root}/{name}.raw");
            Assert.True(data.AsSpan().SequenceEqual(File.ReadAllBytes($"{cluster.Root}/{name}.raw")), name);
        }
        Assert.Contains("pool many get bands", cluster.Cli("events").Ok().Output, StringComparison.Ordinal);
        JsonElement parent = Json("image", "info", "many/clone").GetProperty("parent");
        Assert.Equal("banded", parent.GetProperty("image").GetString());

        void Run(params string[] command) => _ = cluster.Cli(command).Ok();
        JsonElement Json(params string[] command) => JsonElement.Parse(cluster.Cli([.. command, "--json"]).Ok().Output);
    }

    [Fact]
    public void A_client_of_a_large_cluster_gets_few_changes()
    {
        JsonElement figures = JsonElement.Parse(Shell.Fastblock("bench", "scale", "--osds", "50", "--clients", "100",
            "--images", "20000", "--pgs", "1024", "--time", "1", "--json").Ok().Output);

        Assert.Equal(0, figures.GetProperty("watches_ended").GetDouble());

        // The records of all 10,000 opens have 2 MiB.
        Assert.InRange(figures.GetProperty("client_map_kib").GetDouble(), 10, 500);
    }
}
