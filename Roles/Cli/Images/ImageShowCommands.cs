using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>fastblock image ls|info|du</c>.</summary>
internal static class ImageShowCommands
{
    public static IEnumerable<Command> Create()
    {
        Argument<string?> pool = new("POOL") { Description = "Only this pool.", Arity = ArgumentArity.ZeroOrOne };
        Option<bool> all = new("--all", "-a")
        {
            Description = "Also images that are in the trash, or were removed and still take space.",
        };
        ManualCommand list = new("ls", "List the images.", "fastblock image ls", "fastblock image ls vol --json",
            "fastblock image ls vol --label team=web --after demo --limit 100")
        {
            pool, all, ListOptions.Label, ListOptions.Prefix, ListOptions.After, ListOptions.Limit,
        };
        yield return list.Does(parsed =>
        {
            string? wanted = parsed.GetValue(pool) is string name ? ImageSpec.ParseName(name, "pool") : null;
            FindRequest search = ListOptions.Of(parsed, wanted is null ? "" : $"{wanted}/", parsed.GetValue(all));
            return ClusterSession.Run(parsed, session => ListAsync(session, wanted, parsed.GetValue(all), search));
        });

        Argument<string> shown = new("POOL/IMAGE[@SNAP]") { Description = "An image, or a snapshot." };
        ManualCommand info = new("info", "Show one image or snapshot.", "fastblock image info vol/demo") { shown };
        yield return info.Does(parsed =>
        {
            ImageSpec spec = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(shown));
            return spec.Snapshot is null ? ClusterSession.RunWithoutPgs(parsed, session => InfoAsync(session, spec))
                : ClusterSession.Run(parsed, session => SnapshotText.ShowAsync(session, spec));
        });

