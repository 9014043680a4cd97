using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Cluster;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Controller;

/// <summary>Makes volumes: empty, from a snapshot, or from a volume. A repeated call does the missing steps.</summary>
internal sealed class VolumeCreation(ClusterLink cluster, Catalog catalog, BusyNames busy, VolumeRemoval removal)
{
    /// <summary>A new clone with this number of ancestors is flattened, so that chains never reach the limit.</summary>
    private const int DeepAncestors = 6;

    public VolumeAnswer Create(CreateVolumeCall call)
    {
        Wish wish = new(call);
        using IDisposable held = busy.Hold($"{wish.Spec}");
        KnownVolume? old = catalog.Find(wish.Spec);
        if (old is not null && wish.WhyNot(old) is { } why) { throw Refusal.Exists($"{wish.Spec} exists, but {why}"); }
        try
        {
            if (old is null) { Make(wish); }
        }
        finally { RemoveHelper(wish); }
        KnownVolume volume = old ?? catalog.Volume($"{wish.Spec}");
        try { wish.Class.Limit(cluster, wish.Spec); }
        catch (OperatorException error) when ((old is null || IsUnused(old))
            && error.Code is ExitCode.Usage or ExitCode.Permission or ExitCode.WrongState)
        {
            removal.Remove(volume); // after such an answer, the caller never deletes the volume
            throw;
        }
        if (NeedsCopy(volume, call)) { Flatten(volume, call, isNew: old is null); }
        Volume made = new() { Id = $"{wish.Spec}", SizeBytes = volume.Image.SizeBytes, Source = call.Source };
        return new VolumeAnswer { Volume = made };
    }

    /// <summary>Until a clone is flat, its key reveals that of its source. So one with another key is never handed
    /// out before that.</summary>
    private bool NeedsCopy(KnownVolume volume, CreateVolumeCall call) => volume.Image.AncestorsOf(0) switch
    {
        { Length: >= DeepAncestors } => true,
        [{ WrappedKey.IsEmpty: false }, ..] => new VolumeKeys(cluster, call.Secrets).DifferFromParent,
        _ => false,
    };

    /// <summary>True for a volume that a killed call may have left, and that has no data. A clone may be the last
    /// copy of its source.</summary>
    private static bool IsUnused(KnownVolume volume) =>
        volume.Image is { MayHaveData: false, Attachments.All: [], Snapshots.Live: [] };

    private void Make(Wish wish)
    {
        CreateVolumeCall call = wish.Call;
        ImageCreateRequest create = new()
        {
            Pool = wish.Spec.Pool,
            Name = wish.Spec.Image,
            Writers = Array.Exists(wish.Uses, use => use.IsShared) ? ClusterLimits.MaxWriters : 1u,
            Labels = { CsiLabels.For(call.Name, "pvc", call.Parameters) },
            IfMissing = true, // the request of a killed driver may still arrive
        };
        KnownVolume? parent = null;
        if (wish.Source is null)
        {
            create.SizeBytes = VolumeClass.SizeIn(call.Size, wish.Uses.Max(use => use.LeastBytes), hasContents: false);
        }
        else
        {
            (parent, SnapshotStatus from) = call.Source.Volume is null ? catalog.Snapshot(wish.Source) : Freeze(wish);
            if ((parent.Image.Encryption is not null) != (wish.Class.IsEncrypted ?? false))
            {
                throw Refusal.Invalid($"the class must be encrypted if {wish.Source} is, and only then");
            }
            create.SizeBytes = VolumeClass.SizeIn(call.Size, from.Record.SizeBytes, hasContents: true);
            create.Parent = new AncestorRecord { Image = parent.Id, Snapshot = from.Record.Id };
            create.Labels[CsiLabels.Source] = wish.Source;
            if (Array.Exists(wish.Uses, use => use.OnlyReadsFiles))
            {
                create.Labels[CsiLabels.Replay] = CsiLabels.ReplayIsDue;
            }
        }
        if (wish.Class.IsEncrypted is true) { new VolumeKeys(cluster, call.Secrets).Encrypt(create, parent); }
        try { cluster.Ask($"{wish.Spec} is not ready", () => cluster.Images.CreateAsync(create)); }
        catch (OperatorException error) when (error.Reason is ErrorCode.NoPool or ErrorCode.TooDeep)
        {
            throw Refusal.Invalid(error.Message);
        }
    }

