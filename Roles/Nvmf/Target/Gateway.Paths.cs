using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Wire;

namespace Fastblock.Roles.Nvmf.Target;

/// <content>Does what <see cref="HostPaths"/> has decided, on all cores.</content>
internal sealed partial class Gateway : IPathTarget
{
    private const long RefusalLineNanos = 60 * Units.NanosPerSecond;

    private long _refusalLineNanos = long.MinValue;

    /// <summary>Called when writes wait for a decision.</summary>
    public void OnWriteAsked(NvmfController controller, NamespaceView view)
    {
        if (view.IsWithdrawn) { return; }
        if (view.Volume.Path is { } volume)
        {
            Keeper.Paths.WriteWaits(controller.Path!, volume, First.Reactor.NowNanos);
        }
        else { view.TakeAsked(); } // asked again when the volume is open
    }

    /// <summary>Called at each request of a host for an event.</summary>
    public void OnEventAsked(NvmfController controller)
    {
        if (controller.Path is not { } path) { return; }
        Keeper.Paths.AsksForEvents(path);
        if (!controller.Events.AwaitsProof) { return; }
        controller.Events.AwaitsProof = false;
        Keeper.Paths.EventTaken(path, First.Reactor.NowNanos);
    }

    void IPathTarget.Do(in PathAction action)
    {
        NvmfController? controller = action.Controller?.Tag as NvmfController;
        NamespaceView? view = ViewOf(controller, action.Volume?.Tag as GatewayVolume);
        switch (action.Kind)
        {
            case PathActionKind.Open when view is not null:
                view.IsOpen = true;
                view.TakeAsked();
                Resume(view.Volume);
                break;
            case PathActionKind.Shut:
                ShutAsync(view, action).Start();
                break;
            case PathActionKind.SendAway when view is not null:
                Answer(view, NvmeStatus.AccessTransition);
                break;
            case PathActionKind.Refuse when view is not null:
                if (First.Reactor.NowNanos >= _refusalLineNanos)
                {
                    _refusalLineNanos = First.Reactor.NowNanos + RefusalLineNanos;
                    _log.Warn($"volume {view.Volume.Name}: writes of host {controller!.Host.Host} are refused: "
                        + action.Text);
                }
                Answer(view, NvmeStatus.WriteProtected);
                break;
            case PathActionKind.Announce:
                controller!.Events.Announce();
                break;
            case PathActionKind.Disconnect:
                _log.Warn($"host {controller!.Host.Host} is sent to other gateways: this one does not reach its "
                    + "cluster");
                End(controller);
                break;
            case PathActionKind.Warn:
                _log.Warn($"two machines may look like one host: {action.Text}");
                break;
        }
    }

    private static NamespaceView? ViewOf(NvmfController? controller, GatewayVolume? volume)
    {
        foreach (NamespaceView? view in controller?.Views ?? [])
        {
            if (view is not null && view.Volume == volume) { return view; }
        }
        return null;
    }

    private void Answer(NamespaceView view, ushort status)
    {
        view.TakeAsked();
        foreach (TargetCore core in _cores)
        {
            core.Reactor.Post(new Posted(() => view.Volume.On(core).Answer(view, status)));
        }
    }

    /// <summary>Shuts a path, and reports when its last write has ended.</summary>
    private async ReactorTask ShutAsync(NamespaceView? view, PathAction action)
    {
        if (view is not null)
        {
            view.IsOpen = false;
            long stuckNanos = First.Reactor.NowNanos + (2 * Units.NanosPerSecond);
            foreach (TargetCore core in _cores)
            {
                core.Withdraw(view.Volume);
                // Once the path is open again, nobody waits for the old writes, and new ones never pause.
                while (!view.IsOpen && await CountAsync(core, () => core.WritesInFlight(view)) > 0)
                {
                    await First.Reactor.Delay((First.Reactor.NowNanos < stuckNanos ? 1 : 200) * Units.NanosPerMilli);
                }
            }
        }
        await First.Reactor.Delay(0); // not from within the decision
        Keeper.Paths.Ended(in action, First.Reactor.NowNanos);
    }
}
