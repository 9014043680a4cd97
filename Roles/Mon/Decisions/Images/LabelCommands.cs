using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf.Collections;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Decides changes of labels, and reads them (docs/design/platforms.md,
/// "The interface for programs").</summary>
internal sealed class LabelCommands(MonFacts facts)
{
    /// <returns>Null if new labels can be stored, otherwise the refusal.</returns>
    public static MonVerdict? WhyNotStore(MonFacts facts, MapField<string, string> labels)
    {
        if (labels.Count == 0) { return null; }
        if (LabelRules.WhyNot(labels) is { } wrong) { return Invalid(wrong); }
        return facts.HasRoomForSnapshots() ? null
            : WrongState("the monitor's device is too small for more labels: remove some").With(ErrorCode.NoSpace);
    }

    /// <summary>Refuses to rename what a driver finds by its name. The driver would take it as deleted.</summary>
    /// <param name="snapshot">0 = the image, whose name is also a part of the names of its snapshots.</param>
    /// <returns>Null, or the refusal.</returns>
    public static MonVerdict? WhyNotRename(MonFacts facts, ImageId image, ulong snapshot = 0)
    {
        if (Sabotage.Is(SabotageKind.ClaimRenamed)) { return null; }
        ulong[] parts = snapshot != 0 ? [snapshot] : [0, .. facts.Map.Snapshots.Of(image).Select(one => one.Id)];
        foreach (ulong part in parts)
        {
            MapField<string, string> labels = facts.Store.LabelsOf(image.Value, part);
            if (LabelRules.OfDrivers.FirstOrDefault(labels.ContainsKey) is not { } label) { continue; }
            string name = part == 0 ? facts.Map.FullName(image)
                : facts.Map.FullName(facts.Map.Snapshots.Find(image, part)!);
            return WrongState($"{name} has the label {label}: its driver finds it by this name, and would take it as "
                + $"deleted; if no platform uses it, first run 'fastblock image label {name} --remove {label}'")
                .With(ErrorCode.InUse);
        }
        return null;
    }

    public MonVerdict Change(LabelChangeRequest request)
    {
        if (!facts.Map.TryGetImage(new ImageId(request.Image), out ImageInfo? image) || !image.IsNamed)
        {
            return NoSuchImage(request.Image);
        }
        if (request.Snapshot != 0 && facts.Map.Snapshots.Find(image.Id, request.Snapshot) is null)
        {
            return Refuse(ControlStatus.StatusNotFound, "that snapshot was removed").With(ErrorCode.NoSnapshot);
        }
        if (request.Remove.Any(request.Set.ContainsKey)) { return Invalid("a label cannot be both set and removed"); }
        MapField<string, string> before = facts.Store.LabelsOf(request.Image, request.Snapshot), after = before.Clone();
        foreach (string key in request.Remove) { _ = after.Remove(key); }
        after.MergeFrom(request.Set);
        bool isEmptied = request.Snapshot == 0 ? after.Contains(LabelRules.Emptied) : image.IsEmptied;
        if (after.Equals(before) && isEmptied == image.IsEmptied) { return Answer(new ControlReply()); }
        if (request.Set.Count > 0 && WhyNotStore(facts, after) is { } refusal) { return refusal; }
        MonChanges changes = new(facts.Store);
        changes.PutLabels(request.Image, request.Snapshot, after);
        if (isEmptied != image.IsEmptied) { changes.Put(image with { IsEmptied = isEmptied }); }
        return Do(changes);
    }

    public MonVerdict Get(LabelGetRequest request, MapView view)
    {
        LabelGetResult page = new();
        int bytes = 0;
        foreach (ulong id in request.Images.Take(MonLimits.ItemsListed))
        {
            page.Done++;
            bool isSeen = facts.Map.TryGetImage(new ImageId(id), out ImageInfo? image)
                && view.Sees(image.Pool, image.Id);
            if (!isSeen || facts.Store.LabelsOf(id) is not { Count: > 0 } labels) { continue; }
            page.Records.Add(new LabelRecord { Image = id, Labels = { labels } });
            bytes += page.Records[^1].CalculateSize();
            if (bytes >= MonLimits.ListedBytes) { break; }
        }
        return Answer(new ControlReply { LabelGetResult = page });
    }
}
