using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Mon.Commands;

/// <summary><c>fastblock mon add</c>: prepares a file or block device for one more monitor of a running cluster, and
/// registers it. The monitor joins when it is started on the device.</summary>
internal static class MonAddCommand
{
    public static Command Create()
    {
        Option<string> device = new("--device", "-d")
        {
            Description = "File or block device to prepare; a file is made if there is none.",
            HelpName = "PATH",
            Required = true,
        };
        Option<string> address = new("--address")
        {
            Description = "Where the new monitor will listen: what all others know it by.",
            HelpName = "ADDR:PORT",
            Required = true,
        };
        Option<string?> size = MonMkfsCommand.NewSizeOption();
        Option<bool> force = new("--force")
        {
            Description = "Overwrite a device that belongs to a cluster, for example that of a removed monitor, or "
                + "holds anything else.",
        };
        ManualCommand add = new("add",
            "Prepare a device for one more monitor of a running cluster, and get an id for it.",
            "fastblock mon add --device /var/lib/fastblock/mon --address 10.0.0.4:7300 --mon 10.0.0.1:7300",
            "fastblock mon --device /var/lib/fastblock/mon");
        foreach (Option option in (Option[])[device, address, size, force]) { add.Options.Add(option); }
        return add.Does(parsed =>
        {
            string path = parsed.GetRequiredValue(device);
            NetAddress own = CommonOptions.Address(parsed.GetRequiredValue(address), MonNames.PortDefault, "--address");
            long? bytes = parsed.GetValue(size) is string text ? DeviceFile.ParseSize(text) : null;
            return ClusterSession.Run(parsed, session => RunAsync(session, path, own, bytes, parsed.GetValue(force)));
        });
    }

    private static async ReactorTask<ExitCode> RunAsync(ClusterSession session, string path, NetAddress address,
        long? newBytes, bool force)
    {
        Guid store = Guid.NewGuid();
        // A refusal leaves the device as it was, and no id is spent.
        long records = (await AskAsync(session, store, address, null, checkOnly: true)).MonAddResult?.RecordBytes ?? 0;
        bool made = MonMkfsCommand.MakeFile(path, MonMkfsCommand.FileBytesFor(records, newBytes));
        try
        {
            using UringFile opened = DeviceFile.Open(path, "mon add");
            UringDevice device = new(session.Reactor, opened);
            await MonMkfsCommand.RefuseUsedAsync(device, path, "mon add", force);
            // without OpenSSL, the monitor gets its key when it starts with it
            SigningKey? key = OpenSslLibrary.WhyMissing is null ? SigningKey.Create(KernelSecrets.Instance) : null;
            ControlReply reply = await AskAsync(session, store, address, key, checkOnly: false);
            MonMkfs what = Mkfs(reply, store, key);
            LabelResult result = await what.RunMarkedAsync(session.Reactor, device);
            if (result.Status is not LabelStatus.Ok)
            {
                throw new OperatorException(DeviceFile.CodeOf(result.Status),
                    $"mon add: {path}: {result.Text}; 'fastblock mon rm {what.Id.Value}' takes back what the "
                        + $"cluster has noted");
            }
            MonMkfsCommand.Print(path, what, session.Json);
            return ExitCode.Ok;
        }
        catch (OperatorException) when (made)
        {
            File.Delete(path);
            throw;
        }
    }

    private static ReactorTask<ControlReply> AskAsync(ClusterSession session, Guid store, NetAddress address,
        SigningKey? key, bool checkOnly) =>
        session.AskAsync(new ControlRequest
        {
            MonAdd = new MonAddRequest
            {
                StoreUuid = UuidBytes.ToBytes(store),
                Features = Previous.MonFeatures,
                Level = Levels.Own,
                Address = address.ToString(),
                CheckOnly = checkOnly,
                PublicKey = KeyBytes.Of(key?.Public ?? default),
            },
        }, "mon add");

    private static MonMkfs Mkfs(ControlReply reply, Guid store, SigningKey? key)
    {
        MonAddResult added = reply.MonAddResult ?? throw Malformed();
        List<MonInfo> mons = [];
        foreach (MonRecord record in added.Mons)
        {
            if (!MonInfo.TryRead(record, out MonInfo? mon)) { throw Malformed(); }
            mons.Add(mon);
        }
        if (!UuidBytes.TryRead(added.ClusterUuid, out Guid cluster) || cluster == Guid.Empty || mons.Count == 0
            || added.Certificate.Length > NodeKeyBlock.MaxCertificateBytes
            || added.Authority.Length is not (0 or NodeKeyBlock.KeyBytes))
        {
            throw Malformed();
        }
        return new MonMkfs
        {
            Cluster = cluster,
            Id = new MonId(added.Id),
            Joins = mons,
            JoinsRevision = reply.Revision,
            Shards = (int)added.Shards,
            Store = store,
            Key = key is null || added.Certificate.IsEmpty ? null : new NodeKeyBlock
            {
                Secret = key.Secret.ToArray(),
                Authority = added.Authority.ToByteArray(),
                Certificate = added.Certificate.ToByteArray(),
                Sequence = 1,
            },
            Force = true, // already checked
            CreatedWallMillis = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
        };
    }

    private static OperatorException Malformed() =>
        new(ExitCode.Failed, "mon add: the monitors' answer makes no sense to this version");
}
