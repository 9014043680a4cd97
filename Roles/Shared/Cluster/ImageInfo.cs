using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>One image as the map knows it.</summary>
internal sealed record ImageInfo
{
    public const string EmptiedText = "its claim was deleted, and its data is discarded: use one of its snapshots, "
        + "or roll it back to one and then remove its label csi.deleted";

    public const string StandbyText = "is the standby of a mirror: use one of its snapshots, try it with 'fastblock "
        + "mirror test', or take it over with 'fastblock mirror promote'";

    private static readonly ImageInfo Invalid = new();

    public ImageId Id { get; init; }
    public string Name { get; init; } = "";
    public PoolId Pool { get; init; }

    /// <summary>A multiple of <see cref="SectorBytes"/>.</summary>
    public long SizeBytes { get; init; }

    /// <summary>Size of the sectors that front ends offer: 512 or 4,096.</summary>
    public int SectorBytes { get; init; } = Units.SectorBytes;

    public bool HasLargeSectors => SectorBytes == Units.BlockBytes;

    /// <summary>Level without which a client would misuse the image. Monitors hide it from other clients.</summary>
    public uint ClientsNeedLevel => HasLargeSectors ? Levels.Own : Levels.Previous;

    /// <summary>Number of cuts so far. Between two cuts the image only grows.</summary>
    public ulong SizeGeneration { get; init; }

    /// <summary>True until every PG has logged the newest cut. The image cannot grow before that.</summary>
    public bool IsShrinking { get; init; }

    /// <summary>Cuts of the image, except for those that a later cut went below. Generations and sizes ascend. The
    /// image may have grown since.</summary>
    public IReadOnlyList<ImageCut> Cuts { get; init; } = [];

    /// <summary>How clients encrypt the image; null = they store what they write.</summary>
    public ImageCipherInfo? Encryption { get; init; }

    /// <summary>The image's own limits; see <see cref="IoLimits.Of"/>.</summary>
    public IoLimits Limits { get; init; } = IoLimits.None;

    /// <summary>The snapshots from which the image, or one of its own snapshots, inherits: the parent first. Not to be
    /// changed.</summary>
    public AncestorRecord[] Ancestors { get; init; } = [];

    /// <summary>Revision from which only older snapshots inherit; 0 = the image was never flattened.</summary>
    public ulong FlattenedAt { get; init; }

    /// <summary>True if the image was made as a clone, even if it is flat now.</summary>
    public bool WasCloned => Ancestors.Length > 0 || FlattenedAt != 0;

    /// <summary>False if no PG can have data of the image. A clone is flattened without an owner.</summary>
    public bool MayHaveData => OwnerGeneration > 0 || WasCloned;

    /// <summary>True if the image was removed, and stays without a name for its clones. One that 'mon recover' has
    /// dropped may also stay for a lock, or for its turn to be freed.</summary>
    public bool IsRetired { get; init; }

    /// <summary>True if the image's volume was deleted, and its blocks are discarded. Its snapshots stay.</summary>
    public bool IsEmptied { get; init; }

    /// <summary>Series of the mirror that alone may change the image; 0 = none.</summary>
    public ulong StandbyOf { get; init; }

    /// <summary>True if a mirror writes the image. It may be between two backups, so only its snapshots are
    /// read.</summary>
    public bool IsStandby => StandbyOf != 0;

    /// <summary>Revision at which an NVMe host last lost the image, or one of its snapshots; 0 = never.</summary>
    public ulong WithdrawnAt { get; init; }

    public ImageWriters Writers { get; init; } = ImageWriters.None;

    public ImageAttachments Attachments { get; init; } = ImageAttachments.None;

    /// <summary>True if the image has an owner, or writers that share it. They may be dead.</summary>
    public bool HasWriters => Owned || Writers.Open.Length > 0;

    public ImageSnapshots Snapshots { get; init; } = ImageSnapshots.None;

    /// <summary>Mark of a long command that has written the image only in part; null = it is complete. Not to be
    /// changed.</summary>
    public UnfinishedRecord? Unfinished { get; init; }

    /// <summary>Null unless the image is in the trash. There it keeps its data, but its name is free.</summary>
    public TrashInfo? Trash { get; init; }

    /// <summary>True if the image is found by its name: it is neither removed nor in the trash.</summary>
    public bool IsNamed => State is ImageState.Ready && Trash is null && !IsRetired;

    /// <summary>The last owner generation that ended with all its PGs closed.</summary>
    public ulong ClosedGeneration { get; init; }

    public long CreatedMillis { get; init; }
    public ImageState State { get; init; }

    /// <summary>Generation of the newest owner, alive or not; 0 = never owned. Every PG refuses lower ones.</summary>
    public ulong OwnerGeneration { get; init; }

    /// <summary>True if the image was acquired and not released.</summary>
    public bool Owned { get; init; }

    public Guid OwnerInstance { get; init; }
    public string OwnerDescription { get; init; } = "";

    /// <summary>Process of the owner, in a form that only clients read; empty = unknown.</summary>
    public string OwnerProcess { get; init; } = "";

