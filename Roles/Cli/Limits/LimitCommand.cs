using System;
using System.CommandLine;
using System.IO;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Limits;

/// <summary><c>fastblock image limit</c> and <c>fastblock pool limit</c>.</summary>
internal static class LimitCommand
{
    public static Command OfImage()
    {
        Argument<string> spec = new("POOL/IMAGE") { Description = "The image, for example vol/demo." };
        ManualCommand limit = new("limit", "Show or change the limits and the weight of an image, also while in use.",
            "fastblock image limit vol/demo", "fastblock image limit vol/demo --iops 2000 --write-bytes 100M",
            "fastblock image limit vol/demo --burst-iops 6000 --burst-seconds 60",
            "fastblock image limit vol/demo --unset all");
        limit.Arguments.Add(spec);
        LimitOptions options = new(limit);
        return limit.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            LimitRequest request = options.Parse(parsed, image.Pool, image.Image);
            return ClusterSession.Run(parsed, session => RunAsync(session, request));
        });
    }

    public static Command OfPool()
    {
        Argument<string> name = new("POOL") { Description = "Name of the pool." };
        ManualCommand limit = new("limit", "Show or change the limits that each image of a pool has by default.",
            "fastblock pool limit vol", "fastblock pool limit vol --iops 5000 --bytes 200M",
            "fastblock pool limit vol --unset bytes");
        limit.Arguments.Add(name);
        LimitOptions options = new(limit);
        return limit.Does(parsed =>
        {
            string pool = ImageSpec.ParseName(parsed.GetRequiredValue(name), "pool");
            LimitRequest request = options.Parse(parsed, pool, image: "");
            return ClusterSession.Run(parsed, session => RunAsync(session, request));
        });
    }

    private static async ReactorTask<ExitCode> RunAsync(ClusterSession session, LimitRequest request)
    {
        bool isPool = request.Image.Length == 0;
        string name = isPool ? request.Pool : $"{request.Pool}/{request.Image}";
        string subject = $"{(isPool ? "pool" : "image")} '{name}'";
        if (request.Set.Count + request.Unset.Count > 0)
        {
            ControlReply reply = await session.AskAsync(
                isPool ? new ControlRequest { PoolLimit = request } : new ControlRequest { ImageLimit = request },
                $"the limits of {subject} were not changed");
            if (reply.Text.Length > 0) { Console.Error.WriteLine($"fastblock: {reply.Text}"); }
        }
        ClusterMap map = await session.MapOfAsync(isPool ? null : new ImageSpec(request.Pool, request.Image));
        ImageInfo? image = null;
        if (!map.TryGetPool(request.Pool, out PoolInfo? pool)
            || (!isPool && !map.TryGetImage(pool.Id, request.Image, out image)))
        {
            throw new OperatorException(ExitCode.NotFound,
                $"there is no {subject}{session.Mon.Unseen($"--read {name}")}")
            { Reason = session.Mon.CodeOfMissing(request.Pool) };
        }
        IoLimits own = image?.Limits ?? IoLimits.None, all = own.In(pool);
        CommandOutput.Print(session.Json, json => WriteJson(json, name, all, own),
            output => WriteText(output, subject, all, own));
        return ExitCode.Ok;
    }

    private static void WriteText(TextWriter output, string subject, IoLimits all, IoLimits own)
    {
        if (all == IoLimits.None)
        {
            output.WriteLine($"{subject} has no limits");
            return;
        }
        TextTable table = new("LIMIT", ">VALUE", "SET FOR");
        foreach (LimitRecord one in all.Records)
        {
            table.Add(LimitText.NameOf(one.Kind), LimitText.Format(one.Kind, one.Value),
                own[one.Kind] != one.Value ? "pool" : "image");
        }
        table.WriteTo(output);
    }

    private static void WriteJson(Utf8JsonWriter json, string name, IoLimits all, IoLimits own)
    {
        json.WriteStartObject();
        json.WriteString("name", name);
        foreach (LimitKind kind in LimitText.Kinds)
        {
            json.WriteNumber(FieldOf(kind), kind is LimitKind.Weight ? all.Weight
                : kind is LimitKind.BurstSeconds ? all.BurstSeconds : all[kind] ?? 0);
        }
        json.WriteStartArray("from_pool");
        foreach (LimitRecord one in all.Records)
        {
            if (own[one.Kind] != one.Value) { json.WriteStringValue(FieldOf(one.Kind)); }
        }
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static string FieldOf(LimitKind kind) => LimitText.NameOf(kind).Replace('-', '_');
}
