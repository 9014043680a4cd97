using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Settings;

/// <summary>Keeps an OSD off a disk that another machine may use (docs/design/devices.md, "Disks that two machines
/// see"). Refusals are <see cref="OperatorException"/>s.</summary>
/// <param name="Own">The mark of this machine.</param>
/// <param name="Host">Its name in the cluster, by --host or its host's key; null = it has no other.</param>
/// <param name="IsForced">True if the operator vouches that no other machine can write to the disk.</param>
internal sealed record DiskClaim(MachineMark Own, string? Host, bool IsForced)
{
    private const long WatchNanos = Units.NanosPerSecond;

    /// <summary>Time in which another machine notices that it has lost the disk, and its writes end.</summary>
    private const long HandOverNanos = 5 * WatchNanos;

    /// <summary>The path of the disk, for messages.</summary>
    public string Path { get; init; } = "DEVICE";

    private string Remedy =>
        $"run 'fastblock osd --take-disk --device {ShellText.Quote(Path)}' here, and start the OSD again";

    /// <summary>Marks the disk as this machine's. Afterwards no other machine writes to it.</summary>
    /// <param name="ask">Gets the OSD's record from the monitors; null = they do not tell.</param>
    public async ReactorTask TakeAsync(Reactor reactor, IBlockDevice device, DeviceLabel label,
        Func<ReactorTask<OsdInfo?>> ask)
    {
        MachineMark? mark = await MachineMark.ReadAsync(device, MarkPlace.User, label.Device);
        if (mark is null or { State: MarkState.Released } || IsRival(mark) || IsForced)
        {
            mark = await ReplaceAsync(mark, device, label, ask);
        }
        // A machine that was frozen in ReplaceAsync may have overwritten the mark of one that has won meanwhile.
        if (!Sabotage.Is(SabotageKind.DiskContenderIgnored)
            && await FindRivalAsync(device, MarkPlace.Contender, label) is { } contender)
        {
            throw new OperatorException(ExitCode.WrongState, $"{RefusalOf(label.NodeId, contender)}. Both machines "
                + $"have tried to take it at once. Power that one off or unplug the disk there, {Remedy}");
        }
        // A start that was cut short while it waited has left its mark pending.
        if (mark.State is not MarkState.Pending || Sabotage.Is(SabotageKind.DiskTakenAtOnce)) { return; }
        await reactor.Delay(HandOverNanos);
        if (await FindRivalAsync(device, MarkPlace.User, label) is { } rival) { throw Overtaken(label.NodeId, rival); }
        await WriteAsync(Own, device, MarkPlace.User, label);
    }

    /// <summary>Returns when another machine has taken the disk. The OSD must then end without a further write.
    /// </summary>
    /// <returns>The reason, for the operator.</returns>
    public async ReactorTask<string> WatchAsync(Reactor reactor, IBlockDevice device, DeviceLabel label)
    {
        while (true)
        {
            await reactor.Delay(WatchNanos);
            string? rival = await FindRivalAsync(device, MarkPlace.User, label);
            if (rival is not null) { return Overtaken(label.NodeId, rival).Message; }
        }
    }

    /// <summary>Lets other machines take the disk. The OSD must have ended its last write.</summary>
    public async ReactorTask ReleaseAsync(IBlockDevice device, DeviceLabel label)
    {
        if (await FindRivalAsync(device, MarkPlace.User, label) is not null) { return; }
        // A disk that has been pulled stays in use, which is safe.
        _ = await (Own with { State = MarkState.Released }).WriteAsync(device, MarkPlace.User, label.Device);
    }

