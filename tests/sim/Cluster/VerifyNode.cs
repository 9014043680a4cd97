using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>The last client of a run: takes an image over and reads every sector that anybody touched, twice.</summary>
internal sealed class VerifyNode
{
    public const int BlockSectors = Units.BlockBytes / Units.SectorBytes;

    private const int Passes = 2;
    private const int ChunkSectors = 64;

    private readonly ClusterScenario _scenario;
    private readonly SimImage _image;

    public VerifyNode(ClusterScenario scenario, SimImage image)
    {
        _scenario = scenario;
        _image = image;
        Host = scenario.World.AddHost($"verify-{image.Name}");
    }

    public SimHost Host { get; }

    /// <summary>True if it is the first client instead, and writes the whole image.</summary>
    public bool Fills { get; init; }

    /// <summary>If set, it only discards the blocks that this picks by their image and first sector.</summary>
    public Func<ulong, long, bool>? Trims { get; init; }

    public bool IsDone { get; private set; }

    /// <summary>How far it is, for reports.</summary>
    public string State { get; private set; } = "not started";

    public void Start()
    {
        SimSeat seat = Host.Start().Seats[0];
        seat.Do(() => RunAsync(seat).Forget());
    }

    private async ReactorTask RunAsync(SimSeat seat)
    {
        MonClientOptions options = _scenario.ClientOptions();
        var mon = new MonClient(seat.Reactor, seat.Transport, options, _scenario.World.Prng.Fork());
        var authority = new MonImageAuthority(seat.Reactor, mon, options.Instance);
        mon.Start();
        ImageClient client;
        while (true)
        {
            ImageClientOptions own = new() { Instance = options.Instance, Keys = OneImageKey.ForSimulator };
            client = new ImageClient(seat.Reactor, seat.Transport, authority, own, _scenario.World.Prng.Fork());
            ImageOpenResult opened = await client.OpenAsync(ClusterScenario.PoolName,
                _image.Name, ImageOpenMode.TakeOver, "verify", 30 * Units.NanosPerSecond);
            if (opened.IsOk) { break; }
            State = $"open: {opened.Status} {opened.Text}";
            await seat.Reactor.Delay(100 * Units.NanosPerMilli);
        }
        ImageLife life = _image.Life(client.ImageId.Value);
        int opening = life.OnOpened(client.Generation);
        var work = new ImageWorkload(_scenario, life, seat, client, opening);
        if (Fills) { await FillAsync(seat, work, life.History.SectorCount); }
        if (Trims is not null) { await TrimAsync(seat, work, life.History); }
        for (int pass = 0; pass < Passes && !Fills && Trims is null; pass++)
        {
            foreach ((long first, int sectors) in Chunks(life.History))
            {
                State = $"pass {pass}, sector {first}";
                _ = work.TryRead(first, sectors);
                while (work.UnderWay >= 8) { await seat.Reactor.Delay(Units.NanosPerMilli); }
            }
            while (work.UnderWay > 0) { await seat.Reactor.Delay(Units.NanosPerMilli); }
        }
        State = "closing";
        await client.CloseAsync();
        mon.Stop();
        IsDone = true;
    }

    private async ReactorTask FillAsync(SimSeat seat, ImageWorkload work, long sectors)
    {
        const int UnitSectors = (int)(ClusterDraw.UnitBytes / Units.SectorBytes);
        for (long first = 0; first < sectors || work.UnderWay > 0;)
        {
            State = $"filling sector {first}";
            int count = (int)long.Min(UnitSectors, sectors - first);
            if (count > 0 && work.UnderWay < 4 && work.TryWrite(first, count)) { first += count; }
            else { await seat.Reactor.Delay(Units.NanosPerMilli); }
        }
    }

    private async ReactorTask TrimAsync(SimSeat seat, ImageWorkload work, ImageHistory history)
    {
        for (long first = 0; first < history.SectorCount; first += BlockSectors)
        {
            if (!Trims!(history.Image, first)) { continue; }
            State = $"trimming sector {first}";
            _ = work.TryDiscard(first, (int)long.Min(BlockSectors, history.SectorCount - first));
            while (work.UnderWay >= 8) { await seat.Reactor.Delay(Units.NanosPerMilli); }
        }
        while (work.UnderWay > 0) { await seat.Reactor.Delay(Units.NanosPerMilli); }
    }

    /// <summary>Ranges that cover the touched sectors.</summary>
    private static List<(long First, int Sectors)> Chunks(ImageHistory history)
    {
        var chunks = new List<(long First, int Sectors)>();
        foreach (long sector in history.Touched)
        {
            if (chunks.Count > 0)
            {
                (long first, int sectors) = chunks[^1];
                if (sector < first + ChunkSectors)
                {
                    chunks[^1] = (first, (int)(sector - first) + 1);
                    continue;
                }
            }
            chunks.Add((sector, 1));
        }
        return chunks;
    }
}
