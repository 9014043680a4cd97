using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;
using Google.Protobuf;

namespace Fastblock.Roles.Osd.Commands;

/// <summary>Prepares a device: asks the monitors for an id, and records on the device which OSD and cluster it belongs
/// to.</summary>
internal static class OsdMkfs
{
    /// <summary>Place of a new OSD, sent to the monitors once.</summary>
    /// <param name="Shards">0 = the cluster's default.</param>
    internal sealed record Place(string Host, string Rack, ulong Weight, int Shards = 0)
    {
        /// <summary>Empty = the class that the OSD detects at its first start.</summary>
        public string DeviceClass { get; init; } = "";
    }

    /// <summary>An OSD that the monitors know, and that is not on its device yet.</summary>
    /// <param name="Key">Its key; null if the cluster has given it no certificate.</param>
    internal sealed record Registered(FormatOptions Format, NodeKeyBlock? Key);

    /// <summary>Registers a new device with the cluster. Nothing is written to it.</summary>
    /// <param name="device">A new, random uuid.</param>
    public static async ReactorTask<Registered> RegisterAsync(
        ClusterSession session, Guid device, long sizeBytes, Place place, bool force)
    {
        OsdNewRequest request = RequestOf(device, sizeBytes, place);
        // without OpenSSL, the OSD gets its key when it starts with it
        SigningKey? key = OpenSslLibrary.WhyMissing is null ? SigningKey.Create(KernelSecrets.Instance) : null;
        if (key is not null) { request.PublicKey = ByteString.CopyFrom(key.Public.ToBytes()); }
        ControlReply reply = await session.AskAsync(new ControlRequest { OsdNew = request }, "osd mkfs");
        OsdNewResult result = reply.OsdNewResult;
        bool isUuid = UuidBytes.TryRead(result.ClusterUuid, out Guid cluster);
        if (!isUuid || result.Shards == 0 || result.Certificate.Length > NodeKeyBlock.MaxCertificateBytes
            || result.Authority.Length is not (0 or NodeKeyBlock.KeyBytes))
        {
            throw new OperatorException(ExitCode.Failed, "osd mkfs: the monitors gave an answer that makes no sense");
        }
        FormatOptions format = new()
        {
            Cluster = cluster,
            Kind = NodeKind.Osd,
            NodeId = result.Id,
            Device = device,
            Shards = (int)result.Shards,
            HasMargins = true,
            CreatedWallMillis = session.Reactor.Clock.WallMillis,
            Force = force,
        };
        return new Registered(format, key is null || result.Certificate.IsEmpty ? null : new NodeKeyBlock
        {
            Secret = key.Secret.ToArray(),
            Authority = result.Authority.ToByteArray(),
            Certificate = result.Certificate.ToByteArray(),
            Sequence = 1,
        });
    }

    /// <summary>Asks whether the monitors would give out an id, and throws if they would not. After that, only an
    /// unexpected failure can stop mkfs, so the device may be written to.</summary>
    public static async ReactorTask CheckAsync(ClusterSession session, Guid device, long sizeBytes, Place place)
    {
        OsdNewRequest request = RequestOf(device, sizeBytes, place);
        request.CheckOnly = true;
        _ = await session.AskAsync(new ControlRequest { OsdNew = request }, "osd mkfs");
    }

    /// <summary>Overwrites a device with an OSD that the monitors know, and that has never run. It gets a new key.
    /// </summary>
    public static async ReactorTask RemakeAsync(ClusterSession session, IBlockDevice device, OsdInfo osd)
    {
        Place place = new(osd.Host, osd.Rack, osd.Weight);
        Registered made = await RegisterAsync(session, osd.Device, device.SizeBytes, place, force: true);
        Errno status = await MkfsMark.WriteAsync(device, NodeKind.Osd, made.Format.Cluster, osd.Device);
        if (status is Errno.None)
        {
            await FormatAsync(session.Reactor, device, made);
            status = await MkfsMark.ClearAsync(device);
        }
        if (status is not Errno.None) { throw OperatorException.FromErrno(status, "the device cannot be written"); }
    }

    private static OsdNewRequest RequestOf(Guid device, long sizeBytes, Place place) => new()
    {
        DeviceUuid = UuidBytes.ToBytes(device),
        Host = place.Host,
        Rack = place.Rack,
        DeviceClass = place.DeviceClass,
        Machine = HostName.Full,
        Weight = place.Weight,
        Shards = (uint)place.Shards,
        SizeBytes = sizeBytes,
    };

    /// <summary>Clears the margins. Writes the key, then superblocks, empty logs and the label: an OSD with a label
    /// has its key.</summary>
    public static async ReactorTask FormatAsync(Reactor reactor, IBlockDevice device, Registered osd)
    {
        Errno cleared = await Margins.ClearAsync(device);
        if (cleared is not Errno.None)
        {
            throw OperatorException.FromErrno(cleared, "osd mkfs: the ends of the device cannot be cleared");
        }
        Errno written = osd.Key is null ? Errno.None
            : await osd.Key.WriteAsync(device, osd.Format.Device, device.SizeBytes);
        if (written is not Errno.None)
        {
            throw OperatorException.FromErrno(written, "osd mkfs: the key cannot be written");
        }
        LabelResult result = await LabelledDevice.FormatAsync(reactor, device, osd.Format);
        if (result.Status != LabelStatus.Ok)
        {
            throw new OperatorException(DeviceFile.CodeOf(result.Status), result.Text);
        }
    }
}