    /// <summary>Full name of the owner's machine; empty = unknown.</summary>
    public string OwnerHost { get; init; } = "";

    /// <summary>Name of the key that the newest owner came with; empty = none.</summary>
    public string OwnerClient { get; init; } = "";

    public long AcquiredMillis { get; init; }

    /// <summary>End of a fence, by the wall clock. Until then <see cref="BannedHost"/> or <see cref="BannedInstance"/>
    /// cannot own the image; 0 = no fence.</summary>
    public long BannedUntilMillis { get; init; }

    public string BannedHost { get; init; } = "";
    public Guid BannedInstance { get; init; }

    /// <summary>True if PG leaders have data of the image to free: it was removed, or cut.</summary>
    public bool IsFreeing => State is ImageState.Purging || IsShrinking;

    /// <summary>Revision of the last change of this record.</summary>
    public Epoch Changed { get; init; }

    /// <returns>False if the bytes are no valid record.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, Epoch changed, out ImageInfo info)
    {
        info = Invalid;
        if (!ProtoReader.TryParse(ImageRecord.Parser, bytes, out ImageRecord record)) { return false; }
        if (record.Id == 0 || record.Pool is 0 or >= ClusterLimits.IdsEnd || !Names.IsValid(record.Name))
        {
            return false;
        }
        if (!IsValidSize(record.SizeBytes) || !SectorSize.IsValid(record.SectorBytes)) { return false; }
        if (!UuidBytes.TryRead(record.OwnerInstance, out Guid instance)) { return false; }
        if (!UuidBytes.TryRead(record.BannedInstance, out Guid banned)) { return false; }
        if (!TryReadCuts(record, out IReadOnlyList<ImageCut> cuts)) { return false; }
        if (!ImageSnapshots.TryRead(record, out ImageSnapshots snapshots)) { return false; }
        if (record.Ancestors.Count > ClusterLimits.MaxAncestors
            || record.Ancestors.Any(one => one.Snapshot == 0 || !IsValidSize(one.SizeBytes)))
        {
            return false;
        }
        info = new ImageInfo
        {
            Id = new ImageId(record.Id),
            Name = record.Name,
            Pool = new PoolId(record.Pool),
            SizeBytes = record.SizeBytes,
            SectorBytes = SectorSize.FromField(record.SectorBytes),
            SizeGeneration = record.SizeGeneration,
            IsShrinking = record.Shrinking,
            Cuts = cuts,
            Snapshots = snapshots,
            Limits = IoLimits.Read(record.Limits),
            Ancestors = record.Ancestors.Count == 0 ? [] : [.. record.Ancestors],
            FlattenedAt = record.FlattenedAt,
            IsRetired = record.Retired,
            IsEmptied = record.Emptied,
            StandbyOf = record.StandbyOf,
            WithdrawnAt = record.WithdrawnAt,
            Writers = ImageWriters.Read(record),
            Attachments = ImageAttachments.Read(record),
            Unfinished = record.Unfinished,
            Trash = record.TrashedMs == 0 ? null : new(record.TrashedMs, record.TrashEndsMs, record.TrashEndsUptimeMs),
            ClosedGeneration = record.ClosedGeneration,
            Encryption = ImageCipherInfo.Of(record.Cipher, record.KeyCheck),
            CreatedMillis = record.CreatedMs,
            State = record.State == ImageRecordState.ImagePurging ? ImageState.Purging : ImageState.Ready,
            OwnerGeneration = record.OwnerGeneration,
            Owned = record.Owned,
            OwnerInstance = instance,
            OwnerDescription = record.OwnerDescription,
            OwnerProcess = record.OwnerProcess,
            OwnerHost = record.OwnerHost,
            OwnerClient = record.OwnerClient,
            AcquiredMillis = record.AcquiredMs,
            BannedUntilMillis = record.BannedUntilMs,
            BannedHost = record.BannedHost,
            BannedInstance = banned,
            Changed = changed,
        };
        return true;
    }

    private static bool TryReadCuts(ImageRecord record, out IReadOnlyList<ImageCut> cuts)
    {
        cuts = [];
        if (record.Cuts.Count == 0) { return true; }
        ImageCut[] read = new ImageCut[record.Cuts.Count];
        for (int i = 0; i < read.Length; i++)
        {
            read[i] = new ImageCut(record.Cuts[i].SizeGeneration, record.Cuts[i].SizeBytes);
        }
        cuts = read;
        return Array.TrueForAll(read, cut => IsValidSize(cut.SizeBytes));
    }

    public static bool IsValidSize(long bytes) =>
        bytes is > 0 and <= ClusterLimits.MaxImageBytes && bytes % Units.SectorBytes == 0;

    /// <summary>Returns the ancestors of one of the image's snapshots; 0 = of the image itself.</summary>
    public AncestorRecord[] AncestorsOf(ulong snapshot) =>
        FlattenedAt == 0 || (snapshot != 0 && snapshot < FlattenedAt) ? Ancestors : [];

    /// <summary>Returns the pools that hold the data of a snapshot; 0 = of the live image.</summary>
    public PoolId[] PoolsOf(ulong snapshot) =>
        [Pool, .. Array.ConvertAll(AncestorsOf(snapshot), one => new PoolId(one.Pool))];

