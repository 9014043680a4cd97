using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>One image of a backup that is being made.</summary>
/// <param name="Source">Its new snapshot.</param>
/// <param name="Changes">The blocks that may differ from the series' base; null = it is not in the base.</param>
/// <param name="Record">Its part of the manifest.</param>
internal sealed record BackupMember(CopyImage Source, long TakenMillis, BlockRuns? Changes, ManifestImage Record)
{
    public static async ReactorTask<BackupMember> OpenAsync(Job job, HeldSnapshots held, ulong id)
    {
        (ImageInfo image, PoolInfo pool) = job.Images.Find(id);
        SnapshotRecord snapshot = (await job.Images.SnapshotAsync(held, id))!.Record;
        ManifestImage record = new()
        {
            Member = MemberIds.Of(job.Series, job.Cluster, id),
            Pool = pool.Name,
            Name = image.Name,
            SizeBytes = snapshot.SizeBytes,
            SectorBytes = SectorSize.ToField(image.SectorBytes),
            Cipher = image.Encryption?.Cipher ?? 0,
            KeyCheck = image.Encryption?.Check ?? 0,
            MaxWriters = (uint)image.Writers.Most,
        };
        await AddLabelsAndKeysAsync(job.Context.Calls, id, record);
        CopyImage source = await job.Images.ReadAsync(snapshot);
        record.Ancestors.AddRange(source.Client.ForeignAncestors
            .Select(one => new ManifestAncestor { SizeBytes = one.SizeBytes, WrappedKey = one.WrappedKey }));
        SnapshotStatus? since = await job.Images.SnapshotAsync(job.Series.Base, id);
        if (Sabotage.Is(SabotageKind.UnsafeBaseUsed)) { since?.UnsafeBase = false; }
        BlockRuns? changes = since is null ? null : source.ChangesSince(since);
        return new BackupMember(source, snapshot.CreatedMs, changes, record);
    }

    public async ReactorTask<bool> HasChangedAsync() =>
        Changes is null || (await new ImageSource(Source.Port, Changes).NextAsync(0, long.MaxValue)).Length > 0;

    private static async ReactorTask AddLabelsAndKeysAsync(MonCalls calls, ulong id, ManifestImage record)
    {
        ControlReply reply = await calls.AskAsync(new() { LabelGet = new() { Images = { id } } }, "labels");
        foreach (LabelRecord labels in reply.LabelGetResult.Records) { record.Labels.Add(labels.Labels); }
        if (record.Cipher == 0) { return; }
        reply = await calls.AskAsync(new() { ImageKeys = new() { Image = id } }, "key slots");
        record.Keys.AddRange(reply.ImageKeysResult.Keys?.Slots ?? []);
    }
}