    /// <summary>Throws unless this machine may take a disk that is not marked as its own.</summary>
    /// <param name="mark">Null = no machine has marked it.</param>
    /// <param name="osd">Null = the monitors do not tell.</param>
    public void Require(uint id, MachineMark? mark, OsdInfo? osd)
    {
        string former = mark?.Machine ?? LastMachineOf(osd);
        bool isNamesake = former == Own.Machine;
        if (former.Length == 0 || (isNamesake && !IsRival(mark))) { return; }
        string refusal = RefusalOf(id, mark is null ? former : NameOf(mark));
        string move = $"'fastblock osd move {id} --host {Host ?? Own.Machine}'";
        if (osd is null)
        {
            if (IsForced) { return; }
            throw new OperatorException(ExitCode.NoConnection, $"{refusal}. The monitors could not be asked whether "
                + $"it has moved. If no other machine can write to it, {Remedy}");
        }
        bool isMoved = IsForced || osd.Host == Host || (!isNamesake && HostName.IsNameOf(osd.Host, Own.Machine));
        if (osd.Up && (osd.RunsOn != Own.Machine || isNamesake))
        {
            // After a quick move or a new name, the monitors soon take it for down. Units retry after this exit code.
            string advice = IsForced ? "If that machine is off, repeat this once 'fastblock osd ls' shows it down"
                : $"If it is to move, stop it, and run {move}";
            throw new OperatorException(isMoved ? ExitCode.Failed : ExitCode.WrongState,
                $"{refusal}. It still runs there. {advice}");
        }
        if (!isMoved)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"{refusal}. If it has moved here, run {move}, and start it again");
        }
        // An OSD that counts as down may be frozen, and write as soon as it wakes.
        bool mayWrite = mark is null ? osd.RunsOn.Length > 0 : mark.State is not MarkState.Released;
        if (mayWrite && !IsForced && !Sabotage.Is(SabotageKind.DiskInUseTaken))
        {
            throw new OperatorException(ExitCode.WrongState, $"{refusal}. It has not released the disk there, and may "
                + "still write. Unless that is a former name of this machine, power it off or unplug the disk there. "
                + $"Then {Remedy}");
        }
    }

    /// <summary>Writes this machine's mark in place of <paramref name="found"/>, and returns it.</summary>
    private async ReactorTask<MachineMark> ReplaceAsync(MachineMark? found, IBlockDevice device, DeviceLabel label,
        Func<ReactorTask<OsdInfo?>> ask)
    {
        bool isOwn = found is { State: MarkState.Released } && !IsRival(found);
        if (!isOwn)
        {
            // Another contender stands in for a user's mark that cannot be read.
            MachineMark? contender = await MachineMark.ReadAsync(device, MarkPlace.Contender, label.Device);
            MachineMark? last = found ?? (IsRival(contender) ? contender : null);
            OsdInfo? osd = await ask();
            Require(label.NodeId, last, osd);
            isOwn = last is null && LastMachineOf(osd) == Own.Machine;
            // A needless contender would stop the winner's next start after a crash.
            await RequireUnchangedAsync();
        }
        // Of machines that take these steps at once, at most one is then still the contender, however long they stall.
        await WriteAsync(Own, device, MarkPlace.Contender, label);
        await RequireUnchangedAsync();
        MachineMark mark = Own with { State = isOwn ? MarkState.InUse : MarkState.Pending };
        await WriteAsync(mark, device, MarkPlace.User, label);
        return mark;

        async ReactorTask RequireUnchangedAsync()
        {
            MachineMark? now = await MachineMark.ReadAsync(device, MarkPlace.User, label.Device);
            if (now is not null && now != found) { throw Overtaken(label.NodeId, NameOf(now)); }
        }
    }

    private bool IsRival(MachineMark? mark) => mark is not null && !mark.IsOfMachineOf(Own);

    private async ReactorTask<string?> FindRivalAsync(IBlockDevice device, MarkPlace place, DeviceLabel label)
    {
        MachineMark? mark = await MachineMark.ReadAsync(device, place, label.Device);
        return IsRival(mark) ? NameOf(mark!) : null;
    }

    private string NameOf(MachineMark mark) =>
        mark.Machine == Own.Machine ? $"{mark.Machine} (host {mark.JoinedAs})" : mark.Machine;

    private static string RefusalOf(uint id, string machine) =>
        $"osd: this is the disk of osd.{id} on {machine}, and two OSDs on one disk destroy its data";

    private static OperatorException Overtaken(uint id, string machine) =>
        new(ExitCode.WrongState, $"{RefusalOf(id, machine)}. That machine has just taken it");

    private static async ReactorTask WriteAsync(MachineMark mark, IBlockDevice device, MarkPlace place,
        DeviceLabel label)
    {
        Errno status = await mark.WriteAsync(device, place, label.Device);
        if (status is not Errno.None) { throw OperatorException.FromErrno(status, "osd: the disk cannot be written"); }
    }

    private static string LastMachineOf(OsdInfo? osd) =>
        osd is { RunsOn.Length: > 0 } ? osd.RunsOn : osd?.PlacedOn ?? "";
}
