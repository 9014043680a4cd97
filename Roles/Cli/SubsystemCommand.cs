using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock subsystem ...</c>: what the gateways offer to hosts. <see cref="SubsystemListCommand"/> shows
/// it.</summary>
internal static class SubsystemCommand
{
    /// <summary>Stands for every host where commands take the NQN of one.</summary>
    private const string Any = "any";

    private const StringSplitOptions Listed = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;

    /// <summary>Begins the NQN that Linux makes for a host.</summary>
    private const string ByUuid = "nqn.2014-08.org.nvmexpress:uuid:";

    public static Command Create()
    {
        ManualCommand subsystem = new("subsystem",
            "Offer images to hosts by NVMe over Fabrics, through all gateways ('fastblock nvmf').");
        foreach (Command command in (Command[])[CreateCreate(), SubsystemListCommand.Create(), CreateSet(),
            CreateRemove(), CreateAdd(), CreateTake(), CreateHosts("allow"), CreateHosts("deny"), CreateForget()])
        {
            subsystem.Subcommands.Add(command);
        }
        return subsystem;
    }

    internal static Argument<string> NameArgument() =>
        new("NAME") { Description = "The subsystem: a short name of your choice, or a whole NQN." };

    /// <summary>Checks the NQN of a host as people paste it.</summary>
    /// <returns>The NQN; empty = every host.</returns>
    internal static string HostOf(string text)
    {
        string host = text.Trim();
        if (host.Equals(Any, StringComparison.OrdinalIgnoreCase)) { return ""; }
        bool isWhole = Nqns.IsValid(host) && !host.Contains(',')
            && (!host.StartsWith(ByUuid, StringComparison.Ordinal) || Guid.TryParse(host[ByUuid.Length..], out _));
        return isWhole ? host : throw new OperatorException(ExitCode.Usage,
            $"'{host}' is not the NQN of a host: copy what 'cat /etc/nvme/hostnqn' shows there, such as "
                + $"{ByUuid}6fa459ea-ee8a-4ca4-894e-db77e160355e; 'any' stands for every host");
    }

    /// <summary>Finds a subsystem in the map. Throws if it does not exist.</summary>
    /// <param name="right">The right that the command needs, as in "--read POOL".</param>
    internal static SubsystemInfo Find(ClusterSession session, ClusterMap map, string name, string right)
    {
        Guid cluster = map.Cluster!.Uuid;
        if (Nqns.Resolve(cluster, name) is { } nqn && map.Fabrics.TryGetSubsystem(nqn, out SubsystemInfo? found))
        {
            return found;
        }
        List<string> names = [];
        foreach (SubsystemInfo known in map.Fabrics.Subsystems) { names.Add(Nqns.Shorten(cluster, known.Nqn)); }
        string hint = names.Count == 0 ? $": 'fastblock subsystem create {ShellText.Quote(name)}' makes it"
            : NearestName.Hint(name, names);
        throw new OperatorException(ExitCode.NotFound,
            $"there is no subsystem '{name}'{(hint.Length > 0 ? hint : ": 'fastblock subsystem ls' lists them")}"
                + session.Mon.Unseen(right))
        { Reason = ErrorCode.NoSubsystem };
    }

    // ---- create, rm ----

