using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Mirrors;

/// <summary><c>fastblock mirror test</c>: clones the base of all members, or of none.</summary>
internal sealed class MirrorRehearsal(MirrorRun mirror, string prefix)
{
    /// <summary>Bases that are tried while a worker keeps replacing them.</summary>
    private const int MaxAttempts = 4;

    private readonly SecretPlace _keys = new(mirror.Copy.Step().Config.Client.ImageKeys);
    private readonly Dictionary<ulong, (ImageCreateRequest Request, string Line)> _prepared = [];

    public async ReactorTask RunAsync()
    {
        for (int attempt = 1; ; attempt++)
        {
            if ((await mirror.FindAsync()).Record is not { Base: { } held } series
                || (series.Role is not SeriesRole.Standby && !IsGoingBackToBase(series)))
            {
                throw new OperatorException(ExitCode.WrongState, $"'{mirror.Name}' is no standby with a complete "
                    + "backup: see 'fastblock mirror ls'");
            }
            ClusterMap map = await mirror.Copy.Step().MapAsync();
            foreach (ulong image in held.Images.Where(id => !_prepared.ContainsKey(id)))
            {
                _prepared[image] = await PrepareAsync(map, new ImageId(image));
            }
            ControlReply reply = await CloneAsync(held);
            if (reply.Code is ErrorCode.NoSnapshot && attempt < MaxAttempts) { continue; }
            _ = MonCalls.Accepted(reply, "the rehearsal was not set up");
            Print(series);
            return;
        }
    }

    /// <summary>True during a promotion, or after one that a full pool has stopped, unless it keeps newer writes.
    /// </summary>
    private static bool IsGoingBackToBase(SeriesRecord series) => series.Role is SeriesRole.Promoting
        && !MirrorRules.IsUntouched(series) && !series.Members.Any(member => MirrorRules.HasOwnState(series, member));

    private async ReactorTask<(ImageCreateRequest, string)> PrepareAsync(ClusterMap map, ImageId id)
    {
        if (!map.TryGetImage(id, out ImageInfo? image))
        {
            throw new OperatorException(ExitCode.NotFound, $"image {id.Value} is gone, or this key has no right to it");
        }
        ImageSpec parent = ImageSpec.Parse(map.FullName(id)),
            clone = ImageSpec.Parse($"{parent.Pool}/{prefix}{parent.Image}");
        if (map.TryGetImage(clone.Pool, clone.Image, out _))
        {
            throw new OperatorException(ExitCode.Exists,
                $"there is an image '{clone}' already: remove it, or give another --prefix");
        }
        ImageCreateRequest create = new()
        {
            Pool = clone.Pool,
            Name = clone.Image,
            Writers = (uint)image.Writers.Most,
            Parent = new AncestorRecord { Image = id.Value },
        };
        string line = $"image '{clone}' cloned from '{parent}'";
        if (image.Encryption is null) { return (create, line); }
        if (_keys.IsNowhere)
        {
            throw new OperatorException(ExitCode.Usage, $"image '{parent}' is encrypted: give --image-key");
        }
        DataKey key = await ImageKeySubcommands.UnlockAsync(mirror.Copy.Step(), parent, image, _keys, "");
        (_, NewImageKey first) =
            await ImageKeySubcommands.AddFirstKeyAsync(mirror.Copy.Step(), clone, create, _keys, key,
                mirror.Parsed.GetValue(ParentKeyRule.Share));
        return (create, $"{line}, encrypted; its key is {first.Text}");
    }

    /// <summary>Makes the clones. After a refusal it removes them, since a part of a group is of no use.</summary>
    private async ReactorTask<ControlReply> CloneAsync(HeldSnapshots held)
    {
        (List<ImageRemoveRequest> made, ControlReply reply) = ([], new());
        foreach (ImageCreateRequest create in held.Images.Select(id => _prepared[id].Request))
        {
            create.Parent.Snapshot = held.Id;
            reply = await mirror.Copy.Images.CreateAsync(create);
            if (reply.Status is not ControlStatus.StatusOk) { break; }
            made.Add(new() { Pool = create.Pool, Name = create.Name, Id = reply.ImageCreateResult.Id });
        }
        foreach (ImageRemoveRequest clone in reply.Status is ControlStatus.StatusOk ? [] : made)
        {
            _ = MonCalls.Accepted(await mirror.Copy.Images.RemoveAsync(clone),
                $"{reply.Text}; the clone '{clone.Pool}/{clone.Name}' is left");
        }
        return reply;
    }

    private void Print(SeriesRecord series)
    {
        List<(ImageCreateRequest Request, string Line)> clones = [.. series.Base.Images.Select(id => _prepared[id])];
        mirror.Print(string.Concat(clones.Select(one => $"{one.Line}\n"))
            + $"recovery point: {WallTime.Format(series.State.ProtectedMs)}", json =>
        {
            json.WriteNumber("recovery_point_ms", series.State.ProtectedMs);
            CommandOutput.WriteStrings(json, "clones", clones.Select(one => $"{one.Request.Pool}/{one.Request.Name}"));
        });
    }
}
