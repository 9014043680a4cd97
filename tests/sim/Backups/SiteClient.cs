using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>A new process with a client of one cluster. Failures are thrown as <see cref="OperatorException"/>.
/// </summary>
internal sealed class SiteClient
{
    private const string Pool = ClusterScenario.PoolName;

    private readonly List<CopyImage> _open = [];
    private readonly Site _site;

    public SiteClient(Site site, SimHost host)
    {
        _site = site;
        Seat = host.Start(1, [(4096, 64), (16 << 10, 32), (68 << 10, 16), (256 << 10, 4), ImageCopier.BufferClass])
            .Seats[0];
        MonClientOptions options = site.ClientOptions();
        Mon = new MonClient(Seat.Reactor, Seat.Transport, options, site.World.Prng.Fork());
        Links = new OsdLinks(Seat.Reactor, Seat.Transport, new MonImageAuthority(Seat.Reactor, Mon, options.Instance),
            new ImageClientOptions { Instance = options.Instance, MaxRequests = 32, IsShared = true });
        Seat.Do(Mon.Start);
    }

    public SimSeat Seat { get; }

    public MonClient Mon { get; }

    public OsdLinks Links { get; }

    public MonCalls Calls => new(Mon, 60 * Units.NanosPerSecond);

    public bool IsBusy { get; private set; }

    /// <summary>The failure of the last work; null = none.</summary>
    public string? Failure { get; private set; }

    /// <summary>Begins some work, unless other work runs. Its images are closed afterwards.</summary>
    public void Begin(Func<ReactorTask> work)
    {
        if (IsBusy) { return; }
        (IsBusy, Failure) = (true, null);
        Seat.Do(() => RunAsync().Start());

        async ReactorTask RunAsync()
        {
            try { await work(); }
            catch (OperatorException error) { Note(Failure = error.Message); }
            foreach (CopyImage image in _open) { await image.CloseAsync(); }
            _open.Clear();
            IsBusy = false;
        }
    }

    /// <summary>Runs the world until some work has succeeded.</summary>
    public void Do(Func<ReactorTask> work)
    {
        Finish();
        Begin(work);
        Finish();
        if (Failure is not null) { throw new SimFailure(Failure); }
    }

    public void Do(ControlRequest request) => Do(async () => await AskAsync(request));

    public void Finish()
    {
        if (Seat.Process.World.RunUntil(() => !IsBusy, Calls.TimeoutNanos)) { return; }
        throw new SimFailure($"the work of {Seat.Process.Host.Name} does not end");
    }

    public void Note(string text) => new TraceLog(Seat.Process.Host).Write(text);

    public async ReactorTask PauseAsync(long maxMillis) =>
        await Seat.Reactor.Delay(Seat.Reactor.Prng.Between(1, maxMillis * Units.NanosPerMilli));

    /// <summary>Sends a request, and waits for the map that shows it.</summary>
    public async ReactorTask<ControlReply> AskAsync(ControlRequest request)
    {
        Note($"asks {(Seat.Process.World.Trace.IsVerbose ? request : request.CommandCase)}");
        ControlReply reply = await Calls.AskAsync(request, $"{request.CommandCase}");
        _ = await Mon.WaitForEpochAsync(new Epoch(reply.Revision), Calls.TimeoutNanos);
        return reply;
    }

    public async ReactorTask<ulong> CreateAsync(string name, int sectors)
    {
        long bytes = sectors * Units.SectorBytes;
        ImageCreateRequest plain = new() { Pool = Pool, Name = name, SizeBytes = bytes, Spread = _site.NextSpread() };
        return (await AskAsync(name == Contents.Secret ? Contents.Keyring.CreateImage(Pool, name, bytes)
            : new() { ImageCreate = plain })).ImageCreateResult.Id;
    }

    public async ReactorTask ResizeAsync(string name, long bytes) => await AskAsync(
        new() { ImageResize = new() { Pool = Pool, Name = name, SizeBytes = bytes, AllowShrink = true } });

    public async ReactorTask<CopyImage> OpenAsync(string name, ImageOpenMode mode = ImageOpenMode.Write)
    {
        OneImageKey keys = new(Contents.KeyOf(name));
        ImageClient client = new(Links, Links.Options with { Keys = keys }, Seat.Reactor.Prng);
        ImageOpenResult opened = await client.OpenAsync(Pool, name, mode, Seat.Process.Host.Name, Calls.TimeoutNanos);
        if (!opened.IsOk) { throw new OperatorException(ExitCode.Failed, $"{name}: {opened.Text}"); }
        _open.Add(new CopyImage(client, ImageSpec.ParseInPool(Pool, name)));
        return _open[^1];
    }

    /// <param name="value">0 = a discard.</param>
    public async ReactorTask WriteAsync(CopyImage image, int first, int count, long value)
    {
        Note($"writes {value} to {image.Spec}: sectors {first}+{count}");
        ImageIo io = new(image.Port);
        io.Prepare(value == 0 ? ImageOp.Discard : ImageOp.Write, first * Units.SectorBytes, count * Units.SectorBytes);
        PooledBuffer data = Seat.Buffers.RentToKeep(count * Units.SectorBytes);
        for (int i = 0; i < count; i++)
        {
            Stamp.Fill(data.Span(i * Units.SectorBytes, Units.SectorBytes), Contents.Family, first + i, value);
        }
        if (value != 0) { io.AddData(data, 0, count * Units.SectorBytes); }
        try { await image.Port.DoAsync(io); }
        finally { data.Release(); }
    }

    public static async ReactorTask<byte[]> ReadAsync(ImagePort port)
    {
        (ImageIo io, byte[] bytes) = (new(port), new byte[port.Image.SizeBytes]);
        io.Prepare(ImageOp.Read, 0, bytes.Length);
        try
        {
            await port.DoAsync(io);
            io.CopyTo(bytes);
            return bytes;
        }
        finally { io.Reset(); }
    }

    public static async ReactorTask<Contents> ReadAsync(List<CopyImage> images)
    {
        Contents found = [];
        foreach (CopyImage image in images)
        {
            string name = Contents.FirstName(image.Spec.Image);
            found[name] = Contents.Decode(name, await ReadAsync(image.Port), isStored: false);
        }
        return found;
    }
}
