using System;
using System.CommandLine;
using System.Globalization;
using System.IO;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Cli.Limits;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock pool create|ls|set|limit|parts|rm</c>.</summary>
internal static class PoolCommand
{
    public static Command Create()
    {
        ManualCommand pool = new("pool", "Make, list, change and remove pools.");
        pool.Subcommands.Add(CreateCreate());
        pool.Subcommands.Add(new ManualCommand("ls", "List the pools.",
            "fastblock pool ls").Does(parsed => ClusterSession.Run(parsed, ListAsync)));
        pool.Subcommands.Add(PoolSetCommand.Create());
        pool.Subcommands.Add(LimitCommand.OfPool());
        pool.Subcommands.Add(TenantOptions.CreateParts());
        pool.Subcommands.Add(PoolRemoveCommand.Create());
        return pool;
    }

    private static ManualCommand CreateCreate()
    {
        Argument<string> name = new("POOL") { Description = "Name of the new pool." };
        Option<uint> replicas = new("--replicas")
        {
            Description = "Copies of everything: 1, 2, 3 or 5.",
            HelpName = "N",
            DefaultValueFactory = _ => 3,
        };
        Option<string?> pgs = new("--pgs")
        {
            Description = "A fixed number of placement groups, a power of two; auto = it grows as needed (default).",
            HelpName = "N|auto",
        };
        Option<string?> objectSize = new("--object-size")
        {
            Description = "Size of the slices an image is cut into: 64K to 4M, a power of two (default 4M).",
            HelpName = "SIZE",
        };
        Option<string> domain = new("--failure-domain")
        {
            Description = "What may fail as a whole: rack, host or osd.",
            HelpName = "rack|host|osd",
            DefaultValueFactory = _ => "host",
        };
        ManualCommand create = new("create", "Make a pool.", "fastblock pool create vol --replicas 3",
            "fastblock pool create scratch --replicas 1 --failure-domain osd");
        create.Arguments.Add(name);
        create.Options.Add(replicas);
        create.Options.Add(pgs);
        create.Options.Add(objectSize);
        create.Options.Add(domain);
        Option<string?> deviceClass = NewClassOption();
        create.Options.Add(deviceClass);
        Option<bool> lessSafety = new("--allow-less-safety")
        {
            Description = "Confirm 2 replicas without monitors on three hosts.",
        };
        create.Options.Add(lessSafety);
        Option<string?> bands = NewBandsOption();
        create.Options.Add(bands);
        create.Options.Add(RepeatOptions.IfMissing);
        return create.Does(parsed =>
        {
            PoolCreateRequest request = new()
            {
                Name = ImageSpec.ParseName(parsed.GetRequiredValue(name), "pool"),
                Replicas = CheckReplicas(parsed.GetValue(replicas)),
                PgCount = ParsePgs(parsed.GetValue(pgs)),
                ObjectBytes = parsed.GetValue(objectSize) is string size ? ParseObjectBytes(size) : 0,
                FailureDomain = ParseDomain(parsed.GetValue(domain)),
                DeviceClass = ParseClass(parsed.GetValue(deviceClass)),
                AllowLessSafety = parsed.GetValue(lessSafety),
                Bands = ParseBands(parsed.GetValue(bands) ?? "on"),
            };
            Creation creation = new(parsed.GetValue(RepeatOptions.IfMissing));
            return ClusterSession.Run(parsed, session => CreateAsync(session, request, creation));
        });
    }

    public static Option<string?> NewClassOption() => new("--class")
    {
        Description = "Only OSDs of this device class hold the pool, as 'fastblock osd ls' shows it; any = all do.",
        HelpName = "nvme|ssd|hdd|any",
    };

    public static Option<string?> NewBandsOption() => new("--bands")
    {
        Description = "Limit each new image to as many PGs as suit its size. New pools do.",
        HelpName = "on|off",
    };

    public static bool ParseBands(string text) => text switch
    {
        "on" => true,
        "off" => false,
        _ => throw new OperatorException(ExitCode.Usage, $"--bands '{text}': must be on or off"),
    };

    public static string ParseClass(string? text) => text is null or "any" ? "" : ImageSpec.ParseName(text, "class");

    public static FailureDomainKind ParseDomain(string? text) => text switch
    {
        "host" or null => FailureDomainKind.FailureDomainHost,
        "osd" => FailureDomainKind.FailureDomainOsd,
        "rack" => FailureDomainKind.FailureDomainRack,
        _ => throw new OperatorException(ExitCode.Usage, $"--failure-domain '{text}': must be rack, host or osd"),
    };

    public static uint CheckReplicas(uint replicas) => replicas is 1 or 2 or 3 or 5 ? replicas
        : throw new OperatorException(ExitCode.Usage,
            $"--replicas {replicas}: must be 1, 2, 3 or 5. Four tolerate no more failures than three");

    /// <summary>Returns 0 for an automatic pool. The monitors check the number.</summary>
    private static uint ParsePgs(string? text) => text is null or "auto" ? 0
        : uint.TryParse(text, CultureInfo.InvariantCulture, out uint pgs) ? pgs : throw PoolSetCommand.WrongPgs(text);

    private static uint ParseObjectBytes(string text)
    {
        long bytes = SizeText.Parse(text, "--object-size");
        return bytes is > 0 and <= uint.MaxValue && PoolInfo.IsValidObjectBytes((uint)bytes) ? (uint)bytes
            : throw new OperatorException(ExitCode.Usage,
                $"--object-size {text}: must be a power of two from 64K to 4M");
    }

