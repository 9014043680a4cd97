using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>An open volume or snapshot on one core. Notes each change in the volume's history.</summary>
internal sealed class VolumePort(SnapshotScenario scenario, Volume volume, SimSeat seat, ImageClient client)
    : IImageIoListener
{
    public const int MaxSectors = 128;

    public SimSeat Seat => seat;
    public ImageClient Client => client;
    public int SectorCount => (int)(client.SizeBytes / Units.SectorBytes);

    /// <summary>True if another client has taken the volume.</summary>
    public bool IsFenced { get; private set; }

    /// <summary>Does one I/O of any kind and alignment.</summary>
    public async ReactorTask WorkAsync()
    {
        Prng prng = scenario.World.Prng;
        int unit = prng.Below(8) switch { 0 or 1 => 1, 2 when scenario.WritesUnits => MaxSectors, _ => 8 };
        int first = prng.Below(prng.Below(4) == 0 ? Math.Min(32, SectorCount) : SectorCount) / unit * unit;
        int count = unit * (1 + prng.Below(Math.Max(1, 24 / unit)));
        int kind = prng.Below(20);
        if (kind == 0) { count *= 1 + prng.Below(30); }
        count = Math.Min(count, SectorCount - first);
        if (kind >= 17) { await CheckLiveAsync(first, count); }
        else { _ = await ChangeAsync(kind < 3 ? ImageOp.Discard : ImageOp.Write, first, count); }
    }

    public async ReactorTask<Errno> ChangeAsync(ImageOp op, int first, int count)
    {
        ImageIo io = Prepare(op, first, count);
        PooledBuffer? data = op == ImageOp.Write ? seat.Buffers.TryRent((int)io.LengthBytes) : null;
        if (op == ImageOp.Write && data is null) { return Errno.NoBuffers; }
        long begun = scenario.Tick();
        VolumeChange change = volume.Begin(new(data is null ? 0 : begun, client.Generation, begun), first, count);
        for (int i = 0; data is not null && i < count; i++)
        {
            Stamp.Fill(data.Span(i * Units.SectorBytes, Units.SectorBytes), volume.Id.Value, first + i, begun);
        }
        if (data is not null) { io.AddData(data, 0, (int)io.LengthBytes); }
        scenario.Note(seat.Process.Host, $"{op} {begun} of {volume.Name}: sectors {first}+{count}");
        Errno status = await RunAsync(io);
        data?.Release();
        if (status == Errno.None) { change.Answered = scenario.Tick(); }
        return status;
    }

    /// <returns>The value of each sector; null after a failure.</returns>
    public async ReactorTask<long[]?> ReadAsync(int first, int count)
    {
        ImageIo io = Prepare(ImageOp.Read, first, count);
        byte[]? data = await RunAsync(io) == Errno.None ? new byte[io.LengthBytes] : null;
        if (data is not null) { io.CopyTo(data); }
        io.Reset();
        return data is null ? null : volume.ValuesOf(data, first);
    }

    /// <returns>A bit for each block; null after a failure.</returns>
    public async ReactorTask<byte[]?> MapAsync(ulong since)
    {
        ImageIo io = Prepare(ImageOp.BlockMap, 0, SectorCount);
        io.ChangedSince = since;
        return await RunAsync(io) == Errno.None ? io.Map.ToArray() : null;
    }

    void IImageIoListener.OnCompleted(ImageIo io) => ((ReactorSignal<Errno>)io.Owner!).Set(io.Status);

    private async ReactorTask CheckLiveAsync(int first, int count)
    {
        long begun = scenario.Tick();
        long[] values = await ReadAsync(first, count) ?? [];
        long ended = scenario.Tick();
        for (int i = 0; i < values.Length; i++)
        {
            if (new Moments(begun, ended).Narrow(volume.Sectors[first + i], values[i]) is not { } why) { continue; }
            throw new SimFailure($"live {volume.Name} sector {first + i}: {why}");
        }
    }

    private ImageIo Prepare(ImageOp op, int first, int count)
    {
        ImageIo io = new(this) { Owner = new ReactorSignal<Errno>() };
        io.Prepare(op, (long)first * Units.SectorBytes, (long)count * Units.SectorBytes);
        return io;
    }

    private async ReactorTask<Errno> RunAsync(ImageIo io)
    {
        client.Submit(io);
        Errno status = await (ReactorSignal<Errno>)io.Owner!;
        scenario.CountIo();
        IsFenced |= status == Errno.Stale;
        bool isExpected = status switch
        {
            _ when io.ChangedSince != 0 && io.ChangedSince < scenario.RecoveredAt => status == Errno.Io,
            Errno.None => true,
            Errno.NotFound => client.Snapshot != 0,
            Errno.Stale or Errno.ShutDown => client.Snapshot == 0,
            Errno.Invalid => client.Snapshot == 0
                && volume.Sizes.Exists(size => size.Value < io.OffsetBytes + io.LengthBytes),
            Errno.NoSpace => scenario.IsTight && io.IsChange,
            _ => false,
        };
        return isExpected ? status : throw new SimFailure($"{io.Op} of {client.Name} at {io.OffsetBytes}: {status}");
    }
}
