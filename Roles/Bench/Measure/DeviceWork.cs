using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;

namespace Fastblock.Roles.Bench.Measure;

/// <summary>Requests to the devices of all OSDs that are up, as each shard counts them. They include the work for other
/// clients, and for recovery and scrubs.</summary>
/// <param name="Shards">Counts of each shard, in the order of the map.</param>
/// <param name="WhyNot">Reason why there are no counts; null = there are.</param>
internal sealed record DeviceWork(IReadOnlyList<DeviceCounts> Shards, string? WhyNot = null)
{
    private const long AnswerNanos = 2 * Units.NanosPerSecond;

    /// <summary>Asks for the counts since the start of each OSD.</summary>
    public static async ReactorTask<DeviceWork> AskAsync(ClusterSession session)
    {
        List<DeviceCounts> shards = [];
        string? whyNot = null;
        session.RenewTimeout();
        await OsdCall.AskAllAsync(session, new ControlRequest { Probe = new ProbeRequest { CountDevice = true } },
            reply =>
            {
                if (reply.ProbeResult?.Device is { } counts) { shards.Add(counts); }
                else
                {
                    whyNot = reply.Status switch
                    {
                        ControlStatus.StatusPermission => "that takes an administrator's key",
                        ControlStatus.StatusNoConnection or ControlStatus.StatusTimeout =>
                            $"an OSD did not answer ({reply.Text})",
                        _ => $"an OSD has refused ({reply.Text})",
                    };
                }
                return whyNot is null;
            }, AnswerNanos);
        return new DeviceWork(shards, whyNot);
    }

    /// <summary>Asks again, and returns the counts since these.</summary>
    public async ReactorTask<DeviceWork> AskSinceAsync(ClusterSession session) =>
        WhyNot is null ? (await AskAsync(session)).Since(this) : this;

    internal DeviceWork Since(DeviceWork before)
    {
        if (WhyNot is not null) { return this; }
        if (!Shards.Select(Start).SequenceEqual(before.Shards.Select(Start)))
        {
            return new DeviceWork([], "an OSD has started or stopped during the run");
        }
        return new DeviceWork([.. Shards.Zip(before.Shards, (now, then) => new DeviceCounts
        {
            Reads = now.Reads - then.Reads,
            ReadBytes = now.ReadBytes - then.ReadBytes,
            Writes = now.Writes - then.Writes,
            WrittenBytes = now.WrittenBytes - then.WrittenBytes,
            DurableWrites = now.DurableWrites - then.DurableWrites,
            Flushes = now.Flushes - then.Flushes,
            Kernel = now.Kernel is null || then.Kernel is null ? null : KernelWork.Between(then.Kernel, now.Kernel),
        })]);

        static long Start(DeviceCounts counts) => counts.StartedNanos;
    }

    /// <summary>Returns the line of the result, with the counts for each of a run's operations.</summary>
    public string Describe(long operations)
    {
        if (WhyNot is not null) { return $"device requests: not counted, since {WhyNot}"; }
        double[] each = [.. Each(operations).Select(figure => figure.Value)];
        return string.Create(CultureInfo.InvariantCulture,
            $"device requests per operation, all OSDs together: {each[0]:0.000} reads ({each[1]:0} bytes), "
            + $"{each[2]:0.000} writes ({each[3]:0} bytes, {each[4]:0.000} durable), {each[5]:0.000} flushes");
    }

    /// <summary>Writes the same as a field of the result.</summary>
    public void WriteJson(Utf8JsonWriter json, long operations)
    {
        if (WhyNot is not null)
        {
            json.WriteString("device_not_counted", WhyNot);
            return;
        }
        json.WriteStartObject("device_per_op");
        foreach ((string name, double value) in Each(operations)) { json.WriteNumber(name, double.Round(value, 4)); }
        json.WriteEndObject();
    }

    private (string Name, double Value)[] Each(long operations)
    {
        double count = long.Max(1, operations);
        return
        [
            ("reads", Shards.Sum(shard => shard.Reads / count)),
            ("read_bytes", Shards.Sum(shard => shard.ReadBytes / count)),
            ("writes", Shards.Sum(shard => shard.Writes / count)),
            ("written_bytes", Shards.Sum(shard => shard.WrittenBytes / count)),
            ("durable_writes", Shards.Sum(shard => shard.DurableWrites / count)),
            ("flushes", Shards.Sum(shard => shard.Flushes / count)),
        ];
    }
}
