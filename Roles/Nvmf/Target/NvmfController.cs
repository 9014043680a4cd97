using System;
using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>The association of one host with one subsystem at this gateway. Belongs to the first core, like its admin
/// queue. I/O queues on other cores read only what is marked so.</summary>
internal sealed class NvmfController(Gateway gateway, ushort id, ConnectData host, string address, bool isDiscovery)
    : TimerEntry
{
    private NamespaceView?[] _views = [];
    private LogPages.ErrorEntry _lastError;
    private HostSecrets? _newSecrets;
    private bool _isDead;

    /// <summary>Any core: number of the controller, unique in the subsystem.</summary>
    public ushort Id => id;

    /// <summary>Any core: the host, and the subsystem that it asked for.</summary>
    public ConnectData Host => host;

    /// <summary>Any core: address of the host.</summary>
    public string Address => address;

    public bool IsDiscovery => isDiscovery;

    /// <summary>Time of the first core.</summary>
    public long NowNanos => gateway.First.Reactor.NowNanos;

    /// <summary>The subsystem as the records have it now.</summary>
    public required SubsystemInfo Subsystem { get; set; }

    /// <summary>Address at which the host has connected.</summary>
    public PortRecord? Port { get; init; }

    /// <inheritdoc cref="NvmeQueue.IsTrusted"/>
    public bool IsTrusted { get; init; }

    /// <summary>True if all its queues are over RDMA; otherwise all are over TCP.</summary>
    public bool IsRdma => Port is { IsRdma: true };

    public uint Configuration { get; set; }
    public uint Status { get; set; }

    /// <summary>Time without a sign of life after which the host counts as gone, in ms; 0 = never.</summary>
    public uint KeepAliveMillis { get; set; }

    /// <summary>Number of I/O queues that the host may connect.</summary>
    public int QueuesGranted { get; set; } = NvmfLimits.Queues;

    /// <summary>I/O queues that are connected, one bit each.</summary>
    public ulong QueuesInUse { get; set; }

    public EventBox Events { get; } = new();

    /// <summary>Volumes that have changed since the host last read their list.</summary>
    public SortedSet<uint> ChangedNamespaces { get; } = [];

    /// <summary>Volumes that have lost their numbers, until the host reads a list without them.</summary>
    public Dictionary<uint, Guid> Withdrawn { get; } = [];

    /// <summary>Numbers whose next volume is hidden, and that the host has just seen vacant.</summary>
    public HashSet<uint> Vacating { get; } = [];

    /// <summary>Numbers whose next volume may be shown.</summary>
    public HashSet<uint> Vacated { get; } = [];

    /// <summary>True once the host has read the list of volumes.</summary>
    private bool HasListed { get; set; }

    /// <summary>News about reservations that the host has not read yet, the oldest first.</summary>
    public Queue<(ReservationNotice Notice, uint Nsid)> Notices { get; } = new();

    /// <summary>Number of news about reservations so far.</summary>
    public ulong NoticeCount { get; set; }

    /// <summary>The controller in the decisions about paths; null for discovery.</summary>
    public PathController? Path { get; set; }

    /// <summary>Time of the host's last admin command.</summary>
    public long SeenNanos { get; set; }

    /// <summary>Any core: true once the association has ended.</summary>
    public bool IsDead
    {
        get => Volatile.Read(ref _isDead);
        set => Volatile.Write(ref _isDead, value);
    }

    /// <summary>Any core: secrets that the host has got since it connected; null = none.</summary>
    public HostSecrets? NewSecrets
    {
        get => Volatile.Read(ref _newSecrets);
        set => Volatile.Write(ref _newSecrets, value);
    }

    /// <summary>The volumes by their number; changed as a whole.</summary>
    public NamespaceView?[] Views
    {
        get => Volatile.Read(ref _views);
        set => Volatile.Write(ref _views, value);
    }

    /// <summary>The newest error of an admin command.</summary>
    public ref LogPages.ErrorEntry LastError => ref _lastError;

    /// <summary>Any core: returns a volume; null = there is none of that number.</summary>
    public NamespaceView? ViewOf(uint nsid)
    {
        NamespaceView?[] views = Views;
        return nsid < (uint)views.Length ? views[nsid] : null;
    }

    /// <summary>Called when the host reads the numbers of the volumes above <paramref name="after"/>.</summary>
    public void OnListed(uint after)
    {
        HasListed = true;
        foreach (uint nsid in Withdrawn.Keys)
        {
            if (nsid > after && ViewOf(nsid) is null) { OnSeenVacant(nsid); }
        }
    }

    /// <summary>Called when the host is told that a number has no volume.</summary>
    public void OnSeenVacant(uint nsid)
    {
        if (!Subsystem.TryGetNamespace(nsid, out _)) { _ = Withdrawn.Remove(nsid); }
        else if (Withdrawn.ContainsKey(nsid)) { gateway.VacateAsync(this, nsid).Start(); }
    }

    /// <summary>True if the host may still have the disk of another volume under a number.</summary>
    public bool HasShownOther(uint nsid, Guid uuid) => (ViewOf(nsid) is { } view && view.Volume.Uuid != uuid)
        || (Withdrawn.TryGetValue(nsid, out Guid shown) && shown != uuid);

    /// <summary>Called when the host reads the page of a volume, or its identifiers.</summary>
    public void OnIdentified(NamespaceView view, bool isIds)
    {
        long now = NowNanos;
        _ = Withdrawn.Remove(view.Nsid);
        foreach (NamespaceView? other in Views) { other?.Gate?.OnScanGoesOn(now); }
        bool scansAlongside = HasListed && QueuesInUse != 0 && (Events.Wanted & IdentifyPages.NamespaceEvents) != 0;
        view.OnIdentified(isIds, scansAlongside, now);
    }

    /// <summary>Called when the host has read the list of changed volumes.</summary>
    public void OnChangesRead()
    {
        ChangedNamespaces.Clear();
        Events.OnRead(IdentifyPages.NamespaceEvents);
        foreach (NamespaceView? view in Views)
        {
            view?.Gate?.OnChangesRead();
            view?.FollowGate();
        }
    }

    /// <summary>Tells the host that a volume has changed.</summary>
    public void AskForScan(uint nsid)
    {
        _ = ChangedNamespaces.Add(nsid);
        Events.Raise(IdentifyPages.NamespaceEvents);
    }

    /// <summary>Judges the held I/O of a volume again, now and at <paramref name="dueNanos"/>.</summary>
    public void Resume(NamespaceView view, long dueNanos)
    {
        gateway.First.Reactor.Disarm(view);
        if (dueNanos != long.MaxValue) { gateway.First.Reactor.Arm(view, dueNanos); }
        gateway.Resume(view.Volume);
    }

    /// <summary>Names the host and its way to the gateway: the same after a reconnect.</summary>
    public string PathName => $"{host.Host} {host.HostId} {address} {Port?.Text}";

    /// <summary>Asks the cluster whether the host has identified a volume before, or tells it so. A Linux without
    /// multipath ends its queued I/O before it scans, so only this memory can let that I/O pass.</summary>
    public void AskMemory(NamespaceView view, bool isIdentified)
    {
        if (Path is { KnowsPaths: false } && !IsDead && ViewOf(view.Nsid) == view)
        {
            gateway.RememberAsync(view, isIdentified).Start();
        }
    }

    /// <summary>Any core: notes that the gate of a volume has held an I/O.</summary>
    public void NoteHeld(NamespaceView view) =>
        gateway.First.Reactor.Post(new Posted(() => view.OnHeld(NowNanos)));

    /// <summary>Any core: asks the gateway to decide about writes that wait.</summary>
    public void AskToWrite(NamespaceView view) =>
        gateway.First.Reactor.Post(new Posted(() => gateway.OnWriteAsked(this, view)));

    /// <summary>Any core: changes the reservation of a volume.</summary>
    /// <param name="onDone">Gets the command's status, on the first core.</param>
    public void Reserve(NamespaceView view, ReservationChange change, Action<ushort> onDone) =>
        gateway.First.Reactor.Post(new Posted(() => gateway.ReserveAsync(view, change, onDone).Start()));

    /// <summary>Any core: notes that a command was refused because this target does not have it.</summary>
    public void NoteRefusal(string kind, ushort status) => gateway.Refusals.Note(this, kind, status);

    /// <summary>Called when the host has been silent for too long.</summary>
    public override void OnTimer(long nowNanos) => gateway.OnSilent(this);
}
