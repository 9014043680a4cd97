using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images.Gates;
using Fastblock.Roles.Client.Images.Limits;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Client.Images;

/// <summary>What all parts of an <see cref="ImageClient"/> know about their image. It decides nothing
/// (docs/internals/HACKING.md, "Large classes").</summary>
internal sealed class OpenImage
{
    private ulong _sizeGeneration;

    /// <summary>POOL/IMAGE or POOL/IMAGE@SNAPSHOT, as it was opened.</summary>
    public string Name { get; set; } = "";

    /// <summary>POOL/IMAGE, by which keys and rights go.</summary>
    public string LiveName => Name.Split('@')[0];

    /// <summary>The snapshot that is open; null = the live image.</summary>
    public SnapshotRecord? Snapshot { get; set; }

    public ChangeGate Gate { get; set; } = new();

    public IoLimiter Limiter { get; set; } = new();

    /// <summary>The clone for which this snapshot is read; none = it was opened by its name.</summary>
    public ImageId Heir { get; set; }

    /// <summary>The newest map by which an OSD has denied the image, the snapshot or the right to them.</summary>
    public Epoch DeniedAt { get; set; }

    /// <summary>True once a PG has told of a flatten. A cut may then have freed objects that the owner has never
    /// touched.</summary>
    public bool IsFlatAtOsds { get; set; }

    /// <summary>The ancestors of what is open.</summary>
    public AncestorRecord[] Ancestors => Info.AncestorsOf(Snapshot?.Id ?? 0);

    /// <summary>Generations of the other writers when this one began; null = it has the image alone.</summary>
    public ulong[]? Fellows { get; set; }

    /// <summary>True if sessions are opened only to end older ones. A PG with a newer one has done that.</summary>
    public bool OnlyFences { get; init; }

    /// <summary>The epoch that a fence of readers logs; 0 = this is none.</summary>
    public ulong WithdrawnAt { get; init; }

    /// <summary>True if no other client can change the contents.</summary>
    public bool IsSoleWriter => Generation != 0 && Fellows is null;

    /// <summary>The highest owner generation of which a PG has told.</summary>
    public ulong GenerationAtOsds { get; set; }

    /// <summary>True if this client reads a live image that, as far as it knows, no client can change.</summary>
    public bool ReadsClosedImage => Snapshot is null && Generation == 0 && !Info.HasWriters
        && Info.ClosedGeneration == Info.OwnerGeneration && GenerationAtOsds <= Info.OwnerGeneration;

    /// <summary>The newest record of the image that the map has shown.</summary>
    public ImageInfo Info { get; private set; } = new();

    public ImageId Id => Info.Id;
    public long SizeBytes { get; private set; }
    public ClientState State { get; set; }
    public bool IsClosing { get; set; }

    /// <summary>Status with which all I/O ends from now on; None = the image serves.</summary>
    public Errno Fault { get; set; }

    public string FaultText { get; set; } = "";

    /// <summary>True if the client is neither closing nor has a fault.</summary>
    public bool IsUsable => Fault == Errno.None && !IsClosing;

    public bool IsReadOnly { get; set; } = true;

    /// <summary>The owner generation, or 0 for a reader. Requests for data carry it.</summary>
    public ulong Generation { get; set; }

    /// <summary>Owner generation that the monitors have granted, or 0. Session requests carry it. After a change of
    /// roles, <see cref="Generation"/> follows once every PG has the session.</summary>
    public ulong GrantedGeneration { get; set; }

    /// <summary>True if another client of this process has opened the image, and holds ownership and
    /// sessions.</summary>
    public bool HasJoined { get; set; }

    /// <summary>Null for an image that is stored as it is written.</summary>
    public ImageCipher? Cipher { get; set; }

    /// <summary>The objects that may hold data.</summary>
    public StoredObjects Stored { get; set; } = new();

    /// <summary>Takes the objects that the lists under way name.</summary>
    public StoredObjects? Listed { get; set; }

    /// <summary>Snapshot since which the objects of those lists have changed; 0 = they hold data.</summary>
    public ulong ListedSince { get; set; }

    /// <summary>Sums of all cores, for the renewals; null until the image is opened or joined.</summary>
    public IoMeter? Meter { get; set; }

    public ImageClientStats Stats { get; set; } = new();

    /// <summary>Takes the image's record from the map. A new monitor may be behind the previous one: within one
    /// generation the larger size is the newer one.</summary>
    public void Follow(ImageInfo image)
    {
        if (image.Changed >= Info.Changed) { Info = image; }
        if (image.SizeGeneration < _sizeGeneration) { return; }
        SizeBytes = Snapshot?.SizeBytes
            ?? (image.SizeGeneration > _sizeGeneration ? image.SizeBytes : Math.Max(SizeBytes, image.SizeBytes));
        _sizeGeneration = image.SizeGeneration;
    }

    /// <summary>Returns the option of 'auth rights' that allows I/O to this image.</summary>
    public string RightTo(bool isRead) => $"--{(isRead ? "read" : "write")} {LiveName}";
}
