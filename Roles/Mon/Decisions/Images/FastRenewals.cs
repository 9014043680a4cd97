using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Grants the renewals that change no record, without the queue (docs/design/monitors.md, "Large clusters").
/// It refuses none: this monitor may no longer lead, or a change of the image may be under way.</summary>
internal sealed class FastRenewals(MonFacts facts, OwnerCommands owners)
{
    public MonVerdict Renew(ImagesRenewRequest request, Rights rights, string keyName, long nowNanos)
    {
        if (request.Renewals.Count > ClusterLimits.MaxRenewals
            || !UuidBytes.TryRead(request.Instance, out Guid instance))
        {
            return MonVerdict.Invalid($"renewals need a uuid, and at most {ClusterLimits.MaxRenewals} go together");
        }
        ImagesRenewResult result = new() { TtlMs = (uint)(facts.Options.OwnerTtlNanos / Units.NanosPerMilli) };
        string? owner = null;
        for (int i = 0; i < request.Renewals.Count; i++)
        {
            ImageRenewRequest one = request.Renewals[i];
            one.Instance = request.Instance;
            one.Version = request.Version;
            bool isReader = one.Generation == 0;
            if (FindUsable(one, rights) is not { } image)
            {
                result.AskSingly.Add((uint)i);
                continue;
            }
            bool isRenewed =
                isReader ? TryReader(image, one, keyName, nowNanos) : TryOwner(image, one, instance, nowNanos);
            if (!isRenewed) { result.AskSingly.Add((uint)i); }
            else if (!isReader) { owner ??= image.OwnerDescription; }
        }
        if (owner is not null) { facts.Servers.Saw(instance, keyName, "client", owner, request.Version, nowNanos); }
        return MonVerdict.Answer(new ControlReply { ImagesRenewResult = result });
    }

    /// <returns>Null if the image is gone, or the caller lacks the right that a single renewal needs.</returns>
    private ImageInfo? FindUsable(ImageRenewRequest renewal, Rights rights)
    {
        if (!facts.Map.TryGetImage(new ImageId(renewal.Image), out ImageInfo? image) || !image.IsNamed) { return null; }
        AuthLevel level = renewal.Generation == 0 ? AuthLevel.Read : AuthLevel.Write;
        return rights.Allows(level, image.Pool, image.Id) ? image : null;
    }

    private bool TryOwner(ImageInfo image, ImageRenewRequest renewal, Guid instance, long nowNanos)
    {
        if (!image.Owned || (image.OwnerGeneration, image.OwnerInstance) != (renewal.Generation, instance))
        {
            return false;
        }
        facts.ImageUsers.Renewed(image, renewal.Generation, nowNanos);
        facts.ImageLoads.Note(renewal, nowNanos);
        return true;
    }

    /// <summary>A reader for which the table has no room would gain nothing by asking again.</summary>
    private bool TryReader(ImageInfo image, ImageRenewRequest renewal, string keyName, long nowNanos) =>
        !image.IsStandby && owners.Renew(renewal, keyName, nowNanos).Reply.Status
            is ControlStatus.StatusOk or ControlStatus.StatusFailed;
}
