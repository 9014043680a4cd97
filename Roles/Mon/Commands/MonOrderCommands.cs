using System;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Mon.Commands;

/// <summary><c>fastblock mon alone</c> and <c>fastblock mon move</c>. Both write a <see cref="MonOrder"/>, so they need
/// neither a key nor a majority.</summary>
internal static class MonOrderCommands
{
    public static Command CreateAlone()
    {
        Option<string?> device = MonDevice.NewOption("Device of the monitor that is left, which is running.");
        Option<bool> force = new("--force") { Description = "Confirm that the others never run again." };
        ManualCommand alone = new("alone",
            "Let this machine's monitor go on alone with its store, after half of the monitors or more were lost for "
                + "good.", "fastblock mon alone --force");
        alone.Options.Add(device);
        alone.Options.Add(force);
        return alone.Does(parsed =>
        {
            string path = MonDevice.PathOf(parsed, device);
            if (!parsed.GetValue(force))
            {
                throw new OperatorException(ExitCode.WrongState, "mon alone: all other monitors will be removed. If "
                    + "two of them ever run again, the cluster has two maps. Confirm with --force that they are lost");
            }
            using IDeviceFile file = DeviceFile.OpenBeside(path, "mon alone", out bool isRunning);
            // An order that waited for a later start would be carried out when the others may be back.
            if (!isRunning) { throw new OperatorException(ExitCode.WrongState, "mon alone: start the monitor first"); }
            using ClientReactor thread = ClientReactor.Create();
            long patience = (long)CommonOptions.TimeoutOf(parsed).TotalNanoseconds;
            uint id = thread.RunToEnd(() => GoAloneAsync(thread.Reactor, file, patience));
            Print(parsed, id, isDone: true, $"mon.{id} is the only monitor now");
            return ExitCode.Ok;
        });
    }

    public static Command CreateMove()
    {
        Option<string?> device = MonDevice.NewOption("Device of the monitor, which is stopped.");
        Option<string> address = new("--address")
        {
            Description = "Where it will listen from now on.",
            HelpName = "ADDR:PORT",
            Required = true,
        };
        ManualCommand move = new("move",
            "Give a stopped monitor another address. It tells the cluster when it is started.",
            "fastblock mon move --device /var/lib/fastblock/mon.img --address 10.1.0.1:7300");
        move.Options.Add(device);
        move.Options.Add(address);
        return move.Does(parsed =>
        {
            NetAddress own = AddressOf(parsed.GetRequiredValue(address));
            using UringFile file = DeviceFile.Open(MonDevice.PathOf(parsed, device), "mon move");
            using ClientReactor thread = ClientReactor.Create();
            uint id = thread.RunToEnd(() =>
                ChangeAsync(thread.Reactor, file, "mon move", order => order with { Address = own.ToString() })).NodeId;
            Print(parsed, id, isDone: false, $"mon.{id} is at {own} when it is started");
            return ExitCode.Ok;
        });
    }

    /// <summary>Parses the value of --address: one that peers can connect to.</summary>
    public static NetAddress AddressOf(string text) =>
        CommonOptions.Address(text, MonNames.PortDefault, "--address") is { IsWildcard: false, Port: > 0 } address
            ? address : throw new OperatorException(ExitCode.Usage, $"--address: no peer can connect to {text}");

    private static async ReactorTask<uint> GoAloneAsync(Reactor reactor, IDeviceFile file, long patienceNanos)
    {
        DeviceLabel label = await ChangeAsync(reactor, file, "mon alone",
            order => order with { Alone = AloneState.Wanted });
        IBlockDevice device = file.On(reactor);
        for (long end = reactor.NowNanos + patienceNanos; reactor.NowNanos < end;)
        {
            await reactor.Delay(100 * Units.NanosPerMilli);
            switch ((await MonOrder.ReadAsync(device, label.Device))?.Alone)
            {
                case AloneState.Done: return label.NodeId;
                case AloneState.HasMajority:
                    throw new OperatorException(ExitCode.WrongState, "mon alone: the monitors have a leader, so "
                        + "none was removed: 'fastblock mon rm' removes one that is lost");
                case AloneState.Incomplete:
                    throw new OperatorException(ExitCode.WrongState, "mon alone: this monitor's store is incomplete: "
                        + "use another monitor, or 'fastblock mon restore'");
                default: break;
            }
        }
        // An order that stayed would be carried out after an upgrade, at any later loss of the leader.
        _ = await ChangeAsync(reactor, file, "mon alone", order => order with { Alone = AloneState.None });
        throw new OperatorException(ExitCode.Timeout, $"mon alone: mon.{label.NodeId} does not react. Repeat the "
            + "command, with a --timeout of more than six election times");
    }

    private static async ReactorTask<DeviceLabel> ChangeAsync(Reactor reactor, IDeviceFile file, string who,
        Func<MonOrder, MonOrder> change)
    {
        IBlockDevice device = file.On(reactor);
        LabelResult found = await LabelledDevice.ReadLabelAsync(device);
        if (found is not { Status: LabelStatus.Ok, Label: { Kind: NodeKind.Mon } label })
        {
            throw new OperatorException(ExitCode.WrongState,
                $"{who}: {file.Path}: {(found.Status is LabelStatus.Ok ? "it belongs to an OSD" : found.Text)}");
        }
        Errno status = await MonOrder.ReadAsync(device, label.Device) is { } order
            ? await change(order).WriteAsync(device, label.Device) : Errno.Io;
        return status is Errno.None ? label : throw OperatorException.FromErrno(status, $"{who}: {file.Path}");
    }

    private static void Print(ParseResult parsed, uint id, bool isDone, string text) =>
        CommandOutput.Print(parsed.GetValue(CommonOptions.Json), json =>
        {
            json.WriteStartObject();
            json.WriteNumber("id", id);
            json.WriteBoolean("done", isDone);
            json.WriteEndObject();
        }, output => output.WriteLine(text));
}
