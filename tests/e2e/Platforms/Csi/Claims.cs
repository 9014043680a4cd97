using Fastblock.Native.Base;
using Fastblock.Roles.Csi.Proto;

namespace Fastblock.Tests.E2e.Platforms.Csi;

/// <summary>The usual calls, as the side-cars send them.</summary>
internal static class Claims
{
    public const string Pool = "k8s";
    public const long Bytes = 32 * Units.MiB;

    public static Capability Block(AccessMode mode = AccessMode.NodeWrites) =>
        new() { Block = new(), Mode = new() { Value = (int)mode } };

    public static Capability Files(string type = "", AccessMode mode = AccessMode.NodeWrites) =>
        new() { Mount = new() { FsType = type }, Mode = new() { Value = (int)mode } };

    /// <param name="from">A volume or a snapshot.</param>
    public static CreateVolumeCall Claim(string name, string? from = null, Capability? use = null, long bytes = Bytes)
    {
        CreateVolumeCall call = new() { Name = name, Size = new() { LeastBytes = bytes } };
        call.Capabilities.Add(use ?? Block());
        call.Source = from is null ? null
            : from.Contains('@') ? new() { Snapshot = new() { Id = from } } : new() { Volume = new() { Id = from } };
        return call.With("pool", Pool);
    }

    public static CreateVolumeCall With(this CreateVolumeCall call, string parameter, string value)
    {
        call.Parameters[parameter] = value;
        return call;
    }

    public static CreateVolumeCall Encrypted(this CreateVolumeCall call, string key)
    {
        call.Secrets["image-key"] = key;
        return call.With("encrypted", "true");
    }

    public static string Create(this CsiDriver csi, CreateVolumeCall call) =>
        csi.Call<VolumeAnswer>("CreateVolume", call).Volume.Id;

    /// <summary>Deletes volumes and snapshots.</summary>
    public static void Delete(this CsiDriver csi, params string[] ids)
    {
        foreach (string id in ids)
        {
            csi.Call(id.Contains('@') ? "DeleteSnapshot" : "DeleteVolume", new Named { Id = id });
        }
    }

    public static string Snap(this CsiDriver csi, string volume, string name) =>
        csi.Call<SnapshotAnswer>("CreateSnapshot", new CreateSnapshotCall { Volume = volume, Name = name }).Snapshot.Id;

    public static void Attach(this CsiDriver csi, string volume, string host, Capability? use = null) => csi.Call(
        "ControllerPublishVolume",
        new AttachCall { Volume = volume, Node = $"host/{host}", Capability = use ?? Block() });

    public static void Detach(this CsiDriver csi, string volume, string host) =>
        csi.Call("ControllerUnpublishVolume", At(volume, $"host/{host}"));

    public static long Expand(this CsiDriver csi, string volume, long bytes) => csi.Call<ExpandAnswer>(
        "ControllerExpandVolume", new ExpandCall { Volume = volume, Size = new() { LeastBytes = bytes } }).SizeBytes;

    public static PlaceCall At(string volume, string place) => new() { Volume = volume, Place = place };
}
