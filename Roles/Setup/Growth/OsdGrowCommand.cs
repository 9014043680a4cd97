using System;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup.Growth;

/// <summary><c>fastblock osd grow</c>: lets a running OSD start anew and take the room that was added to its device.
/// </summary>
internal sealed class OsdGrowCommand(ClusterCalls cluster, uint id)
{
    private const long AnswerNanos = 5 * Units.NanosPerSecond;

    /// <summary>Memory of an OSD for each TiB of data (docs/overview.md).</summary>
    private const long MemoryPerTib = 350 * Units.MiB;

    /// <summary>Boots without a growth that end the command. The first one may have had another cause.</summary>
    private const ulong VainBoots = 2;

    private readonly string _name = $"osd.{id}";
    private OsdInfo _osd = new();

    public static Command Create()
    {
        Argument<string> osd = new("ID") { Description = "Number of the OSD: 3 or osd.3." };
        Option<bool> check = new("--check") { Description = "Show what it would gain, and change nothing." };
        ManualCommand grow = new("grow",
            "Let an OSD use the space added to its device. It restarts when the cluster can spare it. Waits as "
                + "long as that takes, unless --timeout is given.",
            "fastblock osd grow 3", "fastblock osd grow 3 --check");
        grow.Arguments.Add(osd);
        grow.Options.Add(check);
        return grow.Does(parsed => new OsdGrowCommand(
                ClusterCalls.Of(parsed, "osd grow", () => CommonOptions.ConfigOf(parsed)),
                OsdName.Parse(parsed.GetRequiredValue(osd)))
            .Run(parsed.GetValue(check), parsed.GetValue(CommonOptions.Json)));
    }

    private ExitCode Run(bool isCheck, bool json)
    {
        OsdGrowResult before = new();
        _ = ClusterSession.Run(cluster.Config(), json: false, cluster.Timeout, async session =>
        {
            Find(await session.LayoutAsync());
            before = _osd.Up ? await AskAsync(session, restart: false)
                : throw new OperatorException(ExitCode.WrongState, $"osd grow: {_name} is down: start it first");
            return ExitCode.Ok;
        });
        bool gains = before.GrownBytes > before.UsedBytes;
        string rest = $"{before.Limit}. 'fastblock osd remake {id}' makes an OSD that uses all of the device";
        if (!gains && before.Limit.Length > 0)
        {
            throw new OperatorException(ExitCode.WrongState, $"osd grow: {_name} cannot grow: {rest}");
        }
        ulong weight = _osd.WeightFor(before.GrownBytes, before.UsedBytes);
        OsdGrowResult after = gains && !isCheck ? Restart(before) : before;
        long used = isCheck ? before.GrownBytes : after.UsedBytes;
        weight = isCheck ? weight : _osd.Weight;
        long memory = (used - before.UsedBytes) / (Units.TiB / MemoryPerTib);
        CommandOutput.Print(json, writer =>
        {
            writer.WriteStartObject();
            writer.WriteNumber("osd", id);
            writer.WriteBoolean("grown", gains && !isCheck);
            writer.WriteNumber("former_bytes", before.UsedBytes);
            writer.WriteNumber("size_bytes", used);
            writer.WriteNumber("device_bytes", after.DeviceBytes);
            writer.WriteNumber("weight", weight);
            writer.WriteNumber("extensions", after.Extensions);
            writer.WriteString("limit", after.Limit);
            writer.WriteEndObject();
        }, output =>
        {
            output.WriteLine(!gains ? $"{_name} uses all of its device, {SizeText.Format(after.DeviceBytes)}"
                : $"{_name} {(isCheck ? "would grow" : "has grown")} from {SizeText.Format(before.UsedBytes)} to "
                    + $"{SizeText.Format(used)}, with a weight of {weight}");
            if (memory >= Units.MiB) { output.WriteLine($"When full, it needs {memory / Units.MiB} MiB more memory."); }
            if (before.Limit.Length > 0) { output.WriteLine($"The rest stays unused: {rest}."); }
        });
        if (after.Extensions > 0 && _osd.GrownBytes < after.UsedBytes)
        {
            ClusterCalls.Tell($"the weight of {_name} follows at its next start with all monitors up and upgraded");
        }
        return ExitCode.Ok;
    }

    /// <summary>Restarts the OSD in a turn of this command, and returns its room afterwards.</summary>
    private OsdGrowResult Restart(OsdGrowResult before)
    {
        using RestartTurn turn = new(cluster, HostName.Full, Guid.NewGuid());
        (OsdGrowResult now, ulong boots) = (before, _osd.Boots);
        ulong? firstAsked = null;
        cluster.Until($"{_name} to grow", async session =>
        {
            Find(await cluster.MapAsync(session));
            if (!_osd.Up) { return $"it is not up; if that lasts, see its log on {_osd.Host}"; }
            now = await AskAsync(session, restart: false);
            if (now.UsedBytes > before.UsedBytes) { return _osd.Boots > boots ? null : "it is not up yet"; }
            if (now.GrownBytes == now.UsedBytes)
            {
                throw new OperatorException(ExitCode.WrongState,
                    $"osd grow: {_name} finds no added space on its device any more. Check the size with 'lsblk'");
            }
            if (_osd.Boots >= firstAsked + VainBoots)
            {
                throw new OperatorException(ExitCode.Failed,
                    $"osd grow: {_name} has restarted without growing: see its log on {_osd.Host}");
            }
            if ((await turn.WhyNotAsync(session) ?? await WhyNotStopAsync(session)) is { } why) { return why; }
            boots = _osd.Boots;
            firstAsked ??= boots;
            _ = await AskAsync(session, restart: true);
            return "it restarts";
        });
        return now;
    }

    private async ReactorTask<string?> WhyNotStopAsync(ClusterSession session)
    {
        ControlReply reply = await cluster.AskAsync(session, new() { OkToStop = new() { Osds = { id } } });
        return RollingRestart.WhyWait(reply.OkToStopResult, _name);
    }

    private void Find(ClusterMap map) => _osd = map.TryGetOsd(new OsdId(id), out OsdInfo? osd) ? osd
        : throw new OperatorException(ExitCode.NotFound, $"there is no {_name}: 'fastblock osd ls' lists them");

    private async ReactorTask<OsdGrowResult> AskAsync(ClusterSession session, bool restart)
    {
        ControlReply reply = await OsdCall.AskUntilAsync(session, _name, _osd.PublicAddress!,
            new ControlRequest { OsdGrow = new OsdGrowRequest { Restart = restart } },
            session.Reactor.Clock.NowNanos + AnswerNanos);
        if (reply.Status is ControlStatus.StatusTimeout or ControlStatus.StatusNoConnection)
        {
            throw new OperatorException(ExitCode.NoConnection, $"{_name} does not answer: {reply.Text}");
        }
        ClusterSession.Require(reply, $"osd grow: {_name}");
        return reply.OsdGrowResult;
    }
}