        Argument<string> measured = new("POOL[/IMAGE]") { Description = "An image, or all images of a pool." };
        ManualCommand usage = new("du",
            "Show the space that an image takes (one copy), or all images of a pool with what each removal frees.",
            "fastblock image du vol/demo", "fastblock image du vol") { measured };
        yield return usage.Does(parsed =>
        {
            string text = parsed.GetRequiredValue(measured);
            ImageSpec? spec = Names.IsValid(text) ? null : ImageSpec.Parse(text);
            return ClusterSession.Run(parsed,
                session => spec is null ? PoolUsageCommand.RunAsync(session, text) : UsageAsync(session, spec));
        });
    }

    /// <summary>Finds the image in the map. Throws if it does not exist.</summary>
    /// <param name="right">Option of 'auth rights' that the command needs.</param>
    internal static (PoolInfo Pool, ImageInfo Image) Find(ClusterSession session, ClusterMap map, ImageSpec spec,
        string right = "--read")
    {
        string unseen = session.Mon.Unseen($"{right} {spec}");
        PoolInfo pool = FindPool(map, spec.Pool, unseen, session.Mon.CodeOfMissing(spec.Pool));
        if (!map.TryGetImage(pool.Id, spec.Image, out ImageInfo? image))
        {
            List<string> names = [];
            IReadOnlyCollection<ImageInfo> others = map.IsNarrow ? [] : map.Images;
            foreach (ImageInfo known in others)
            {
                if (known.Pool == pool.Id && known.IsNamed) { names.Add(known.Name); }
            }
            string hint = others.Any(one => one.Trash is not null && (one.Pool, one.Name) == (pool.Id, spec.Image))
                ? $": 'fastblock trash restore {spec.Live}' brings it back" : NearestName.Hint(spec.Image, names);
            throw new OperatorException(ExitCode.NotFound,
                $"there is no image '{spec}'{(hint.Length > 0 ? hint : $": 'fastblock image ls {spec.Pool}' lists them")}"
                    + unseen)
            { Reason = session.Mon.CodeOfMissing(spec.Pool) };
        }
        return (pool, image);
    }

    /// <summary>As <see cref="Find"/>, for a command that needs no other image. Only the hint for a missing one needs
    /// the whole map, so a large cluster gives none.</summary>
    internal static async ReactorTask<(PoolInfo Pool, ImageInfo Image)> FindAsync(ClusterSession session,
        ImageSpec spec, string right = "--read")
    {
        ClusterMap map = await session.MapOfAsync(spec);
        bool wantsHint = map.IsNarrow && !session.Mon.HasManyImages && !map.TryGetImage(spec.Pool, spec.Image, out _);
        return Find(session, wantsHint ? await session.MapAsync() : map, spec, right);
    }

    /// <summary>As <see cref="Find"/>, but also finds an image that is retired or in the trash, by its former name or
    /// its id.</summary>
    internal static (PoolInfo Pool, ImageInfo Image) FindKept(ClusterSession session, ClusterMap map, ImageSpec spec)
    {
        List<ImageInfo> kept = !map.TryGetPool(spec.Pool, out PoolInfo? pool)
            || map.TryGetImage(pool.Id, spec.Image, out _) ? []
            : [.. map.Images.Where(one => one.Pool == pool.Id && (one.IsRetired || one.Trash is not null)
                && (one.Name == spec.Image || $"{one.Id.Value}" == spec.Image.TrimStart('0')))];
        return kept.Count == 0 ? Find(session, map, spec) : kept.Count == 1 ? (pool!, kept[0])
            : throw new OperatorException(ExitCode.Usage, $"{kept.Count} removed images were called '{spec}': name one "
                + $"by the id that 'fastblock image ls --all' shows, as in {spec.Pool}/{kept[^1].Id.Value}");
    }

    /// <summary>Finds the pool in the map. Throws if it does not exist.</summary>
    internal static PoolInfo FindPool(ClusterSession session, ClusterMap map, string name, string right = "--read") =>
        FindPool(map, name, session.Mon.Unseen($"{right} {name}"), session.Mon.CodeOfMissing(name));

    private static PoolInfo FindPool(ClusterMap map, string name, string unseen, ErrorCode code)
    {
        if (map.TryGetPool(name, out PoolInfo? pool)) { return pool; }
        List<string> names = [];
        foreach (PoolInfo known in map.Pools) { names.Add(known.Name); }
        string hint = NearestName.Hint(name, names);
        throw new OperatorException(ExitCode.NotFound,
            $"there is no pool '{name}'{(hint.Length > 0 ? hint : ": 'fastblock pool ls' lists them")}{unseen}")
        { Reason = code };
    }

    private static async ReactorTask<ExitCode> ListAsync(ClusterSession session, string? pool, bool all,
        FindRequest search)
    {
        ClusterMap map = await session.MapAsync();
        if (pool is not null) { _ = FindPool(session, map, pool); }
        List<(ImageInfo Image, PoolInfo Pool)> known = [];
        foreach (ImageInfo image in map.Images)
        {
            if ((all || image.IsNamed) && map.TryGetPool(image.Pool, out PoolInfo? owner)
                && (pool is null || owner.Name == pool))
            {
                known.Add((image, owner));
            }
        }
        List<LabelledImage> images = await LabelledImage.AskAsync(session,
            ListOptions.ByName(search, known, one => one.Image.Name, one => $"{one.Pool.Name}/{one.Image.Name}"),
            search);
        ParentNames parents = await ParentNames.AskAsync(session, images.Select(one => one.Image));
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartArray();
            foreach (LabelledImage image in images) { WriteJson(json, image, parents); }
            json.WriteEndArray();
        }, output =>
        {
            bool hasClones = images.Exists(one => one.Image.AncestorsOf(0).Length > 0);
            TextTable table = new(["IMAGE", ">ID", ">SIZE", "STATE", "OWNER", .. IfClones("PARENT")]);
            foreach ((ImageInfo image, PoolInfo owner, _) in images)
            {
                table.Add([$"{owner.Name}/{image.Name}", $"{image.Id.Value}", SizeText.Format(image.SizeBytes),
                    StateOf(image), WriterText.Summary(image), .. IfClones(parents.TextOf(image.AncestorsOf(0)))]);
            }
            table.WriteTo(output);

            string[] IfClones(string cell) => hasClones ? [cell] : [];
        });
        return ExitCode.Ok;
    }

    private static async ReactorTask<ExitCode> InfoAsync(ClusterSession session, ImageSpec spec)
    {
        (PoolInfo pool, ImageInfo image) = await FindAsync(session, spec);
        ParentNames parents = await ParentNames.AskAsync(session, [image]);
        LabelledImage shown = (await LabelledImage.AskAsync(session, [(image, pool)], new FindRequest()))[0];
        CommandOutput.Print(session.Json, json => WriteJson(json, shown, parents), output =>
        {
            WriteText(output, image, pool, parents);
            foreach (string line in LabelText.Lines(shown.Labels, "    label:       ")) { output.WriteLine(line); }
        });
        return ExitCode.Ok;
    }

    private static void WriteText(TextWriter output, ImageInfo image, PoolInfo pool, ParentNames parents)
    {
        long objects = (image.SizeBytes + pool.ObjectBytes - 1) / pool.ObjectBytes;
        output.WriteLine($"image '{pool.Name}/{image.Name}':");
        output.WriteLine($"    id:          {image.Id.Value}");
        output.WriteLine(
            $"    size:        {SizeText.Format(image.SizeBytes)} ({image.SizeBytes} bytes) in {objects} objects of "
                + $"{SizeText.Format(pool.ObjectBytes)}");
        output.WriteLine($"    sectors:     {image.SectorBytes} bytes");
        if (image.IsShrinking)
        {
            output.WriteLine(
                "    state:       shrinking; it cannot grow before that is done, 'fastblock status' shows how far "
                    + "it is");
        }
        if (image.Unfinished is { } mark)
        {
            output.WriteLine($"    state:       unfinished; '{UnfinishedText.CommandOf(mark.Kind)}' has done "
                + (mark.Kind is UnfinishedKind.Mirror ? "only a part: roll it back to a snapshot, or remove it"
                    : $"{SizeText.Format(mark.DoneBytes)}, and goes on when it is repeated"));
        }
        if (image.IsStandby) { output.WriteLine("    state:       standby; 'fastblock mirror ls' shows its mirror"); }
        if (image.Ancestors.Length > 0)
        {
            output.WriteLine($"    parent:      {(image.FlattenedAt == 0 ? "" : "none; older snapshots have ")}"
                + parents.TextOf(image.Ancestors));
        }
        if (image.Snapshots is { Count: > 0 } or { Hidden.Length: > 0 })
        {
            output.WriteLine($"    snapshots:   {image.Snapshots.Count}" + (image.Snapshots.Hidden.Length == 0 ? ""
                : $", and {image.Snapshots.Hidden.Length} removed but kept for clones"));
        }
        if (image.Encryption is not null)
        {
            output.WriteLine($"    encrypted:   yes; 'fastblock image key ls {pool.Name}/{image.Name}' lists its keys");
        }
        if (image.Limits.In(pool).HasRates)
        {
            output.WriteLine($"    limited:     yes; 'fastblock image limit {pool.Name}/{image.Name}' shows how");
        }
        if (Band.Of(image.Id) is { IsWide: false } band)
        {
            output.WriteLine($"    spread:      at most {band.Strands} PGs");
        }
        else if (pool.HasBands) { output.WriteLine("    spread:      all PGs"); }
        output.WriteLine($"    replicas:    {pool.Replicas}");
        output.WriteLine($"    created:     {Time(image.CreatedMillis)}");
        WriterText.WriteLines(output, image, $"{pool.Name}/{image.Name}");
    }

    private static void WriteJson(Utf8JsonWriter json, LabelledImage shown, ParentNames parents)
    {
        (ImageInfo image, PoolInfo pool, _) = shown;
        json.WriteStartObject();
        json.WriteNumber("id", image.Id.Value);
        json.WriteString("pool", pool.Name);
        json.WriteString("name", image.Name);
        json.WriteNumber("size_bytes", image.SizeBytes);
        json.WriteString("state", StateOf(image));
        json.WriteNumber("sector_bytes", image.SectorBytes);
        json.WriteNumber("object_bytes", pool.ObjectBytes);
        json.WriteNumber("replicas", pool.Replicas);
        if (Band.Of(image.Id) is { IsWide: false } band) { json.WriteNumber("spread", band.Strands); }
        else { json.WriteNull("spread"); }
        json.WriteNumber("created_ms", image.CreatedMillis);
        json.WriteBoolean("encrypted", image.Encryption is not null);
        json.WriteNumber("snapshots", image.Snapshots.Count);
        json.WriteString("unfinished", image.Unfinished is { } mark ? UnfinishedText.CommandOf(mark.Kind) : null);
        json.WriteNumber("removed_snapshots", image.Snapshots.Hidden.Length);
        LabelText.Write(json, shown.Labels);
        parents.Write(json, image.AncestorsOf(0));
        WriterText.WriteFields(json, image);
        json.WriteEndObject();
    }

    /// <summary>Returns "ready", or the work still in progress on the image.</summary>
    internal static string StateOf(ImageInfo image) => image.IsRetired ? "retired"
        : image.State is ImageState.Purging ? "removing" : image.Trash is not null ? "trash"
            : image.IsStandby ? "standby"
            : image.Unfinished is not null ? "unfinished" : image.IsShrinking ? "shrinking" : "ready";

    /// <summary>Asks the leader of every PG of the pool.</summary>
    /// <returns>Number of PGs that did not answer.</returns>
    internal static async ReactorTask<int> AskUsageAsync(ClusterSession session, PoolInfo pool, ImageId image,
        Action<ImageUsageResult> add, long timeoutNanos = long.MaxValue) =>
        WarnOfMissing(session, pool, await AskUsageAsync(session, pool, new ImageUsageRequest { Image = image.Value },
            add, timeoutNanos));

    /// <returns>The number of missing PGs, as it was given.</returns>
    internal static int WarnOfMissing(ClusterSession session, PoolInfo pool, int missing)
    {
        if (missing > 0)
        {
            Console.Error.WriteLine($"fastblock: {missing} of {Placement.CountPgs(session.Mon.Map, pool)} PGs did not "
                + "answer, or were splitting: the sum may be wrong");
        }
        return missing;
    }

    /// <summary>Asks the leader of every PG of the pool, and prints nothing. Asks again while a split is in the
    /// way.</summary>
    /// <returns>Number of PGs that did not answer.</returns>
    internal static async ReactorTask<int> AskUsageAsync(ClusterSession session, PoolInfo pool,
        ImageUsageRequest request, Action<ImageUsageResult> add, long timeoutNanos = long.MaxValue)
    {
        const long PatienceNanos = 5 * Units.NanosPerSecond, PauseNanos = 100 * Units.NanosPerMilli;
        long end = session.Reactor.NowNanos + Math.Min(PatienceNanos, Math.Min(timeoutNanos, session.LeftNanos / 2));
        (ClusterMap map, ImageId only) = (session.Mon.Map, UsageGaps.OnlyImageOf(request));
        while (true)
        {
            List<ImageUsageResult> answers = [];
            int before = map.CountPgs(pool.Id);
            await OsdCall.AskAllAsync(session, new ControlRequest { ImageUsage = request }, reply =>
            {
                if (reply.Status is ControlStatus.StatusOk) { answers.Add(reply.ImageUsageResult); }
                return true;
            }, timeoutNanos, ShardsOf(map, pool, only));
            (int missing, int unsettled) = UsageGaps.Find(map, pool, answers, only);
            bool mayPass = unsettled > 0 || (missing > 0 && map.CountPgs(pool.Id, withForking: true) > before);
            if (!mayPass || session.Reactor.NowNanos >= end)
            {
                answers.ForEach(add);
                return missing + unsettled;
            }
            await session.Reactor.Delay(PauseNanos);
        }
    }

    /// <returns>The shards that hold a banded image; null = any may.</returns>
    private static HashSet<(OsdId, int)>? ShardsOf(ClusterMap map, PoolInfo pool, ImageId image) =>
        Band.Of(image).IsWide ? null : [.. map.Pgs.Where(pg => pg.Id.Pool == pool.Id && pool.RangeOf(pg).Meets(image))
            .SelectMany(pg => pg.Holders.Select(holder => (holder.Osd, map.ShardOf(pg, holder.Osd))))];

    private static async ReactorTask<ExitCode> UsageAsync(ClusterSession session, ImageSpec spec)
    {
        ClusterMap map = await session.MapOfAsync(spec);
        if (!map.TryGetImage(spec.Pool, spec.Image, out _)) { map = await session.MapAsync(); }
        (PoolInfo pool, ImageInfo image) = FindKept(session, map, spec);
        long allocated = 0, kept = 0;
        int missing = await AskUsageAsync(session, pool, image.Id, usage =>
        {
            allocated += usage.AllocatedBytes;
            kept += usage.Kept.Sum(one => one.Bytes);
        });
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("image", spec.ToString());
            json.WriteNumber("provisioned_bytes", image.SizeBytes);
            json.WriteNumber("used_bytes", allocated);
            json.WriteNumber("snapshot_bytes", kept);
            json.WriteNumber("pgs_missing", Math.Max(0, missing));
            json.WriteEndObject();
        }, output =>
        {
            TextTable table = new("NAME", ">PROVISIONED", ">USED", ">IN SNAPSHOTS");
            table.Add(spec.ToString(), SizeText.Format(image.SizeBytes), SizeText.Format(allocated),
                SizeText.Format(kept));
            table.WriteTo(output);
        });
        return missing > 0 ? ExitCode.Failed : ExitCode.Ok;
    }

    internal static string Time(long wallMillis) => wallMillis == 0 ? "unknown"
        : DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(wallMillis, 0, 253_402_300_799_000))
            .ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