    /// <summary>Returns the writers that share the image, or its owner in their form.</summary>
    public WriterRecord[] ListWriters() => !Owned ? Writers.Open :
    [
        new()
        {
            Generation = OwnerGeneration,
            Instance = UuidBytes.ToBytes(OwnerInstance),
            Description = OwnerDescription,
            Process = OwnerProcess,
            Host = OwnerHost,
            Client = OwnerClient,
            AcquiredMs = AcquiredMillis,
        },
    ];

    /// <summary>Returns the bans that have not ended.</summary>
    public BanRecord[] ListBans(long wallMillis) => Array.FindAll(
    [
        .. Writers.EarlierBans,
        new BanRecord { UntilMs = BannedUntilMillis, Host = BannedHost, Instance = UuidBytes.ToBytes(BannedInstance) },
    ], one => one.UntilMs > wallMillis);

    public bool HasWriter(ulong generation) => Owned ? generation == OwnerGeneration : Writers.IndexOf(generation) >= 0;

    /// <summary>Finds the owner, or one of several writers.</summary>
    public WriterRecord? FindWriter(ulong generation) => Array.Find(ListWriters(), one => one.Generation == generation);

    /// <summary>Returns the image after the monitors have ended its owner, or some of its writers. The PGs learn of
    /// that from the next one.</summary>
    /// <param name="staying">Writers that go on.</param>
    public ImageInfo EndWriters(params WriterRecord[] staying) => this with
    {
        Owned = false,
        OwnerGeneration = OwnerGeneration + 1,
        Writers = Writers with { Open = staying, StraysUpTo = OwnerGeneration },
    };

    /// <summary>Returns the image with a smaller size.</summary>
    public ImageInfo CutTo(long sizeBytes)
    {
        List<ImageCut> cuts = [.. Cuts];
        _ = cuts.RemoveAll(cut => cut.SizeBytes >= sizeBytes);
        if (cuts.Count == ClusterLimits.MaxImageCuts) { cuts.RemoveAt(0); }
        cuts.Add(new ImageCut(SizeGeneration + 1, sizeBytes));
        return this with { SizeBytes = sizeBytes, SizeGeneration = SizeGeneration + 1, Cuts = cuts };
    }

    /// <summary>Returns the size up to which data from a given size generation is still valid. The image was cut to
    /// that size since, even if it has grown again.</summary>
    public long KeptSince(ulong sizeGeneration)
    {
        foreach (ImageCut cut in Cuts)
        {
            if (cut.SizeGeneration > sizeGeneration) { return cut.SizeBytes; }
        }
        return SizeBytes;
    }

    public byte[] ToBytes()
    {
        ImageRecord record = ToRecord();
        Snapshots.WriteTo(record);
        Writers.WriteTo(record);
        Attachments.WriteTo(record);
        foreach (ImageCut cut in Cuts)
        {
            record.Cuts.Add(new ImageCutRecord { SizeGeneration = cut.SizeGeneration, SizeBytes = cut.SizeBytes });
        }
        return record.ToByteArray();
    }

    private ImageRecord ToRecord() => new()
    {
        Id = Id.Value,
        Name = Name,
        Pool = Pool.Value,
        SizeBytes = SizeBytes,
        SectorBytes = SectorSize.ToField(SectorBytes),
        SizeGeneration = SizeGeneration,
        Shrinking = IsShrinking,
        Unfinished = Unfinished,
        Limits = { Limits.Records },
        Ancestors = { Ancestors },
        FlattenedAt = FlattenedAt,
        Retired = IsRetired,
        Emptied = IsEmptied,
        StandbyOf = StandbyOf,
        WithdrawnAt = WithdrawnAt,
        TrashedMs = Trash?.SinceMillis ?? 0,
        TrashEndsMs = Trash?.EndsMillis ?? 0,
        TrashEndsUptimeMs = Trash?.EndsUptimeMillis ?? 0,
        ClosedGeneration = ClosedGeneration,
        Cipher = Encryption?.Cipher ?? 0,
        KeyCheck = Encryption?.Check ?? 0,
        CreatedMs = CreatedMillis,
        State = State == ImageState.Purging ? ImageRecordState.ImagePurging : ImageRecordState.ImageReady,
        OwnerGeneration = OwnerGeneration,
        Owned = Owned,
        OwnerInstance = UuidBytes.ToBytes(OwnerInstance),
        OwnerDescription = OwnerDescription,
        OwnerProcess = OwnerProcess,
        OwnerHost = OwnerHost,
        OwnerClient = OwnerClient,
        OwnerFeatures = Owned ? Previous.ClientFeatures : 0,
        OwnerFeaturesOf = Owned ? OwnerGeneration : 0,
        AcquiredMs = AcquiredMillis,
        BannedUntilMs = BannedUntilMillis,
        BannedHost = BannedHost,
        BannedInstance = BannedInstance == Guid.Empty ? ByteString.Empty : UuidBytes.ToBytes(BannedInstance),
    };
}
