using System;
using System.CommandLine;
using System.IO;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Setup.Growth;

/// <summary><c>fastblock osd remake</c>: replaces an OSD of this machine by a new one on the same device.</summary>
internal static class OsdRemakeCommand
{
    private const string Doing = "osd remake";

    private static readonly Argument<string> IdArgument = new("ID") { Description = "Number of the OSD: 3 or osd.3." };

    private static readonly Option<int?> ShardsOption = new("--shards")
    {
        Description = "Shards of the new OSD; as many as before by default. Each can use one core.",
        HelpName = "N",
    };

    private static readonly Option<string?> MaskOption = new("--core-mask")
    {
        Description = "Cores of the new OSD, if it runs as a unit or by 'join'; the same as before by default.",
        HelpName = "MASK",
    };

    private static readonly Option<bool> LessSafetyOption = new("--allow-less-safety")
    {
        Description = "Destroy the OSD's copies if they cannot move. Its PGs lack one until the new OSD is backfilled.",
    };

    private static readonly Option<string?> DeviceOption = new("--device", "-d")
    {
        Description = "The OSD's device, if it has another name than 'osd ls' shows.",
        HelpName = "PATH",
    };

    private static readonly Option<bool> CheckOption = new("--check")
    {
        Description = "Show what would become of the OSD's copies, and change nothing.",
    };

    /// <param name="otherRunner">Finds the runner of a device that is not one of the host's; null = it has none.
    /// </param>
    public static Command Create(OsdRemake.Formatter format, Func<string, IOsdRunner?> otherRunner)
    {
        ManualCommand remake = new("remake",
            "Empty an OSD of this machine, and make a new one with another number of shards on its device. Waits as "
                + "long as that takes, unless --timeout is given. Repeat it after an interruption.",
            "fastblock osd remake 3 --shards 4 --core-mask 0xf0",
            "fastblock osd remake 3 --shards 4 --allow-less-safety");
        remake.Arguments.Add(IdArgument);
        foreach (Option option in (Option[])[ShardsOption, MaskOption, LessSafetyOption, DeviceOption,
            CheckOption, ThisHost.RootOption, DeviceFile.NoIommuOption])
        {
            remake.Options.Add(option);
        }
        return remake.Does(parsed => Run(parsed, format, otherRunner));
    }

    private static ExitCode Run(ParseResult parsed, OsdRemake.Formatter format, Func<string, IOsdRunner?> otherRunner)
    {
        uint id = OsdName.Parse(parsed.GetRequiredValue(IdArgument));
        int? given = ShardOptions.Check(parsed.GetValue(ShardsOption));
        ulong? mask = parsed.GetValue(MaskOption) is { } text ? CoreMask.Parse(text) : null;
        CoreMask.Require(mask ?? 0);
        HostLayout files = ThisHost.FilesOf(parsed);
        ClusterCalls cluster = ClusterCalls.Of(parsed, Doing,
            () => files.IsSystem ? CommonOptions.ConfigOf(parsed) : ThisHost.ConfigOf(parsed, files, null));
        ClusterMap map = cluster.Map();
        OsdInfo osd = Find(map, id);
        int shards = given ?? osd.Shards;
        (bool isOld, bool checks) = (osd.Id.Value == id, parsed.GetValue(CheckOption));
        if (!isOld && (checks || shards != osd.Shards))
        {
            throw new OperatorException(ExitCode.WrongState,
                $"{Doing}: osd.{id} has become osd.{osd.Id.Value} already, with --shards {osd.Shards}");
        }
        if (osd.Disk is null) { RequireRight(cluster, RequestOf(parsed, id, shards)); }
        string path = parsed.GetValue(DeviceOption) ?? osd.Disk?.Path ?? "";
        if (path.Length == 0) { throw new OperatorException(ExitCode.Usage, $"{Doing}: give --device PATH"); }
        if (!SpdkName.IsMeant(path) && File.Exists(path))
        {
            // The link of udev ends with the old label.
            path = new FileInfo(path).ResolveLinkTarget(returnFinalTarget: true)?.FullName ?? Path.GetFullPath(path);
        }
        using IOsdRunner? runner = otherRunner(path) ?? HostOsd.Find(files, [id, osd.Id.Value], path, mask);
        OsdRemake remake = new(cluster, RequestOf(parsed, id, shards), path,
            new DeviceAccess { AllowsNoIommu = parsed.GetValue(DeviceFile.NoIommuOption) }, runner);
        if (isOld)
        {
            OsdRemakeResult plan = remake.Check(osd);
            if (mask is not null && runner is not HostOsd)
            {
                throw new OperatorException(ExitCode.Usage, $"--core-mask: osd.{id} does not run as a unit of the "
                    + "package, nor by 'join': the program that starts it chooses its cores");
            }
            if (shards != osd.Shards) { RequireEnoughPgs(map, osd, shards); }
            if (checks) { return PrintPlan(parsed, id, plan); }
            remake.Replace();
            osd = Find(cluster.Map(), id);
        }
        remake.Finish(osd, format);
        return Print(parsed, osd, path, remake.Destroyed, runner is not null || osd.Up);
    }

