using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Settings;

/// <summary>Keeps an OSD off a disk that another machine uses (docs/design/devices.md, "Disks that two machines
/// see"). Refusals are <see cref="OperatorException"/>s.</summary>
/// <param name="Machine">Full name of this machine.</param>
/// <param name="Host">Its name in the cluster, by --host or its host's key; null = it has no other.</param>
/// <param name="IsForced">True if the operator vouches that no other machine runs the OSD.</param>
internal sealed record DiskClaim(string Machine, string? Host, bool IsForced)
{
    private const long WatchNanos = Units.NanosPerSecond;

    /// <summary>Time in which another machine notices that it has lost the disk, and its writes end.</summary>
    private const long HandOverNanos = 5 * WatchNanos;

    /// <summary>Marks the disk as this machine's. Afterwards no other machine that watches the mark writes.</summary>
    /// <param name="ask">Gets the OSD's record from the monitors; null = they do not tell.</param>
    public async ReactorTask TakeAsync(Reactor reactor, IBlockDevice device, DeviceLabel label,
        Func<ReactorTask<OsdInfo?>> ask)
    {
        MachineMark? mark = await MachineMark.ReadAsync(device, label.Device);
        if (mark?.Machine != Machine)
        {
            OsdInfo? osd = await ask();
            Require(label.NodeId, mark?.Machine, osd);
            // Another machine may have come first while the monitors were asked.
            MachineMark? now = await MachineMark.ReadAsync(device, label.Device);
            if (now is not null && now.Machine != mark?.Machine) { throw Overtaken(label.NodeId, now.Machine); }
            // Only one machine can say this, and all others wait.
            bool isOwn = mark is null && LastMachineOf(osd) == Machine;
            mark = new MachineMark(Machine, IsPending: !isOwn);
            await WriteAsync(mark, device, label);
        }
        // A start that was cut short while it waited has left its mark pending.
        if (!mark.IsPending || Sabotage.Is(SabotageKind.DiskTakenAtOnce)) { return; }
        await reactor.Delay(HandOverNanos);
        if (await FindRivalAsync(device, label) is { } rival) { throw Overtaken(label.NodeId, rival); }
        await WriteAsync(new MachineMark(Machine), device, label);
    }

    /// <summary>Returns when another machine has taken the disk. The OSD must then end without a further write.
    /// </summary>
    /// <returns>The reason, for the operator.</returns>
    public async ReactorTask<string> WatchAsync(Reactor reactor, IBlockDevice device, DeviceLabel label)
    {
        while (true)
        {
            await reactor.Delay(WatchNanos);
            if (await FindRivalAsync(device, label) is { } rival) { return Overtaken(label.NodeId, rival).Message; }
        }
    }

    /// <summary>Throws unless this machine may take a disk that it has not marked.</summary>
    /// <param name="marked">Machine that has marked it; null = none has.</param>
    /// <param name="osd">Null = the monitors do not tell.</param>
    public void Require(uint id, string? marked, OsdInfo? osd)
    {
        string former = marked ?? LastMachineOf(osd);
        if (former.Length == 0 || former == Machine) { return; }
        string refusal = RefusalOf(id, former), move = $"'fastblock osd move {id} --host {Host ?? Machine}'";
        if (osd is null)
        {
            if (IsForced) { return; }
            throw new OperatorException(ExitCode.NoConnection, $"{refusal}. The monitors could not be asked whether "
                + "it has moved. If no other machine runs it, start it once with --take-disk");
        }
        bool isMoved = IsForced || osd.Host == Host || HostName.IsNameOf(osd.Host, Machine);
        if (osd.Up && osd.RunsOn != Machine)
        {
            // After a quick move or a new name, the monitors soon take it for down. Units retry after this exit code.
            throw new OperatorException(isMoved ? ExitCode.Failed : ExitCode.WrongState,
                $"{refusal}. It still runs there. If it is to move, stop it, and run {move}");
        }
        if (isMoved) { return; }
        throw new OperatorException(ExitCode.WrongState,
            $"{refusal}. If it has moved here, run {move}, and start it again");
    }

    private static string RefusalOf(uint id, string machine) =>
        $"osd: this is the disk of osd.{id} on {machine}, and two OSDs on one disk destroy its data";

    private static OperatorException Overtaken(uint id, string machine) =>
        new(ExitCode.WrongState, $"{RefusalOf(id, machine)}. That machine has just taken it");

    private async ReactorTask<string?> FindRivalAsync(IBlockDevice device, DeviceLabel label) =>
        await MachineMark.ReadAsync(device, label.Device) is { Machine: string name } && name != Machine ? name : null;

    private static async ReactorTask WriteAsync(MachineMark mark, IBlockDevice device, DeviceLabel label)
    {
        Errno status = await mark.WriteAsync(device, label.Device);
        if (status is not Errno.None) { throw OperatorException.FromErrno(status, "osd: the disk cannot be written"); }
    }

    private static string LastMachineOf(OsdInfo? osd) =>
        osd is { RunsOn.Length: > 0 } ? osd.RunsOn : osd?.PlacedOn ?? "";
}
