using System;
using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock osd in|out|reweight|move|rm|clear-mark</c>: the operator's changes to OSDs, as subcommands of
/// the osd role's command.</summary>
internal static class OsdAdminSubcommands
{
    public static IEnumerable<Command> Create()
    {
        yield return CreateMark("in", "Let OSDs hold data again.", isIn: true);
        yield return CreateMark("out", "Move all data away from OSDs, running or not.", isIn: false);
        yield return CreateReweight();
        yield return CreateMove();
        yield return CreateRemove();
        yield return CreateClearMark();
    }

    private static Argument<string> IdArgument() => new("ID") { Description = "Number of the OSD: 3 or osd.3." };

    private static Argument<string[]> IdsArgument() => new("ID")
    {
        Description = "Numbers of OSDs: 3 or osd.3.",
        Arity = ArgumentArity.OneOrMore,
    };

    private static ManualCommand CreateClearMark()
    {
        Argument<string[]> ids = IdsArgument();
        ManualCommand clear = new("clear-mark", "End the warning that OSDs were started on old copies.",
            "fastblock osd clear-mark 3", "fastblock osd clear-mark 3 4");
        clear.Arguments.Add(ids);
        return clear.Does(parsed =>
        {
            OsdMarkRequest request = new();
            foreach (string id in parsed.GetRequiredValue(ids)) { request.ClearRestored.Add(OsdName.Parse(id)); }
            return ClusterSession.Run(parsed, async session =>
            {
                ClusterMap map = await session.LayoutAsync();
                List<uint> marked = [.. request.ClearRestored];
                _ = marked.RemoveAll(id => !map.TryGetOsd(new OsdId(id), out OsdInfo? osd) || !osd.IsRestored);
                _ = await session.AskAsync(new ControlRequest { OsdMark = request }, "osd clear-mark");
                map = await session.LayoutAsync();
                foreach (uint id in request.ClearRestored)
                {
                    if (!map.TryGetOsd(new OsdId(id), out OsdInfo? osd) || !osd.IsRestored) { continue; }
                    throw new OperatorException(ExitCode.WrongState,
                        $"the mark of osd.{id} stays: upgrade all monitors, and give the command again");
                }
                CommandOutput.Print(session.Json, json =>
                {
                    json.WriteStartObject();
                    json.WriteStartArray("cleared");
                    foreach (uint id in marked) { json.WriteNumberValue(id); }
                    json.WriteEndArray();
                    json.WriteEndObject();
                }, output =>
                {
                    foreach (uint id in request.ClearRestored)
                    {
                        output.WriteLine(marked.Contains(id) ? $"osd.{id}: the mark is gone" : $"osd.{id} has no mark");
                    }
                });
                return ExitCode.Ok;
            });
        });
    }

    private static ManualCommand CreateMark(string name, string description, bool isIn)
    {
        Argument<string[]> ids = IdsArgument();
        ManualCommand mark = new(name, description, $"fastblock osd {name} 3", $"fastblock osd {name} 3 4 5");
        mark.Arguments.Add(ids);
        return mark.Does(parsed =>
        {
            OsdMarkRequest request = new() { In = isIn };
            foreach (string id in parsed.GetRequiredValue(ids)) { request.Ids.Add(OsdName.Parse(id)); }
            return ClusterSession.Run(parsed, async session =>
            {
                ControlReply reply = await session.AskAsync(new ControlRequest { OsdMark = request }, $"osd {name}");
                if (reply.Text.Length > 0) { Console.Error.WriteLine($"fastblock: {reply.Text}"); }
                ClusterMap map = await session.LayoutAsync();
                // an OSD that has been silent for too long stays out
                bool IsIn(uint id) => map.TryGetOsd(new OsdId(id), out OsdInfo? osd) && osd!.In;
                CommandOutput.Print(session.Json, json =>
                {
                    json.WriteStartObject();
                    foreach (bool state in (bool[])[isIn, !isIn])
                    {
                        json.WriteStartArray(state ? "in" : "out");
                        foreach (uint id in request.Ids)
                        {
                            if (IsIn(id) == state) { json.WriteNumberValue(id); }
                        }
                        json.WriteEndArray();
                    }
                    json.WriteEndObject();
                }, output =>
                {
                    foreach (uint id in request.Ids) { output.WriteLine($"osd.{id} is {(IsIn(id) ? "in" : "out")}"); }
                });
                return ExitCode.Ok;
            });
        });
    }

    private static ManualCommand CreateReweight()
    {
        Argument<string> id = IdArgument();
        Argument<ulong> weight = new("WEIGHT")
        {
            Description = "Share of the data, relative to the others; by default the size in MiB. 0 = none: it is "
                + "emptied.",
        };
        ManualCommand reweight = new("reweight", "Change how much of the data an OSD gets.",
            "fastblock osd reweight 3 500000", "fastblock osd reweight 3 0");
        reweight.Arguments.Add(id);
        reweight.Arguments.Add(weight);
        return reweight.Does(parsed =>
        {
            OsdReweightRequest request = new()
            {
                Id = OsdName.Parse(parsed.GetRequiredValue(id)),
                Weight = parsed.GetRequiredValue(weight),
            };
            if (request.Weight > ClusterLimits.MaxWeight)
            {
                throw new OperatorException(ExitCode.Usage,
                    $"weight {request.Weight}: at most {ClusterLimits.MaxWeight}");
            }
            return ClusterSession.Run(parsed, async session =>
            {
                _ = await session.AskAsync(new ControlRequest { OsdReweight = request }, "osd reweight");
                CommandOutput.Print(session.Json, json =>
                {
                    json.WriteStartObject();
                    json.WriteNumber("osd", request.Id);
                    json.WriteNumber("weight", request.Weight);
                    json.WriteEndObject();
                }, output => output.WriteLine($"osd.{request.Id} weighs {request.Weight}"));
                return ExitCode.Ok;
            });
        });
    }

