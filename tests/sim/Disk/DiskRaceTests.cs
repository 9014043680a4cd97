using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Disk;

/// <summary>Goal: of the machines that see one disk, never two run its OSD. Method: three start it at random moments,
/// stop it or are killed, and start it again. They may freeze before any request, for much longer than a hand-over.
/// </summary>
public sealed class DiskRaceTests
{
    private const long Second = Units.NanosPerSecond;
    private const string Overlap = "both run the OSD";

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(false, true)]
    public void Never_two_machines_get_the_disk(bool isMarked, bool freezes)
    {
        for (ulong seed = 1; seed <= 200; seed++)
        {
            using Shelf shelf = new(seed, isMarked) { Freezes = freezes };
            foreach (string machine in (string[])["a", "b", "c"]) { shelf.Start(machine, starts: 4); }
            shelf.RunUntilQuiet();

            // The operator has seen that all have ended, and decides for one.
            shelf.Freezes = false;
            shelf.Start("c", starts: 1, isForced: true);
            shelf.RunUntilQuiet();
            Assert.Equal("c", shelf.Runs[^1]);
        }
    }

    [Fact]
    public void A_released_disk_goes_to_the_host_that_it_was_moved_to()
    {
        using Shelf shelf = new(seed: 1, isMarked: true);
        foreach (string machine in (string[])["b", "c"]) { shelf.Start(machine, starts: 1); }
        shelf.RunUntilQuiet();
        Assert.Equal(["b"], shelf.Runs);
    }

    /// <summary>The operator is wrong about the former machine, and the first start on the new one is cut short.
    /// </summary>
    [Fact]
    public void A_machine_that_runs_gives_way_to_a_forced_one()
    {
        using Shelf shelf = new(seed: 1, isMarked: true) { RunNanos = 60 * Second };
        shelf.Start("a", starts: 1);
        shelf.World.RunFor(10 * Second);
        shelf.Mark(new MachineMark("b", State: MarkState.Pending));
        shelf.Start("b", starts: 1, delayNanos: Units.NanosPerMilli * 20);
        shelf.RunUntilQuiet();
        Assert.Equal(["a", "b"], shelf.Runs);
    }

    [Fact]
    public void A_machine_that_does_not_wait_would_be_noticed() =>
        _ = Defect.MustBeNoticed(SabotageKind.DiskTakenAtOnce, Overlap, A_machine_that_runs_gives_way_to_a_forced_one);

    [Theory]
    [InlineData(nameof(SabotageKind.DiskInUseTaken))]
    [InlineData(nameof(SabotageKind.DiskContenderIgnored))]
    public void Trust_in_a_wait_would_be_noticed(string kind) => _ = Defect.MustBeNoticed(
        Enum.Parse<SabotageKind>(kind), Overlap, () => Never_two_machines_get_the_disk(isMarked: true, freezes: true));

    /// <summary>A disk, and the machines that see it.</summary>
    private sealed class Shelf : IBlockDevice, IDisposable
    {
        private readonly ulong _seed;
        private readonly bool _isMarked;
        private readonly SimSeat _seat;
        private readonly SimDiskPort _port;
        private readonly List<string> _running = [];
        private DeviceLabel? _label;
        private string? _overlap;
        private int _machines;

        /// <param name="isMarked">True: "a" has released the disk, and the OSD was moved to "b". False: the disk is
        /// that of "a" only by the map, which the others cannot get.</param>
        public Shelf(ulong seed, bool isMarked)
        {
            _seed = seed;
            _isMarked = isMarked;
            World = new SimWorld(seed);
            SimHost host = World.AddHost("shelf");
            SimDisk disk = host.AddDisk(96 * Units.MiB);
            _seat = host.Start().Seats[0];
            _port = disk.Open(_seat);
            _seat.Do(() => FormatAsync().Start());
            World.RunFor(Second);
            if (isMarked) { Mark(new MachineMark("a", State: MarkState.Released)); }
            World.RunFor(Second);
        }

        public SimWorld World { get; }
        public bool Freezes { get; set; }

        /// <summary>Time for which an OSD runs; null = any.</summary>
        public long? RunNanos { get; init; }

        /// <summary>The machines that have got the disk, in order.</summary>
        public List<string> Runs { get; } = [];

        public long SizeBytes => _port.SizeBytes;

        public void Dispose() => World.Dispose();

        public void Submit(IoRequest request) => SubmitAsync(request).Start();

        public void Mark(MachineMark mark) => _seat.Do(() => MarkAsync(mark).Start());

        public void Start(string machine, int starts, bool isForced = false, long? delayNanos = null)
        {
            _machines++;
            DiskClaim claim = new(new MachineMark(machine), Host: null, isForced);
            _seat.Do(() => RepeatAsync(claim, starts, delayNanos).Start());
        }

        public void RunUntilQuiet()
        {
            while (_machines > 0) { World.RunFor(10 * Second); }
            Assert.True(_overlap is null, $"seed {_seed}: {_overlap} {Overlap}");
        }

        private async ReactorTask FormatAsync()
        {
            FormatOptions options = new()
            {
                Cluster = new Guid(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11),
                Kind = NodeKind.Osd,
                NodeId = 1,
                Device = new Guid(2, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11),
            };
            _label = (await LabelledDevice.FormatAsync(_seat.Reactor, _port, options)).Label!;
        }

        private async ReactorTask MarkAsync(MachineMark mark)
        {
            _ = await mark.WriteAsync(_port, MarkPlace.Contender, _label!.Device);
            _ = await mark.WriteAsync(_port, MarkPlace.User, _label.Device);
        }

        private async ReactorTask SubmitAsync(IoRequest request)
        {
            if (Freezes && World.Prng.Between(0, 5) == 0) { await PauseAsync(30 * Second); }
            _port.Submit(request);
        }

        private async ReactorTask RepeatAsync(DiskClaim claim, int starts, long? delayNanos)
        {
            // Starts within the time of one write are the hardest case.
            await _seat.Reactor.Delay(
                delayNanos ?? World.Prng.Between(1, _seed % 2 == 0 ? 8 * Second : Units.NanosPerMilli));
            for (int start = 0; start < starts; start++)
            {
                await RunOsdAsync(claim);
                await PauseAsync(10 * Second);
            }
            _machines--;
        }

        private async ReactorTask RunOsdAsync(DiskClaim claim)
        {
            string machine = claim.Own.Machine;
            OsdInfo record = new() { RunsOn = "a", Host = _isMarked ? "b" : "a" };
            OsdInfo? known = _isMarked || machine == "a" ? record : null;
            try
            {
                await claim.TakeAsync(_seat.Reactor, this, _label!, async () => known);
            }
            catch (OperatorException)
            {
                return;
            }
            Runs.Add(machine);
            _running.Add(machine);
            if (_running.Count > 1) { _overlap = string.Join(" and ", _running); }
            bool isOvertaken = false;
            WatchAsync().Start();
            long end = _seat.Reactor.NowNanos + (RunNanos ?? World.Prng.Between(1, 30 * Second));
            while (!isOvertaken && _seat.Reactor.NowNanos < end) { await _seat.Reactor.Delay(Second / 10); }
            _ = _running.Remove(machine);
            bool isKilled = isOvertaken || World.Prng.Between(0, 4) == 0;
            if (!isKilled) { await claim.ReleaseAsync(this, _label!); }

            async ReactorTask WatchAsync()
            {
                _ = await claim.WatchAsync(_seat.Reactor, this, _label!);
                isOvertaken = true;
            }
        }

        private async ReactorTask PauseAsync(long mostNanos) =>
            await _seat.Reactor.Delay(World.Prng.Between(1, mostNanos));
    }
}
