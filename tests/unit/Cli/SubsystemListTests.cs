using System;
using System.IO;
using System.Text;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>The list of subsystems: names that hosts see, and who serves each volume.</summary>
public sealed class SubsystemListTests
{
    private static readonly Guid Gateway = new("dddddddd-0000-0000-0000-000000000001");
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    private string Text(ulong view = 0)
    {
        StringWriter output = new();
        SubsystemListCommand.WriteText(output, _mon.Map, _mon.Map.Fabrics.Subsystems, view);
        return output.ToString();
    }

    private void Offer(string image)
    {
        _ = _mon.CreateImage(image);
        _ = _mon.Do(new ControlRequest
        {
            NamespaceAdd = new NamespaceAddRequest { Subsystem = "db", Pool = "vol", Image = image },
        });
    }

    [Fact]
    public void An_empty_list_says_what_to_do()
    {
        Assert.Contains("'fastblock subsystem create NAME'", Text(), StringComparison.Ordinal);
        Assert.Contains("'fastblock nvmf'", Text(), StringComparison.Ordinal);
    }

    [Fact]
    public void What_a_key_may_not_see_is_not_called_missing()
    {
        const ulong Limited = 1UL << 32;
        Assert.Contains("no subsystems that this key may see", Text(Limited), StringComparison.Ordinal);
        _ = _mon.Do(new ControlRequest { SubsystemCreate = new SubsystemCreateRequest { Subsystem = "db" } });
        Offer("a");
        _mon.Map.Remove(MapKeys.Image(new ImageId(1)), new Epoch(1000));
        Assert.Contains("(hidden)", Text(Limited), StringComparison.Ordinal);
        Assert.Contains("no gateway that this key may see", Text(Limited), StringComparison.Ordinal);
        Assert.Contains("(removed)", Text(Limited | MapKeys.ViewOfAllImages), StringComparison.Ordinal);
    }

    [Fact]
    public void Volumes_are_listed_with_their_device_and_their_gateway()
    {
        _ = _mon.Do(new ControlRequest
        {
            SubsystemCreate = new SubsystemCreateRequest { Subsystem = "db", Serial = "S1" },
        });
        foreach (string image in (string[])["a", "b", "c", "d"]) { Offer(image); }
        _ = _mon.Do(new ControlRequest
        {
            GatewayAnnounce = new GatewayAnnounceRequest
            {
                Name = "gw1",
                Instance = UuidBytes.ToBytes(Gateway),
                Addresses = { "10.0.0.1:4420", "10.1.0.1:4420" },
                Host = "h1",
            },
        });
        _ = _mon.Acquire(1, Gateway);
        _ = _mon.Acquire(2, new Guid("eeeeeeee-0000-0000-0000-000000000001"));
        _mon.Map.Remove(MapKeys.Image(new ImageId(3)), new Epoch(1000)); // as an older monitor allows it

        string[] lines = Array.ConvertAll(Text().ReplaceLineEndings("\n").Split('\n'),
            line => string.Join(' ', line.Split(' ', StringSplitOptions.RemoveEmptyEntries)));
        Assert.Equal("subsystem db:", lines[0]);
        Assert.Contains("access: no host may connect ('fastblock subsystem allow')", lines);
        Assert.Contains("NSID IMAGE SIZE SERVED BY DEVICE ON LINUX", lines);
        const string Device = "/dev/disk/by-id/nvme-uuid.11111111-2222-8333-8444-00000000000";
        Assert.Contains($"1 vol/a 1 GiB gw1 {Device}1", lines);
        Assert.Contains($"2 vol/b 1 GiB client eeee {Device}2", lines);
        Assert.Contains($"3 (removed) - - {Device}3", lines);
        Assert.Contains("gw1 running h1 10.0.0.1:4420, 10.1.0.1:4420", lines);

        using MemoryStream stream = new();
        using (Utf8JsonWriter json = new(stream))
        {
            SubsystemListCommand.WriteJson(json, _mon.Map, _mon.Map.Fabrics.Subsystems);
        }
        using JsonDocument read = JsonDocument.Parse(Encoding.UTF8.GetString(stream.ToArray()));
        JsonElement db = read.RootElement.GetProperty("subsystems")[0];
        Assert.Equal(("db", "S1"), (db.GetProperty("name").GetString(), db.GetProperty("serial").GetString()));
        Assert.Equal("gw1", db.GetProperty("volumes")[0].GetProperty("served_by").GetString());
        Assert.Equal("", db.GetProperty("volumes")[3].GetProperty("served_by").GetString());
        Assert.Equal("running", read.RootElement.GetProperty("gateways")[0].GetProperty("state").GetString());
    }
}