    private static ManualCommand CreateMove()
    {
        Argument<string[]> ids = new("ID")
        {
            Description = "Numbers of OSDs: 3 or osd.3.",
            Arity = ArgumentArity.OneOrMore,
        };
        Option<string?> host = new("--host") { Description = "The machine that they are in.", HelpName = "NAME" };
        Option<string?> rack = new("--rack")
        {
            Description = "The rack that this machine stands in; '' = not known.",
            HelpName = "NAME",
        };
        Option<string?> deviceClass = new("--class")
        {
            Description = "Their device class: nvme, ssd, hdd, or a name of your own.",
            HelpName = "NAME",
        };
        ManualCommand move = new("move",
            "Say on which host, in which rack, or of which device class OSDs are. Data move as the pools ask.",
            "fastblock osd move 3 4 --host store2 --rack b", "fastblock osd move 5 --rack ''");
        move.Arguments.Add(ids);
        move.Options.Add(host);
        move.Options.Add(rack);
        move.Options.Add(deviceClass);
        return move.Does(parsed =>
        {
            string? name = parsed.GetValue(host), place = parsed.GetValue(rack);
            string kind = PoolCommand.ParseClass(parsed.GetValue(deviceClass));
            if (name is "" || (name is null && place is null && kind.Length == 0))
            {
                throw new OperatorException(ExitCode.Usage, "osd move: give --host NAME, --rack NAME or --class NAME");
            }
            OsdMoveRequest request = new() { Host = name ?? "", Rack = place ?? "", SetRack = place is not null };
            request.DeviceClass = kind;
            foreach (string id in parsed.GetRequiredValue(ids)) { request.Ids.Add(OsdName.Parse(id)); }
            return ClusterSession.Run(parsed, session => MoveAsync(session, request));
        });
    }

    private static async ReactorTask<ExitCode> MoveAsync(ClusterSession session, OsdMoveRequest request)
    {
        _ = await session.AskAsync(new ControlRequest { OsdMove = request }, "osd move");
        ClusterMap map = await session.LayoutAsync();
        List<OsdInfo> moved = [];
        foreach (uint id in request.Ids)
        {
            if (map.TryGetOsd(new OsdId(id), out OsdInfo? osd)) { moved.Add(osd); }
        }
        if (request.DeviceClass.Length > 0 && moved.Exists(osd => osd.DeviceClass != request.DeviceClass))
        {
            throw new OperatorException(ExitCode.WrongState, "osd move: the class is not set: upgrade the monitors");
        }
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartArray();
            foreach (OsdInfo osd in moved)
            {
                json.WriteStartObject();
                json.WriteNumber("osd", osd.Id.Value);
                json.WriteString("host", osd.Host);
                json.WriteString("rack", osd.Rack);
                json.WriteString("class", osd.DeviceClass);
                json.WriteEndObject();
            }
            json.WriteEndArray();
        }, output =>
        {
            foreach (OsdInfo osd in moved)
            {
                output.WriteLine(
                    $"osd.{osd.Id.Value} is on host {osd.Host}{(osd.Rack.Length > 0 ? $", rack {osd.Rack}" : "")}"
                        + (request.DeviceClass.Length > 0 ? $", of class {osd.DeviceClass}" : ""));
            }
        });
        return ExitCode.Ok;
    }

    private static ManualCommand CreateRemove()
    {
        Argument<string> id = IdArgument();
        Option<bool> force = new("--force")
        {
            Description = "Although PGs still have replicas there, as long as they keep a majority elsewhere.",
        };
        Option<bool> loss = new("--allow-data-loss")
        {
            Description = "With --force: even if it has the last replica of something; what is lost is listed.",
        };
        Option<bool> running = new("--running")
        {
            Description = "Although it runs, as on a stolen host. It must be out, and hold nothing.",
        };
        ManualCommand remove = new("rm", "Remove an OSD that is down from the cluster, forever.", "fastblock osd rm 3",
            "fastblock osd rm 3 --force --allow-data-loss");
        remove.Arguments.Add(id);
        remove.Options.Add(force);
        remove.Options.Add(loss);
        remove.Options.Add(running);
        return remove.Does(parsed =>
        {
            OsdRemoveRequest request = new()
            {
                Id = OsdName.Parse(parsed.GetRequiredValue(id)),
                Force = parsed.GetValue(force),
                AllowDataLoss = parsed.GetValue(loss),
                Running = parsed.GetValue(running),
            };
            if (request.AllowDataLoss && !request.Force)
            {
                throw new OperatorException(ExitCode.Usage, "--allow-data-loss goes with --force");
            }
            return ClusterSession.Run(parsed, session => RemoveAsync(session, request));
        });
    }

    private static async ReactorTask<ExitCode> RemoveAsync(ClusterSession session, OsdRemoveRequest request)
    {
        ControlReply reply = await session.AskAsync(new ControlRequest { OsdRemove = request },
            $"osd.{request.Id} was not removed");
        IReadOnlyList<string> lost = reply.OsdRemoveResult?.Lost ?? (IReadOnlyList<string>)[];
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteNumber("removed", request.Id);
            json.WriteStartArray("lost");
            foreach (string text in lost) { json.WriteStringValue(text); }
            json.WriteEndArray();
            json.WriteEndObject();
        }, output =>
        {
            output.WriteLine($"osd.{request.Id} removed");
            foreach (string text in lost) { output.WriteLine($"  lost: {text}"); }
        });
        return ExitCode.Ok;
    }
}
