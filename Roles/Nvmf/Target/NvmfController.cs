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

    /// <summary>The subsystem as the records have it now.</summary>
    public required SubsystemInfo Subsystem { get; set; }

    /// <summary>Address at which the host has connected.</summary>
    public PortRecord? Port { get; init; }

    /// <inheritdoc cref="NvmeQueue.IsTrusted"/>
    public bool IsTrusted { get; init; }

    /// <summary>What the host had to know when it connected; null = it was believed.</summary>
    public HostSecrets? FirstSecrets { get; init; }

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

    /// <summary>The volume that each number has shown. The controller never shows another one there.</summary>
    public Dictionary<uint, Guid> Shown { get; } = [];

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

    /// <summary>Called when the host has read the list of changed volumes.</summary>
    public void OnChangesRead()
    {
        ChangedNamespaces.Clear();
        Events.OnRead(IdentifyPages.NamespaceEvents);
    }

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