    /// <summary>Takes the snapshot for the clone of a volume. The source is not held, so that many clones can be made
    /// at once. It is looked up again, since a deletion may have discarded its contents meanwhile.</summary>
    private (KnownVolume Volume, SnapshotStatus Snapshot) Freeze(Wish wish)
    {
        SnapshotName helper = new() { Image = catalog.Volume(wish.Source!).Id, Name = CsiNames.HelperFor(wish.Spec) };
        catalog.TakeSnapshots(new SnapshotCreateRequest { Snapshots = { helper } });
        KnownVolume source = catalog.Volume(wish.Source!);
        return (source, catalog.FindSnapshot(source, helper.Name)
            ?? throw Refusal.Of(StatusCode.Aborted, $"{source.Spec} is being deleted"));
    }

    /// <summary>The monitors keep a removed snapshot for as long as its clone needs it.</summary>
    private void RemoveHelper(Wish wish)
    {
        if (wish.Call.Source?.Volume is not { } named || catalog.Find(CsiNames.Volume(named.Id)) is not { } source)
        {
            return;
        }
        removal.RemoveSnapshot(source, CsiNames.HelperFor(wish.Spec));
    }

    private void Flatten(KnownVolume volume, CreateVolumeCall call, bool isNew)
    {
        try
        {
            using VolumeContents contents =
                VolumeContents.Open(cluster, volume, ImageOpenMode.ReadOnly, new VolumeKeys(cluster, call.Secrets));
            contents.Flatten();
        }
        catch (OperatorException error) when (isNew && error.Reason is ErrorCode.NoSpace)
        {
            removal.Remove(volume); // after such an answer, the caller never deletes the volume
            throw;
        }
        catch (OperatorException error)
        {
            throw Refusal.Of(StatusCode.Unavailable, error.Message); // tells the caller that the volume may exist
        }
    }

    /// <summary>A checked call.</summary>
    private sealed class Wish
    {
        public Wish(CreateVolumeCall call)
        {
            (Call, Class) = (call, new VolumeClass(call.Parameters, call.Attributes));
            Uses = call.Capabilities.Count > 0 ? [.. call.Capabilities.Select(one => VolumeUse.Supported(one))]
                : throw Refusal.Invalid("the volume's capabilities are missing");
            Spec = new ImageSpec(Refusal.Required(Class.Pool ?? "", "parameter 'pool'"), CsiNames.Fit(call.Name));
            Source = call.Source is null ? null
                : Refusal.Required((call.Source.Snapshot ?? call.Source.Volume)?.Id ?? "", "source's id");
        }

        public CreateVolumeCall Call { get; }
        public VolumeClass Class { get; }
        public VolumeUse[] Uses { get; }
        public ImageSpec Spec { get; }
        public string? Source { get; }

        /// <returns>Null if the image is the result of an equal call.</returns>
        public string? WhyNot(KnownVolume old) =>
            !old.Labels.ContainsKey(CsiLabels.Name) ? "the driver has not made it"
            : old.IsDeleted ? "only for the snapshots of a deleted volume"
            : old.Labels.GetValueOrDefault(CsiLabels.Source) != Source ? "its source differs"
            : old.Image.SizeBytes is var size && (size < Call.Size?.LeastBytes
                || (Call.Size?.MostBytes > 0 && size > Call.Size.MostBytes)) ? $"it has {size} bytes"
            : Class.WhyNot(old, Uses);
    }
}