    private static async ReactorTask<ExitCode> CreateAsync(ClusterSession session, PoolCreateRequest request,
        Creation creation)
    {
        PoolCreateResult made = new();
        bool existed = await creation.RunAsync(ExistsAsync, async () =>
        {
            ControlRequest asked =
                request.DeviceClass.Length > 0 ? new() { PoolCreateOfClass = request } : new() { PoolCreate = request };
            made = (await session.AskAsync(asked, $"pool '{request.Name}' was not made")).PoolCreateResult;
        });
        CommandOutput.PrintObject(session.Json, json =>
        {
            json.WriteString("name", request.Name);
            json.WriteNumber("id", made.Id);
            json.WriteNumber("pgs", made.PgCount);
            creation.WriteOutcome(json, existed);
        }, $"pool '{request.Name}' {(existed ? "exists" : "made")}: {request.Replicas} replicas, {made.PgCount} PGs");
        return ExitCode.Ok;

        async ReactorTask<bool> ExistsAsync()
        {
            if (!(await session.MapAsync()).TryGetPool(request.Name, out PoolInfo? pool)) { return false; }
            if (DifferenceOf(pool, request) is { } other) { throw Creation.Differs($"a pool {pool.Name}", other); }
            made = new PoolCreateResult { Id = pool.Id.Value, PgCount = (uint)pool.PgCount };
            return true;
        }
    }

    /// <summary>A pool may have more PGs than it was made with.</summary>
    private static string? DifferenceOf(PoolInfo pool, PoolCreateRequest wanted)
    {
        if (pool.Replicas != wanted.Replicas) { return $"{pool.Replicas} replicas"; }
        if ((int)pool.FailureDomain != (int)wanted.FailureDomain) { return "another failure domain"; }
        if (pool.DeviceClass != wanted.DeviceClass) { return "another class"; }
        // The other way round is no difference: pools of earlier releases lack the bands that are the default.
        if (pool.HasBands && !wanted.Bands) { return "bands"; }
        if (wanted.ObjectBytes != 0 && pool.ObjectBytes != wanted.ObjectBytes) { return "another object size"; }
        return Math.Max(pool.PgCount, pool.WantedPgCount) < wanted.PgCount ? $"{pool.PgCount} PGs" : null;
    }

    private static async ReactorTask<ExitCode> ListAsync(ClusterSession session)
    {
        ClusterMap map = await session.MapAsync();
        CommandOutput.Print(session.Json, json => WriteJson(json, map), output => WriteText(output, map));
        return ExitCode.Ok;
    }

    private static void WriteText(TextWriter output, ClusterMap map)
    {
        TextTable table = new("POOL", ">ID", ">REPLICAS", ">PGS", ">OBJECT SIZE", "FAILURE DOMAIN", ">IMAGES",
            "CLASS", ">GRACE", ">MAX LOCK", ">MAX PROVISIONED", ">MAX USED", "SPLITS", ">TENANT", "BANDS");
        foreach (PoolInfo pool in map.Pools)
        {
            table.Add(pool.Name, pool.Id.Value.ToString(CultureInfo.InvariantCulture),
                pool.Replicas.ToString(CultureInfo.InvariantCulture),
                map.CountPgs(pool.Id).ToString(CultureInfo.InvariantCulture), SizeText.Format(pool.ObjectBytes),
                ConfigKey.Lower(pool.FailureDomain), ImagesOf(map, pool).ToString(CultureInfo.InvariantCulture),
                pool.DeviceClass.Length > 0 ? pool.DeviceClass : "any", PeriodText.Format(pool.GraceMillis),
                PeriodText.Format(pool.MaxLockMillis), LimitText.OfQuota(pool.MaxProvisionedBytes),
                LimitText.OfQuota(pool.MaxUsedBytes) + (pool.IsFull ? ", full" : ""),
                pool.IsSplitting ? $"to {pool.WantedPgCount}" : pool.HasAutoPgs ? "auto" : "-",
                pool.IsTenant ? TenantPart.Format(pool.TenantPerMille) : "-",
                pool.HasBands ? "on" : "off");
        }
        table.WriteTo(output);
    }

    private static void WriteJson(Utf8JsonWriter json, ClusterMap map)
    {
        json.WriteStartArray();
        foreach (PoolInfo pool in map.Pools)
        {
            json.WriteStartObject();
            json.WriteNumber("id", pool.Id.Value);
            json.WriteString("name", pool.Name);
            json.WriteNumber("replicas", pool.Replicas);
            json.WriteNumber("pgs", map.CountPgs(pool.Id));
            json.WriteNumber("pgs_wanted", int.Max(pool.PgCount, pool.WantedPgCount));
            json.WriteBoolean("pgs_auto", pool.HasAutoPgs);
            json.WriteBoolean("held", false); // released, and no pool is held any more
            json.WriteBoolean("bands", pool.HasBands);
            json.WriteNumber("object_bytes", pool.ObjectBytes);
            json.WriteString("failure_domain", ConfigKey.Lower(pool.FailureDomain));
            json.WriteString("class", pool.DeviceClass);
            json.WriteNumber("images", ImagesOf(map, pool));
            json.WriteNumber("grace_ms", pool.GraceMillis);
            json.WriteNumber("max_lock_ms", pool.MaxLockMillis);
            json.WriteNumber("max_provisioned_bytes", pool.MaxProvisionedBytes);
            json.WriteNumber("max_used_bytes", pool.MaxUsedBytes);
            json.WriteBoolean("full", pool.IsFull);
            json.WriteNumber("tenant_percent", pool.TenantPerMille / 10m);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    private static int ImagesOf(ClusterMap map, PoolInfo pool)
    {
        int count = 0;
        foreach (ImageInfo image in map.Images)
        {
            if (image.Pool == pool.Id && image.IsNamed) { count++; }
        }
        return count;
    }
}
