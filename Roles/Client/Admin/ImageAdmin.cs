using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Admin;

/// <summary>Makes, changes, finds and removes images. The refusal of an operation is returned, not thrown.</summary>
internal sealed class ImageAdmin(MonCalls calls)
{
    /// <summary>Images in one request for their labels.</summary>
    public const int ImagesAsked = 1000;

    /// <summary>Makes the data key of a new image or clone, and puts it into the request. Any thread.</summary>
    /// <param name="parentKey">The data key of an encrypted parent, which the new key is to open.</param>
    /// <param name="wrap">Makes the first slot with the caller's secret. It may block.</param>
    public static DataKey AddKey(ImageCreateRequest create, DataKey? parentKey, Func<DataKey, ImageKeySlot> wrap)
    {
        Invariant.Require(create.Key is null && (parentKey is null || create.Parent is not null));
        DataKey key = DataKey.Create(KernelSecrets.Instance);
        (create.Key, create.Cipher, create.KeyCheck) = (wrap(key), ImageCipherInfo.AesXts, key.Check);
        if (parentKey is { } old) { create.Parent!.WrappedKey = ParentKey.Wrap(old, key, KernelSecrets.Instance); }
        return key;
    }

    /// <summary>Makes an image or a clone, with the kind of request that its fields need.</summary>
    public ReactorTask<ControlReply> CreateAsync(ImageCreateRequest create) =>
        calls.TryAsync(KindFor(new ImageCreateRequest(create) { KnowsBands = Previous.Knows }));

    private static ControlRequest KindFor(ImageCreateRequest create) => create switch
    {
        { Parent: not null } or { Writers: > 1 } or { Labels.Count: > 0 } or { IfMissing: true } =>
            new() { ImageCreateShared = create },
        { Unfinished: not null } => new() { ImageCreateUnfinished = create },
        { Cipher: not 0 } => new() { ImageCreateEncrypted = create },
        _ => new() { ImageCreate = create },
    };

    /// <summary>Lists the writers, then the readers. Throws a refusal.</summary>
    /// <param name="only">Default = of all images.</param>
    public async ReactorTask<List<SessionStatus>> RequireSessionsAsync(ImageId only = default)
    {
        (List<SessionStatus> writers, List<SessionStatus> readers) = ([], []);
        _ = MonCalls.Accepted(await calls.PagesAsync(PageFrom(1), reply =>
        {
            foreach (SessionStatus one in reply.SessionListResult.Sessions)
            {
                if (only == default || one.Image == only.Value) { (one.Reader ? readers : writers).Add(one); }
            }
            return reply.SessionListResult.Next is > 0 and var next ? PageFrom(next) : null;
        }), "sessions");
        return [.. writers, .. readers];

        ControlRequest PageFrom(ulong image) => new() { SessionList = new() { Image = only.Value, From = image } };
    }

    public ReactorTask<ControlReply> ResizeAsync(ImageResizeRequest request) =>
        calls.TryAsync(request.Id == 0 ? new() { ImageResize = request } : new() { ImageResizeById = request });

    public ReactorTask<ControlReply> RenameAsync(ImageRenameRequest request) =>
        calls.TryAsync(request.Id == 0 ? new() { ImageRename = request } : new() { ImageRenameById = request });

    public ReactorTask<ControlReply> RemoveAsync(ImageRemoveRequest request) =>
        calls.TryAsync(request.Id == 0 ? new() { ImageRemove = request } : new() { ImageRemoveById = request });

    /// <summary>Moves an image to the trash, restores it, or removes it from there.</summary>
    public ReactorTask<ControlReply> TrashAsync(TrashRequest request) => calls.TryAsync(new() { Trash = request });

    /// <summary>Checks the room, copies the inherited data into a clone, and then ends its link to the parent. After a
    /// failure the clone can be used, and a second run copies only the rest.</summary>
    /// <param name="began">An epoch from before the first copy. The monitors refuse after a later recovery.</param>
    /// <param name="room">Null = no check.</param>
    /// <param name="copy">Runs <see cref="CopyImage.CopyInheritedAsync"/> with the caller's rate and progress; null =
    /// at full speed.</param>
    /// <exception cref="OperatorException">The room is too small or unknown, or a copy has failed.</exception>
    public async ReactorTask<ControlReply> FlattenAsync(CopyImage clone, Epoch began, PoolRoom? room,
        Func<ReactorTask>? copy = null)
    {
        ImageFlattenRequest done = new() { Image = clone.Client.ImageId.Value, Began = began.Value };
        if (room is not null) { await room.RequireAsync(await RoomEstimate.OfFlattenAsync(clone)); }
        await (copy is null ? clone.CopyInheritedAsync((_, _) => ReactorTask.Completed) : copy());
        Invariant.Require(clone.Flattener is not null); // without the copy, the clone would lose data
        return await calls.TryAsync(new() { ImageFlatten = done });
    }

    public ReactorTask<ControlReply> ChangeLabelsAsync(LabelChangeRequest request) =>
        calls.TryAsync(new() { LabelChange = request });

    /// <summary>Reads the labels of one image. The FindResult has exactly one item, or the reply is a
    /// refusal.</summary>
    public ReactorTask<ControlReply> LabelsAsync(ImageId image) => FindAsync(new() { Image = image.Value });

    /// <summary>Reads the labels of many images, with all pages in one LabelGetResult.</summary>
    public ReactorTask<ControlReply> LabelsAsync(ulong[] images)
    {
        LabelGetResult all = new();
        return calls.PagesAsync(Next(), reply =>
        {
            if (reply.LabelGetResult is not { } page) { return null; }
            all.Records.AddRange(page.Records);
            all.Done += Math.Clamp(page.Done, 1, ImagesAsked);
            reply.LabelGetResult = all;
            return all.Done < images.Length ? Next() : null;
        });

        ControlRequest Next() =>
            new() { LabelGet = new() { Images = { images.Skip((int)all.Done).Take(ImagesAsked) } } };
    }

    /// <summary>Finds images or snapshots. The FindResult has as many as the request's limit, or all.</summary>
    public ReactorTask<ControlReply> FindAsync(FindRequest request)
    {
        FindResult all = new();
        return calls.PagesAsync(new() { Find = request }, reply =>
        {
            if (reply.FindResult is not { } page) { return null; }
            all.Items.AddRange(page.Items);
            (all.More, reply.FindResult) = (page.More, all);
            bool isFull = request.Limit > 0 && all.Items.Count >= request.Limit;
            if (!page.More || page.Items.Count == 0 || isFull) { return null; }
            FindRequest next = new(request) { After = page.Items[^1].Name };
            if (request.Limit > 0) { next.Limit -= (uint)all.Items.Count; }
            return new() { Find = next };
        });
    }
}