    private static ManualCommand CreateCreate()
    {
        Argument<string> name = NameArgument();
        Option<string[]> allow = new("--allow")
        {
            Description = "NQN of a host that may connect ('cat /etc/nvme/hostnqn' there), and gets a secret; can be "
                + "given again. any = every host in a trusted network.",
            HelpName = "HOSTNQN|any",
        };
        Option<string?> serial = new("--serial")
        {
            Description = "Serial number that hosts see, at most 20 characters (default: a random one).",
            HelpName = "TEXT",
        };
        ManualCommand create = new("create", "Make a subsystem: volumes that hosts connect to together.",
            "fastblock subsystem create db",
            "fastblock subsystem create db --allow nqn.2014-08.org.nvmexpress:uuid:6fa459ea-ee8a-4ca4-894e-db77e160355e");
        create.Arguments.Add(name);
        create.Options.Add(allow);
        Option<bool> noSecret = HostSecretOptions.NoSecretOption();
        create.Options.Add(noSecret);
        create.Options.Add(serial);
        Option<string?> pool = new("--pool")
        {
            Description = "The pool whose managers may change it (default: that of the key, or of its first volume).",
            HelpName = "POOL",
        };
        create.Options.Add(pool);
        create.Options.Add(RepeatOptions.IfMissing);
        return create.Does(parsed =>
        {
            SubsystemCreateRequest request = new()
            {
                Subsystem = parsed.GetRequiredValue(name),
                Serial = parsed.GetValue(serial) ?? "",
                Pool = parsed.GetValue(pool) is { } owner ? ImageSpec.ParseName(owner, "pool") : "",
            };
            List<string> secured = [];
            foreach (string text in string.Join(',', parsed.GetValue(allow) ?? []).Split(',', Listed))
            {
                string host = HostOf(text);
                if (host.Length == 0) { request.AnyHost = true; }
                else if (parsed.GetValue(noSecret)) { request.Hosts.Add(host); }
                else if (!secured.Contains(host)) { secured.Add(host); }
            }
            Creation creation = new(parsed.GetValue(RepeatOptions.IfMissing));
            return ClusterSession.Run(parsed, session => CreateAsync(session, request, secured, creation));
        });
    }

    /// <param name="secured">Hosts that get secrets. The request lacks them, or gateways would believe them for a
    /// moment.</param>
    private static async ReactorTask<ExitCode> CreateAsync(ClusterSession session, SubsystemCreateRequest request,
        List<string> secured, Creation creation)
    {
        SubsystemResult? made = null;
        bool existed = await creation.RunAsync(
            async () => (made = FindSame(await session.MapAsync(), request)) is not null,
            async () => made = (await session.AskAsync(new() { SubsystemCreate = request },
                "the subsystem was not made")).SubsystemResult);
        string word = ShellText.Quote(request.Subsystem);
        string outcome = existed ? "exists" : "made";
        List<string> lines = [$"subsystem '{request.Subsystem}' {outcome}: {made!.Nqn}, serial number {made.Serial}"];
        List<HostAdmission> admitted = [];
        foreach (string host in secured)
        {
            // A host keeps its secret, and one that an interrupted command has left out gets its own.
            (_, HostAdmission one) =
                await HostAdmission.AllowAsync(session, request.Subsystem, host, isExpected: true);
            admitted.Add(one);
            lines.AddRange(one.Lines());
        }
        bool believesHosts = request.AnyHost || request.Hosts.Count > 0;
        if (believesHosts) { lines.Add(HostAdmission.NeedsTrust); }
        lines.Add(believesHosts || secured.Count > 0 ? $"add volumes: 'fastblock subsystem add {word} POOL/IMAGE'"
            : $"no host may connect yet: 'fastblock subsystem allow {word} HOSTNQN'");
        PrintResult(session, made, admitted, lines, json => creation.WriteOutcome(json, existed));
        return ExitCode.Ok;
    }

    /// <summary>Finds a subsystem as 'create' would make it. It may have gained volumes, and hosts with secrets.
    /// </summary>
    private static SubsystemResult? FindSame(ClusterMap map, SubsystemCreateRequest wanted)
    {
        if (Nqns.Resolve(map.Cluster!.Uuid, wanted.Subsystem) is not { } nqn
            || !map.Fabrics.TryGetSubsystem(nqn, out SubsystemInfo? found))
        {
            return null;
        }
        string thing = $"a subsystem {wanted.Subsystem}";
        HashSet<string> believed = [.. found.Hosts.Where(host => !found.TryGetSecured(host, out _))];
        if (found.AnyHost != wanted.AnyHost || !believed.SetEquals(wanted.Hosts))
        {
            throw Creation.Differs(thing, "other hosts that need no secret");
        }
        if (wanted.Serial.Length > 0 && wanted.Serial != found.Serial)
        {
            throw Creation.Differs(thing, $"the serial number {found.Serial}");
        }
        bool isOfPool = map.TryGetPool(wanted.Pool, out PoolInfo? pool) && pool.Id == found.OwnerIn(map);
        if (wanted.Pool.Length > 0 && !isOfPool) { throw Creation.Differs(thing, "another pool"); }
        return new SubsystemResult { Nqn = found.Nqn, Serial = found.Serial };
    }

