using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nvmf.Target;

/// <content>Reservations: applies what the monitors have decided to the hosts' paths.</content>
internal sealed partial class Gateway
{
    /// <summary>Unread news of one host about reservations.</summary>
    private const int NoticesMax = 255;

    /// <summary>Changes a reservation for a host. When it ends, no host that has lost its right has a write in
    /// flight, or can begin a read at any gateway.</summary>
    public async ReactorTask ReserveAsync(NamespaceView view, ReservationChange change, Action<ushort> onDone)
    {
        GatewayVolume volume = view.Volume;
        (ushort status, ReservationInfo? now) =
            await _backend.ReserveAsync(volume.Image, view.Controller.Host.HostId, change);
        if (now is not null)
        {
            SetReservation(now);
            await EndForbiddenAsync(volume);
            // Also if nothing has changed: the host may repeat a command whose fence has failed.
            bool fencesReads = now.ExcludesReads && change.MayExclude
                && !Sabotage.Is(SabotageKind.ReservationSparesReads);
            if (fencesReads && !await _backend.FenceReadsAsync(volume.Image, now.Changed))
            {
                status = NvmeStatus.InternalError;
            }
        }
        onDone(status);
    }

    /// <summary>Called when the map has a newer reservation, or a host has just changed it.</summary>
    public void SetReservation(ReservationInfo now)
    {
        if (!_volumes.TryGetValue((now.Image, 0), out GatewayVolume? volume)
            && !_volumes.TryGetValue((now.Image, NamespaceInfo.LargeBlocks), out volume))
        {
            return;
        }
        ReservationInfo before = volume.Reservation;
        if (now.Changed < before.Changed) { return; }
        volume.Reservation = now;
        foreach (NvmfController controller in _controllers.Values)
        {
            if (ViewOf(controller, volume) is not { } view) { continue; }
            Guid host = controller.Host.HostId;
            (view.MayRead, view.MayWrite) = (now.MayRead(host), now.MayWrite(host));
            ReservationNotice notice = now.Changed == before.Changed ? ReservationNotice.None
                : now.NoticeFor(host, before);
            if (notice == ReservationNotice.None || controller.Notices.Count == NoticesMax) { continue; }
            controller.Notices.Enqueue((notice, view.Nsid));
            controller.NoticeCount++;
            controller.Events.Raise(IdentifyPages.ReservationEvents);
        }
    }

    /// <summary>Waits until no host has a write in flight that it may not send any more.</summary>
    private async ReactorTask EndForbiddenAsync(GatewayVolume volume)
    {
        foreach (TargetCore core in _cores)
        {
            core.Withdraw(volume);
            while (await CountAsync(core, () => core.ForbiddenWrites(volume)) > 0)
            {
                await First.Reactor.Delay(Units.NanosPerMilli);
            }
        }
    }
}
