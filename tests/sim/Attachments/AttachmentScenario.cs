using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Clones;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Snapshots;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Attachments;

/// <summary>Three hosts hand a volume to each other; in every fourth seed they share it. A controller detaches hosts
/// that hear nothing of it, and whose writes are on their way. Hosts, controller, monitors and OSDs fail.</summary>
internal sealed class AttachmentScenario(SimWorld world) : FamilyScenario(world, draw => draw)
{
    private readonly List<AttachedHost> _hosts = [];
    private Volume _volume = null!;
    private AttachmentChecker _checker = null!;

    public override string Describe() => $"{base.Describe()}; {_checker?.Moves} moves, {_checker?.Detaches} detaches";

    /// <summary>A host loses the volume only with its attachment.</summary>
    public override void OnStale(Volume volume, ulong generation)
    {
        ulong number = _checker.AttachmentOf(generation);
        Require(number == 0 || _checker.MayTakeFromItself(number)
            || Maps.Concat(Mons.Select(mon => mon.Server?.Store.Map)).Any(map => map is not null
                && map.TryGetImage(volume.Id, out ImageInfo? image) && image.Attachments.HasEnded(number)),
            $"writer {generation} is refused, although it has attachment {number}");
    }

    protected override void BeginWork()
    {
        base.BeginWork();
        bool isShared = World.Seed % 4 == 3;
        Do("the volume is made", async () =>
            _volume = (await MakeAsync(AnyPool(), 600, parent: null, isEncrypted: false, isShared ? 3u : 1))!);
        _checker = new AttachmentChecker(_volume);
        Do("the first snapshot, which needs all servers", async () => _ = await SnapshotAsync(_volume));
        for (int i = 0; i < 3; i++)
        {
            _hosts.Add(new AttachedHost(this, _volume, _checker, $"node{i}", isShared));
            Owners.Add(new OwnerNode(this, _hosts[i].Name, users: []) { Chore = _hosts[i].StepAsync });
        }
        Owners.Add(new OwnerNode(this, "controller", users: []) { Chore = DetachAsync });
    }

    protected override void MakeTrouble()
    {
        Operator.Begin(keep: 2, resizes: false, pauseMillis: 6000);
        base.MakeTrouble();
    }

    protected override void Settle()
    {
        EndAll();
        Do("all hosts are detached", async () =>
        {
            ImageDetachRequest all = new() { Image = _volume.Id.Value, All = true };
            while ((await Seat.Attachments.DetachAsync(all)).Status != ControlStatus.StatusOk)
            {
                await Seat.PauseAsync(500);
            }
        });
        base.Settle();
    }

    private async ReactorTask DetachAsync(ClientSeat seat)
    {
        await seat.PauseAsync(2500);
        int index = World.Prng.Below(_hosts.Count);
        (SimHost victim, AttachmentRecord? device) = (Owners[index].Host, _hosts[index].Device);
        foreach (MonNode mon in Mons) { Hold(mon.Host, victim, 1000); }
        foreach (OsdNode osd in World.Prng.Below(2) == 0 ? Osds : []) { Hold(victim, osd.Host, 300); }
        Burst();
        ControlReply reply = await seat.Attachments.DetachAsync(new() { Image = _volume.Id.Value, Host = victim.Name });
        Note(seat.Seat.Process.Host, $"detach {victim.Name}: {reply}");
        if (reply.Status == ControlStatus.StatusOk && device is not null) { _checker.OnDetached(device.Number); }
        Burst();
    }

    private void Hold(SimHost from, SimHost to, int millis)
    {
        World.Network.SlowDown(from, to, millis * Units.NanosPerMilli);
        World.Schedule(200 * Units.NanosPerMilli, () => World.Network.SlowDown(from, to, 0));
    }
}