    private static ManualCommand CreateSet()
    {
        Argument<string> name = NameArgument();
        Option<string> pool = new("--pool") { Description = "Its new owner.", HelpName = "POOL", Required = true };
        return new ManualCommand("set", "Give a subsystem to a pool, with its hosts and secrets: check them first.",
            "fastblock subsystem set db --pool vol") { name, pool }.Does(parsed =>
        {
            SubsystemSetRequest request = new()
            {
                Subsystem = parsed.GetRequiredValue(name),
                Pool = ImageSpec.ParseName(parsed.GetRequiredValue(pool), "pool"),
            };
            return ClusterSession.Run(parsed, async session =>
            {
                ControlReply reply = await session.AskAsync(new() { SubsystemSet = request }, "nothing was changed");
                PrintResult(session, reply.SubsystemResult,
                    $"subsystem '{request.Subsystem}' belongs to pool '{request.Pool}'");
                return ExitCode.Ok;
            });
        });
    }

    private static ManualCommand CreateRemove()
    {
        Argument<string> name = NameArgument();
        Option<bool> force = new("--force") { Description = "Although it has volumes: hosts lose them at once." };
        ManualCommand remove = new("rm", "Remove a subsystem. The images stay.", "fastblock subsystem rm db");
        remove.Arguments.Add(name);
        remove.Options.Add(force);
        return remove.Does(parsed =>
        {
            SubsystemRemoveRequest request = new()
            {
                Subsystem = parsed.GetRequiredValue(name),
                Force = parsed.GetValue(force),
            };
            return ClusterSession.Run(parsed, session => ChangeAsync(session,
                new ControlRequest { SubsystemRemove = request }, $"subsystem '{request.Subsystem}' removed"));
        });
    }

    // ---- volumes ----

