using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;
using static Fastblock.Roles.Mon.Decisions.Common.RequestChecks;

namespace Fastblock.Roles.Mon.Decisions.Osds;

/// <summary>Decides the operator's commands for OSDs: in, out, weight, host and rack, the mark of an old
/// copy.</summary>
internal sealed class OsdAdminCommands(MonFacts facts, OsdStates states)
{
    private ClusterMap Map => facts.Map;

    public MonVerdict Mark(OsdMarkRequest request, long nowNanos)
    {
        MonChanges changes = new(facts.Store);
        string text = "";
        foreach (uint id in request.Ids)
        {
            if (!Map.TryGetOsd(new OsdId(id), out OsdInfo? osd)) { return NoSuchOsd(id); }
            OsdInfo marked = osd with { In = request.In, AutoOut = false };
            if (request.In && states.IsOverdue(marked, nowNanos))
            {
                marked = osd with { In = false, AutoOut = true };
                text =
                    $"osd.{id} has been silent for so long that it would be put out again: it comes in as soon as "
                    + $"it starts";
            }
            if (marked != osd) { changes.Put(marked); }
        }
        foreach (uint id in request.ClearRestored)
        {
            if (!Map.TryGetOsd(new OsdId(id), out OsdInfo? osd)) { return NoSuchOsd(id); }
            if (osd.IsRestored) { changes.Put(osd with { IsRestored = false }); }
        }
        if (!request.In && request.Ids.Count > 0 && Map.Cluster!.Has(ClusterFlag.Norebalance))
        {
            text =
                "norebalance is set: OSDs that are up keep what they have until 'fastblock cluster unset norebalance'";
        }
        return Do(changes, new ControlReply { Text = text });
    }

    public MonVerdict Reweight(OsdReweightRequest request)
    {
        if (!Map.TryGetOsd(new OsdId(request.Id), out OsdInfo? osd)) { return NoSuchOsd(request.Id); }
        if (request.Weight > ClusterLimits.MaxWeight)
        {
            return Invalid($"a weight is at most {ClusterLimits.MaxWeight}");
        }
        MonChanges changes = new(facts.Store);
        if (osd.Weight != request.Weight) { changes.Put(osd with { Weight = request.Weight }); }
        return Do(changes);
    }

    public MonVerdict Move(OsdMoveRequest request)
    {
        bool isPlace = request.Host.Length > 0 || request.SetRack;
        if (!isPlace && request.DeviceClass.Length == 0) { return Invalid("a host, a rack or a class is needed"); }
        if (request.DeviceClass.Length > 0 && !Names.IsValid(request.DeviceClass))
        {
            return Invalid($"this is not a name of a class: {Names.Rule}");
        }
        if (!IsText(request.Host) || !IsText(request.Rack))
        {
            return Invalid($"host and rack must be printable, at most {ClusterLimits.MaxTextChars} characters");
        }
        MonChanges changes = new(facts.Store);
        foreach (uint id in request.Ids)
        {
            if (!Map.TryGetOsd(new OsdId(id), out OsdInfo? osd)) { return NoSuchOsd(id); }
            OsdInfo moved = osd with
            {
                Host = request.Host.Length > 0 ? request.Host : osd.Host,
                Rack = request.SetRack ? request.Rack : osd.Rack,
                FormerHosts = request.Host.Length > 0 ? "" : osd.FormerHosts,
                PlacedOn = isPlace ? osd.RunsOn : osd.PlacedOn,
                DeviceClass = request.DeviceClass.Length > 0 ? request.DeviceClass : osd.DeviceClass,
            };
            if (moved != osd) { changes.Put(moved); }
        }
        return Do(changes);
    }
}
