using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions.Access;

/// <summary>Translates between names and aliases in the commands of a key that sees only aliases
/// (<see cref="NameMask"/>).</summary>
internal sealed class AliasedCommands(MonFacts facts, long nowNanos)
{
    private NameMask Names => facts.Store.Names;

    /// <summary>Returns the request with the host that its fence means. A ban of an alias would keep nobody
    /// away.</summary>
    public ControlRequest Resolve(ControlRequest request)
    {
        if (request.ImageAcquire is not { Ban.Host.Length: > 0 } fence
            || !facts.Map.TryGetImage(new ImageId(fence.Image), out ImageInfo? image))
        {
            return request;
        }
        ControlRequest resolved = request.Clone();
        resolved.ImageAcquire.Ban.Host = Names.Resolve(image, fence.Ban.Host);
        return resolved;
    }

    /// <summary>Replaces the names of servers' hosts in an answer.</summary>
    public void Hide(ControlReply reply)
    {
        reply.Text = HideIn(reply.Text);
        foreach (SessionStatus session in reply.SessionListResult?.Sessions ?? [])
        {
            session.Description = HideIn(session.Description);
        }
        foreach (ImageLoad image in reply.TopResult?.Images ?? []) { image.Host = HideHost(image.Host); }
        if (reply.WithdrawalResult is not { } withdrawal) { return; }
        for (int i = 0; i < withdrawal.Gateways.Count; i++)
        {
            _ = facts.Map.Fabrics.TryGetGateway(withdrawal.Gateways[i], out GatewayInfo? gateway);
            withdrawal.Gateways[i] = NameMask.GatewayAlias(gateway!.Number);
        }
    }

    private string HideIn(string text) => ClientDescription.ReplaceHosts(text, HideHost);

    /// <summary>A worker may run on a machine that the map does not know.</summary>
    private string HideHost(string host)
    {
        string shown = Names.HideServer(host);
        if (shown != host) { return shown; }
        bool hasWorker = facts.Workers.Alive(nowNanos).Any(worker => HostName.MayBeSame(worker.Host, host));
        return hasWorker ? Names.HostAlias(host) : host;
    }
}
