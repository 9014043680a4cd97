using System;
using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>A volume at this gateway, whatever subsystems show it. The first core changes it, all cores read
/// it.</summary>
internal sealed class GatewayVolume
{
    private readonly CoreVolume[] _cores;
    private long _sizeBytes;
    private ReservationInfo _reservation;

    public GatewayVolume(in NamespaceInfo info, Guid uuid, string name, int cores)
    {
        (Image, Variant, BlockBytes, Uuid, Name) = (info.Image, info.Variant, info.BlockBytes, uuid, name);
        _reservation = new ReservationInfo { Image = info.Image };
        _cores = new CoreVolume[cores];
        for (int i = 0; i < cores; i++) { _cores[i] = new CoreVolume(); }
    }

    public ImageId Image { get; }

    /// <inheritdoc cref="NamespaceInfo.Variant"/>
    public ulong Variant { get; }

    /// <inheritdoc cref="NamespaceInfo.Snapshot"/>
    public ulong Snapshot => Variant & ~NamespaceInfo.LargeBlocks;

    /// <summary>Size of the blocks that commands count: 512 or 4,096.</summary>
    public int BlockBytes { get; }

    public Guid Uuid { get; }

    /// <summary>pool/image, for humans.</summary>
    public string Name { get; set; }

    public bool IsReadOnly { get; init; }

    /// <summary>Size whose multiples no atomic write may cross; 0 = unknown.</summary>
    public long AtomicBytes { get; init; }

    public long SizeBytes
    {
        get => Volatile.Read(ref _sizeBytes);
        set => Volatile.Write(ref _sizeBytes, value);
    }

    /// <summary>Registered hosts, and the reservation. Views have what follows from it for their hosts.</summary>
    public ReservationInfo Reservation
    {
        get => Volatile.Read(ref _reservation);
        set => Volatile.Write(ref _reservation, value);
    }

    /// <summary>First core: the volume's state in the decisions about paths; null = not open yet.</summary>
    public PathVolume? Path { get; set; }

    /// <summary>First core: the last failure to open the image; null = it is open, or its first attempt goes
    /// on.</summary>
    public ImageOpenResult? Failure { get; set; }

    /// <summary>First core: time from which I/O does not wait for the image to open.</summary>
    public long RefuseNanos { get; set; } = long.MaxValue;

    /// <summary>True while the image does not open here, and hosts with multipath are sent to other gateways.</summary>
    public bool IsInaccessible { get; set; }

    /// <summary>True while I/O fails instead of waiting for the image to open.</summary>
    public bool IsRefused { get; set; }

    /// <summary>The image's last withdrawal in the first core's map; null = withdrawals do not apply.</summary>
    public ulong? WithdrawnAt { get; set; }

    /// <summary>First core: true if the records name it.</summary>
    public bool IsWanted { get; set; }

    /// <summary>Any thread: returns the sum of a counter over all cores.</summary>
    public long Total(Func<VolumeStats, long> read)
    {
        long sum = 0;
        foreach (CoreVolume core in _cores) { sum += read(core.Stats); }
        return sum;
    }

    /// <summary>Any thread: returns the counters of the image's clients.</summary>
    public IEnumerable<ImageClientStats> ClientStats()
    {
        foreach (CoreVolume core in _cores)
        {
            if (core.Image is ImageClient client) { yield return client.Stats; }
        }
    }

    public CoreVolume On(TargetCore core) => _cores[core.Index];
}
