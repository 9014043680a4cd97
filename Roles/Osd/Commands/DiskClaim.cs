using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Commands;

/// <summary>Keeps an OSD off a disk that another machine uses, before anything is written to it
/// (docs/design/devices.md, "Disks that two machines see").</summary>
/// <param name="Machine">Full name of this machine.</param>
/// <param name="Host">Name under which this machine has joined; null = it has not.</param>
/// <param name="IsHostGiven">True if the operator has said with --host that the OSD is in a new place.</param>
internal sealed record DiskClaim(string Machine, string? Host, bool IsHostGiven)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>Marks the disk as this machine's, or throws an <see cref="OperatorException"/>.</summary>
    public static void Take(UringFile disk, FastblockConfig config, bool isHostGiven)
    {
        bool isRead = LabelPeek.TryRead(disk.Path, out LabelResult found) is Errno.None;
        // The start itself explains what is wrong with such a disk.
        if (!isRead || found is not { Status: LabelStatus.Ok, Label: { Kind: NodeKind.Osd } label }) { return; }
        string? marked = MachineMark.Read(disk, label.Device);
        if (marked == HostName.Full) { return; }
        OsdInfo? osd = TryAsk(config, label, out string? host);
        new DiskClaim(HostName.Full, host, isHostGiven).Require(label.NodeId, marked, osd);
        MachineMark.Write(disk, label.Device, HostName.Full);
    }

    /// <summary>Throws unless this machine may take a disk that it has not marked.</summary>
    /// <param name="marked">Machine that has marked it; null = none has.</param>
    /// <param name="osd">Null = the monitors do not tell.</param>
    public void Require(uint id, string? marked, OsdInfo? osd)
    {
        string former = marked ?? LastMachineOf(osd);
        if (former.Length == 0 || former == Machine) { return; }
        string refusal = $"osd: this is the disk of osd.{id} on {former}, and two OSDs on one disk destroy its data";
        bool isMoved = IsHostGiven || (osd is not null && (osd.Host == Host || HostName.IsNameOf(osd.Host, Machine)));
        if (osd is { Up: true } && osd.RunsOn != Machine)
        {
            // After a quick move or a new name, the monitors soon take it for down. Units retry after this exit code.
            throw new OperatorException(isMoved ? ExitCode.Failed : ExitCode.WrongState,
                $"{refusal}. It still runs there. If it is to move, stop it, and run {MoveCommand(id)}");
        }
        if (isMoved) { return; }
        throw osd is null
            ? new OperatorException(ExitCode.NoConnection, $"{refusal}. If it has moved here, run {MoveCommand(id)}. "
                + "The monitors could not be asked: without them, start it with --host NAME")
            : new OperatorException(ExitCode.WrongState,
                $"{refusal}. If it has moved here, run {MoveCommand(id)}, and start it again");
    }

    private string MoveCommand(uint id) => $"'fastblock osd move {id} --host {Host ?? Machine}'";

    private static string LastMachineOf(OsdInfo? osd) =>
        osd is { RunsOn.Length: > 0 } ? osd.RunsOn : osd?.PlacedOn ?? "";

    /// <summary>Asks with the key of this machine, since the OSD's own is not loaded yet.</summary>
    /// <returns>Null if the monitors do not answer, or do not know the disk.</returns>
    private static OsdInfo? TryAsk(FastblockConfig config, DeviceLabel label, out string? host)
    {
        OsdInfo? known = null;
        host = null;
        try
        {
            string folder = Path.GetDirectoryName(config.Cluster.KeyPlaces?.ConfigFile) ?? "";
            string key = Path.Combine(folder, KeyPlaces.HostFileName);
            if (File.Exists(key)) { host = HostClients.HostOf(KeyReader.Read(key, out _).Name); }
            _ = ClusterSession.Run(config, json: false, Patience, async session =>
            {
                known = (await session.LayoutAsync()).Osds.Find(osd => osd.Device == label.Device);
                return ExitCode.Ok;
            });
            return known;
        }
        catch (OperatorException)
        {
            return null;
        }
    }
}
