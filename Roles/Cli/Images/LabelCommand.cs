using System;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>fastblock image label</c>.</summary>
internal static class LabelCommand
{
    public static Command Create()
    {
        Argument<string> name = new("POOL/IMAGE[@SNAP]") { Description = "An image, or a snapshot." };
        Argument<string[]> set = new("KEY=VALUE") { Description = "Labels to set.", Arity = ArgumentArity.ZeroOrMore };
        Option<string[]> remove = new("--remove")
        {
            Description = "Remove this label, if it is there. May be repeated.",
            HelpName = "KEY",
            Arity = ArgumentArity.OneOrMore,
        };
        return new ManualCommand("label", "Set, remove and show the labels of an image or a snapshot.",
            "fastblock image label vol/demo team=web", "fastblock image label vol/demo@monday --remove team")
        {
            name, set, remove, RepeatOptions.Id,
        }.Does(parsed =>
        {
            ImageSpec spec = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(name));
            LabelChangeRequest change = new()
            {
                Set = { LabelText.Parse(parsed.GetValue(set) ?? []) },
                Remove = { Array.ConvertAll(parsed.GetValue(remove) ?? [], LabelText.ParseKey) },
            };
            ulong expected = RepeatOptions.IdOf(parsed);
            return ClusterSession.Run(parsed, session => RunAsync(session, spec, change, expected));
        });
    }

    private static async ReactorTask<ExitCode> RunAsync(ClusterSession session, ImageSpec spec,
        LabelChangeRequest change, ulong expected)
    {
        bool changes = change.Set.Count + change.Remove.Count > 0;
        ImageId image = (await ImageShowCommands
            .FindAsync(session, spec.Live, changes ? "--write" : "--read")).Image.Id;
        (ulong id, MapField<string, string> labels) = await ReadAsync(session, image, spec);
        if (expected != 0 && id != expected)
        {
            throw new OperatorException(ExitCode.WrongState, $"{spec} has id {id}, not {expected}")
            { Reason = ErrorCode.OtherId };
        }
        if (changes)
        {
            (change.Image, change.Snapshot) = (image.Value, spec.Snapshot is null ? 0 : id);
            ClusterSession.Require(await session.Images.ChangeLabelsAsync(change), $"the labels of '{spec}'");
            (_, labels) = await ReadAsync(session, image, spec);
        }
        CommandOutput.PrintObject(session.Json, json =>
        {
            json.WriteString("image", spec.ToString());
            json.WriteNumber("id", id);
            LabelText.Write(json, labels);
        }, labels.Count == 0 ? $"'{spec}' has no labels" : string.Join('\n', LabelText.Lines(labels)));
        return ExitCode.Ok;
    }

    private static async ReactorTask<(ulong Id, MapField<string, string> Labels)> ReadAsync(ClusterSession session,
        ImageId image, ImageSpec spec)
    {
        ControlReply reply = spec.Snapshot is null
            ? await session.Images.LabelsAsync(image)
            : await session.Snapshots.FindAsync(image, spec.Snapshot);
        ClusterSession.Require(reply, $"the labels of '{spec}'");
        return reply switch
        {
            { FindResult.Items: [{ } item] } => (item.Image, item.Labels),
            { SnapshotListResult.Snapshots: [{ Record: { } record } status] } => (record.Id, status.Labels),
            _ => throw new OperatorException(ExitCode.Failed, "the monitors sent an invalid answer"),
        };
    }
}