    private static ManualCommand CreateAdd()
    {
        Argument<string> name = NameArgument();
        Argument<string> spec = new("POOL/IMAGE")
        {
            Description = "The image, for example vol/demo. With @SNAP it is a snapshot, which hosts can only read.",
        };
        Option<uint> nsid = new("--nsid")
        {
            Description = "Number of the volume in the subsystem, 1 to 1024, which no other image has had (default: "
                + "its former one, or the next unused one).",
            HelpName = "N",
        };
        Option<string?> blockSize = VolumeAddition.BlockSizeOption();
        Option<bool> shared = new("--shared")
        {
            Description = "Also if the image is in other subsystems, or in this one already. The hosts of all of them "
                + "can write to it.",
        };
        Option<bool> readOnly = new("--read-only") { Description = "The hosts of this subsystem cannot write to it." };
        ManualCommand add = new("add", "Offer an image as a volume. Connected hosts see it at once.",
            "fastblock subsystem add db vol/demo", "fastblock subsystem add db vol/demo --block-size 4096",
            "fastblock subsystem add db vol/demo@monday");
        add.Arguments.Add(name);
        add.Arguments.Add(spec);
        add.Options.Add(nsid);
        add.Options.Add(blockSize);
        add.Options.Add(shared);
        add.Options.Add(readOnly);
        return add.Does(parsed =>
        {
            string subsystem = parsed.GetRequiredValue(name);
            ImageSpec image = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(spec));
            bool? isLarge = parsed.GetValue(blockSize) is { } size ? VolumeAddition.IsLarge(size) : null;
            return ClusterSession.Run(parsed, session => AddAsync(session, subsystem, image, parsed.GetValue(nsid),
                isLarge, parsed.GetValue(shared), parsed.GetValue(readOnly)));
        });
    }

    private static async ReactorTask<ExitCode> AddAsync(ClusterSession session, string name, ImageSpec spec, uint nsid,
        bool? hasLargeBlocks, bool isShared, bool isReadOnly)
    {
        ClusterMap map = await session.MapAsync();
        _ = Find(session, map, name, $"--manage {spec.Pool}");
        (_, ImageInfo image) = ImageShowCommands.Find(session, map, spec.Live, "--manage");
        ulong snapshot = spec.Snapshot is null ? 0 : (await session.Snapshots.RequireListAsync(
            new SnapshotListRequest { Image = image.Id.Value, Name = spec.Snapshot }))[0].Record.Id;
        ControlRequest request = VolumeAddition.RequestOf(name, spec, nsid, hasLargeBlocks is true);
        request.NamespaceAdd.SmallBlocks = hasLargeBlocks is false;
        request.NamespaceAdd.Shared = isShared;
        if (isReadOnly && nsid <= ClusterLimits.MaxNamespaces)
        {
            request.NamespaceAdd.Nsid |= NamespaceInfo.ReadOnlyAsked;
        }
        ControlReply reply = await session.Calls.TryAsync(request);
        ClusterSession.Require(VolumeAddition.Explain(request, reply), $"'{spec}' was not added");
        NamespaceInfo added = new(reply.SubsystemResult.Nsid, image.Id, snapshot,
            HasLargeBlocks: hasLargeBlocks is true || image.HasLargeSectors);
        string link = VolumeIds.LinkOf(VolumeIds.UuidOf(map.Cluster!.Uuid, image.Id, added.Variant));
        List<string> lines =
        [
            $"'{spec}' is volume {reply.SubsystemResult.Nsid} of subsystem '{name}'; on Linux: /dev/disk/by-id/{link}",
        ];
        if (snapshot == 0 && image.Writers.Open.Length > 0)
        {
            lines.Add("other writers have it open: hosts can only read it until they are stopped");
        }
        if (snapshot == 0 && image.Owned && !map.Fabrics.TryGetGatewayOf(image.OwnerInstance, out _)
            && !OwnerProcesses.Instance.HasSurelyEnded(image.OwnerProcess))
        {
            lines.Add($"{image.OwnerDescription} has it open: hosts can only read it until that one is stopped");
        }
        PrintResult(session, reply.SubsystemResult, [.. lines]);
        return ExitCode.Ok;
    }

    private static ManualCommand CreateTake()
    {
        Argument<string> name = NameArgument();
        Argument<string> volume = new("POOL/IMAGE|NSID")
        {
            Description = "The image, or the number of the volume, as 'subsystem ls' shows it.",
        };
        ManualCommand remove = new("remove",
            "Take a volume out of a subsystem: hosts lose it at once. The image stays.",
            "fastblock subsystem remove db vol/demo", "fastblock subsystem remove db 3");
        remove.Arguments.Add(name);
        remove.Arguments.Add(volume);
        return remove.Does(parsed =>
        {
            string text = parsed.GetRequiredValue(volume);
            NamespaceRemoveRequest request = new() { Subsystem = parsed.GetRequiredValue(name) };
            if (uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint nsid) && nsid > 0)
            {
                request.Nsid = nsid;
            }
            else
            {
                ImageSpec image = ImageSpec.ParseImageOrSnapshot(text);
                (request.Pool, request.Image) = (image.Pool, image.NameInPool);
            }
            return ClusterSession.Run(parsed, session => ChangeAsync(session,
                new ControlRequest { NamespaceRemove = request },
                $"'{text}' is no volume of subsystem '{request.Subsystem}' any more"));
        });
    }

    // ---- hosts ----

    private static ManualCommand CreateHosts(string verb)
    {
        bool isDeny = verb == "deny";
        Argument<string> name = NameArgument();
        Argument<string> host = new("HOSTNQN|any")
        {
            Description = "NQN of the host, which 'cat /etc/nvme/hostnqn' shows there; any = every host in a trusted "
                + "network.",
        };
        ManualCommand command = new(verb, isDeny ? "Keep a host away from a subsystem, also if it is connected."
                : "Let a host connect to a subsystem: make its secret, and print its 'nvme connect' command.",
            $"fastblock subsystem {verb} db nqn.2014-08.org.nvmexpress:uuid:6fa459ea-ee8a-4ca4-894e-db77e160355e",
            isDeny ? "fastblock subsystem deny db any"
                : "fastblock subsystem allow db nqn.2014-08.com.example:web1 --secret-file web1.secret");
        command.Arguments.Add(name);
        command.Arguments.Add(host);
        HostSecretOptions? secrets = isDeny ? null : new HostSecretOptions(command);
        return command.Does(parsed =>
        {
            string text = parsed.GetRequiredValue(host).Trim();
            // A host that was let in under a wrong name can be taken out under it.
            string nqn = isDeny && text.StartsWith("nqn.", StringComparison.Ordinal) ? text : HostOf(text);
            SubsystemHostRequest request = new()
            {
                Subsystem = parsed.GetRequiredValue(name),
                Host = nqn,
                AnyHost = nqn.Length == 0,
                Deny = isDeny,
            };
            string done = (request.AnyHost, isDeny) switch
            {
                (true, false) => $"every host may connect to subsystem '{request.Subsystem}'; "
                    + HostAdmission.NeedsTrust,
                (true, true) => $"only hosts that are allowed by name may connect to subsystem '{request.Subsystem}'",
                (false, false) => $"host {text} may connect to subsystem '{request.Subsystem}'; "
                    + HostAdmission.NeedsTrust,
                _ => $"host {text} may not connect to subsystem '{request.Subsystem}' any more",
            };
            ControlRequest change = new() { SubsystemHost = request };
            if (secrets?.Read(parsed, nqn) is { } secured)
            {
                change.HostSecret = new HostSecretRequest { Subsystem = request.Subsystem, Host = secured };
                done = $"host {text} may connect to subsystem '{request.Subsystem}' if it authenticates itself";
            }
            if (secrets is null || request.AnyHost || change.HostSecret is not null)
            {
                return ClusterSession.Run(parsed, session => ChangeAsync(session, change, done));
            }
            return ClusterSession.Run(parsed, async session =>
            {
                if (!secrets.WantsNone(parsed)) { return await AllowAsync(session, request, secrets.WantsNew(parsed)); }
                await HostAdmission.RequireNoSecretAsync(session, request.Subsystem, nqn);
                return await ChangeAsync(session, change, done);
            });
        });
    }

    private static async ReactorTask<ExitCode> AllowAsync(ClusterSession session, SubsystemHostRequest request,
        bool isRenewed)
    {
        (SubsystemResult result, HostAdmission host) =
            await HostAdmission.AllowAsync(session, request.Subsystem, request.Host, isRenewed);
        PrintResult(session, result, [host], host.Lines());
        return ExitCode.Ok;
    }

    // ---- gateways ----

    private static ManualCommand CreateForget()
    {
        Argument<string> gateway = new("GATEWAY") { Description = "Its name, as 'subsystem ls' shows it." };
        ManualCommand forget = new("forget", "Forget a gateway that does not come back.",
            "fastblock subsystem forget gw3");
        forget.Arguments.Add(gateway);
        return forget.Does(parsed =>
        {
            GatewayForgetRequest request = new() { Name = parsed.GetRequiredValue(gateway) };
            return ClusterSession.Run(parsed, session => ForgetAsync(session, request));
        });
    }

    private static async ReactorTask<ExitCode> ForgetAsync(ClusterSession session, GatewayForgetRequest request)
    {
        _ = await session.AskAsync(new ControlRequest { GatewayForget = request }, "nothing was changed");
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("forgotten", request.Name);
            json.WriteEndObject();
        }, output => output.WriteLine($"gateway '{request.Name}' forgotten"));
        return ExitCode.Ok;
    }

    // ---- answers ----

    private static async ReactorTask<ExitCode> ChangeAsync(ClusterSession session, ControlRequest request, string done)
    {
        OsdLinks links = new(session.Reactor, session.Transport,
            new MonImageAuthority(session.Reactor, session.Mon, session.Instance), session.ImageOptions);
        ControlReply reply = await new SubsystemAdmin(session.Calls, links).ChangeAsync(request);
        ClusterSession.Require(reply, "nothing was changed");
        PrintResult(session, reply.SubsystemResult, done);
        return ExitCode.Ok;
    }

    private static void PrintResult(ClusterSession session, SubsystemResult result, params string[] lines) =>
        PrintResult(session, result, admitted: [], [.. lines]);

    private static void PrintResult(ClusterSession session, SubsystemResult result, List<HostAdmission> admitted,
        List<string> lines, Action<Utf8JsonWriter>? fields = null) =>
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("nqn", result.Nqn);
            json.WriteString("serial", result.Serial);
            if (result.Nsid > 0) { json.WriteNumber("nsid", result.Nsid); }
            fields?.Invoke(json);
            if (admitted.Count > 0)
            {
                json.WriteStartArray("hosts");
                foreach (HostAdmission host in admitted) { host.WriteJson(json); }
                json.WriteEndArray();
            }
            json.WriteEndObject();
        }, output =>
        {
            foreach (string line in lines) { output.WriteLine(line); }
        });
}
