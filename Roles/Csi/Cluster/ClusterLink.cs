using System;
using System.Threading.Tasks;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Csi.Cluster;

/// <summary>Lets the threads of calls use the cluster's client, which lives on one reactor. All methods block. The
/// properties are for the work that they run there.</summary>
internal sealed class ClusterLink
{
    /// <param name="timeout">For each step of a call.</param>
    public ClusterLink(ClusterSession session, TimeSpan timeout)
    {
        (Session, TimeoutNanos) = (session, (long)timeout.TotalNanoseconds);
        MonImageAuthority authority = new(session.Reactor, session.Mon, session.Instance)
        {
            Processes = OwnerProcesses.Instance,
        };
        Links = new OsdLinks(session.Reactor, session.Transport, authority, session.ImageOptions);
        Calls = new MonCalls(session.Mon, TimeoutNanos);
    }

    public ClusterSession Session { get; }
    public long TimeoutNanos { get; }
    public OsdLinks Links { get; }
    public MonCalls Calls { get; }
    public ImageAdmin Images => new(Calls);
    public SnapshotAdmin Snapshots => new(Calls);
    public AttachmentAdmin Attachments => new(Calls, Links);

    /// <summary>Runs work on the reactor, and returns its result or throws its exception.</summary>
    public T Run<T>(Func<ReactorTask<T>> work)
    {
        T result = default!;
        Do(async () => result = await work());
        return result;
    }

    /// <summary>The same for work without a result.</summary>
    public void Do(Func<ReactorTask> work)
    {
        Errand errand = new(work);
        Session.Reactor.Post(errand);
        errand.Done.Task.GetAwaiter().GetResult();
    }

    /// <summary>Reads a map that is as new as the cluster is now.</summary>
    /// <param name="image">The only image that it must have.</param>
    public void Look(Action<ClusterMap> read, ImageSpec? image = null) =>
        Do(async () => read(await Session.MapOfAsync(image, TimeoutNanos)));

    /// <summary>The same, with all images and subsystems.</summary>
    public void LookAtAll(Action<ClusterMap> read) => Do(async () => read(await Session.MapAsync(TimeoutNanos)));

    public string Uuid()
    {
        string uuid = "";
        Look(map => uuid = $"{map.Cluster?.Uuid}");
        return uuid;
    }

    /// <summary>Asks the monitors. A refusal is thrown, and begins with <paramref name="doing"/>.</summary>
    public ControlReply Ask(string doing, ControlRequest request) => Run(() => Calls.AskAsync(request, doing));

    /// <inheritdoc cref="Ask(string, ControlRequest)"/>
    public ControlReply Ask(string doing, Func<ReactorTask<ControlReply>> request) =>
        MonCalls.Accepted(Run(request), doing);

    private sealed class Errand(Func<ReactorTask> work) : IRunnable
    {
        public TaskCompletionSource Done { get; } = new();

        public void Run() => RunAsync().Forget(Done.SetException);

        private async ReactorTask RunAsync()
        {
            await work();
            Done.SetResult();
        }
    }
}