    /// <summary>Returns the OSD, or its successor.</summary>
    private static OsdInfo Find(ClusterMap map, uint id) =>
        map.Osds.Find(osd => osd.Id.Value == id || osd.Predecessor?.Value == id)
            ?? throw new OperatorException(ExitCode.NotFound, $"there is no osd.{id}: 'fastblock osd ls' lists them");

    /// <summary>A key that sees no disks must hear of its missing right, not of a missing device.</summary>
    private static void RequireRight(ClusterCalls cluster, OsdRemakeRequest request) =>
        _ = ClusterSession.Run(cluster.Config(), json: false, cluster.Timeout, async session =>
        {
            request.Successor.CheckOnly = true;
            ControlReply reply = await ClusterCalls.TryAsync(session, new ControlRequest { OsdRemake = request });
            if (reply.Status is ControlStatus.StatusPermission) { ClusterSession.Require(reply, Doing); }
            return ExitCode.Ok;
        });

    private static OsdRemakeRequest RequestOf(ParseResult parsed, uint id, int shards) => new()
    {
        Id = id,
        AllowLessSafety = parsed.GetValue(LessSafetyOption),
        Successor = new OsdNewRequest
        {
            DeviceUuid = UuidBytes.ToBytes(Guid.NewGuid()),
            Shards = (uint)shards,
        },
    };

    /// <summary>An OSD deals a pool to its shards once, and each shard has only its part of the device.</summary>
    private static void RequireEnoughPgs(ClusterMap map, OsdInfo osd, int shards)
    {
        foreach (PoolInfo pool in map.Pools)
        {
            if (!pool.Admits(osd) || ShardDeals.IsEven(pool.PgCount, shards)) { continue; }
            throw new OperatorException(ExitCode.WrongState, $"{Doing}: the {pool.PgCount} PGs of pool {pool.Name} "
                + $"would fill {shards} shards unevenly: first {ShardOptions.AdviceFor(pool, shards)}");
        }
    }

    private static ExitCode PrintPlan(ParseResult parsed, uint id, OsdRemakeResult plan)
    {
        CommandOutput.Print(parsed.GetValue(CommonOptions.Json), json =>
        {
            json.WriteStartObject();
            json.WriteNumber("former", id);
            json.WriteNumber("moving_pgs", plan.Moving);
            json.WriteNumber("destroyed_copies", plan.Destroyed);
            json.WriteString("waits_for", plan.Wait);
            json.WriteEndObject();
        }, output =>
        {
            output.WriteLine(plan is { Moving: 0, Destroyed: 0, Wait.Length: > 0 }
                ? $"osd.{id}: it is not known yet whether its PGs can move"
                : $"osd.{id}: {plan.Moving} PGs would move away, and {plan.Destroyed} would lose a copy");
            if (plan is { Moving: 0, Wait.Length: > 0 }) { output.WriteLine($"The command would wait: {plan.Wait}"); }
        });
        return ExitCode.Ok;
    }

    private static ExitCode Print(ParseResult parsed, OsdInfo osd, string path, uint destroyed, bool isUp)
    {
        uint former = osd.Predecessor!.Value.Value;
        CommandOutput.Print(parsed.GetValue(CommonOptions.Json), json =>
        {
            json.WriteStartObject();
            json.WriteNumber("former", former);
            json.WriteNumber("osd", osd.Id.Value);
            json.WriteNumber("shards", osd.Shards);
            json.WriteNumber("destroyed_copies", destroyed);
            json.WriteBoolean("up", isUp);
            json.WriteEndObject();
        }, output =>
        {
            output.WriteLine($"osd.{former} has become osd.{osd.Id.Value} on {path}, with {osd.Shards} shards");
            if (destroyed > 0) { output.WriteLine($"{destroyed} PGs lack a copy until it is backfilled."); }
            if (!isUp) { output.WriteLine($"Start it like osd.{former}, with a core for each shard in --core-mask."); }
        });
        return ExitCode.Ok;
    }
}
