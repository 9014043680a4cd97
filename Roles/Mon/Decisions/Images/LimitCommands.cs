using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Decides the limits of images, and the defaults of pools. Clients and OSDs find them in the map.</summary>
internal sealed class LimitCommands(MonFacts facts, ImageCommands images)
{
    public MonVerdict OfImage(LimitRequest request)
    {
        if (!images.TryFindImage(request.Pool, request.Image, out ImageInfo? image, out MonVerdict missing))
        {
            return missing;
        }
        image = image! with { Limits = image.Limits.With(request.Set, request.Unset) };
        IoLimits inForce = IoLimits.Of(facts.Map, image);
        if (WhyNot(request, inForce) is { } why) { return Invalid(why); }
        if (request.Set.Any(one => inForce[one.Kind] != image.Limits[one.Kind]))
        {
            return WrongState($"the limits of pool {request.Pool} are the most that an image of this tenant gets: "
                + $"an administrator changes them with 'fastblock pool limit {request.Pool}'");
        }
        MonChanges changes = new(facts.Store);
        changes.Put(image);
        return Do(changes);
    }

    public MonVerdict OfPool(LimitRequest request)
    {
        if (!facts.Map.TryGetPool(request.Pool, out PoolInfo? pool)) { return NoSuchPool(request.Pool); }
        pool = pool with { Limits = pool.Limits.With(request.Set, request.Unset) };
        if (WhyNot(request, pool.Limits) is { } why) { return Invalid(why); }
        MonChanges changes = new(facts.Store);
        changes.Put(pool);
        return Do(changes);
    }

    private static string? WhyNot(LimitRequest request, IoLimits inForce)
    {
        foreach (LimitRecord one in request.Set)
        {
            if (!IoLimits.IsKnown(one.Kind)) { return "this monitor does not know that kind of limit"; }
            if (one.Value < 0 || one.Value > IoLimits.MostOf(one.Kind))
            {
                return $"{one.Value} is not from 0 to {IoLimits.MostOf(one.Kind)}";
            }
            if (one is { Kind: >= LimitKind.BurstIops and <= LimitKind.BurstWriteBytes, Value: > 0 }
                && !(inForce[one.Kind - IoLimits.Rates] is > 0 and long rate && rate <= one.Value))
            {
                return "a burst needs a limit of the same kind, and must not be lower than that";
            }
        }
        return null;
    }
}
