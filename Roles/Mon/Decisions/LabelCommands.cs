using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf.Collections;
using static Fastblock.Roles.Mon.Decisions.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions;

/// <summary>Decides changes of labels, and reads them (docs/decisions/programs.md).</summary>
internal sealed class LabelCommands(MonFacts facts)
{
    /// <summary>Checks new labels. An older leader would leave them behind when it removes their image.</summary>
    /// <returns>Null, or the refusal.</returns>
    public static MonVerdict? WhyNotStore(MonFacts facts, MapField<string, string> labels) => labels.Count == 0 ? null
        : LabelRules.WhyNot(labels) is { } wrong ? Invalid(wrong)
        : !facts.HasRoomForSnapshots()
            ? WrongState("the monitor's device is too small for more labels: remove some").With(ErrorCode.NoSpace)
        : facts.Store.TryGet(StoreKeys.HadLabels, out _) ? null
        : RequestChecks.WhyNotAllMons(facts, HelloFeatures.Snapshots);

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
        if (after.Equals(before)) { return Answer(new ControlReply()); }
        if (request.Set.Count > 0 && WhyNotStore(facts, after) is { } refusal) { return refusal; }
        MonChanges changes = new(facts.Store);
        changes.PutLabels(request.Image, request.Snapshot, after);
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
