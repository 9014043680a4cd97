using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;

namespace Fastblock.Roles.Client.Admin;

/// <summary>Attaches and detaches hosts. Each call may be repeated. After a success, the client's map shows the change,
/// and every PG refuses the writers that it has ended.</summary>
/// <param name="calls">Its time limit holds for each whole operation.</param>
internal sealed class AttachmentAdmin(MonCalls calls, OsdLinks links)
{
    public async ReactorTask<ControlReply> AttachAsync(ImageAttachRequest request)
    {
        ControlReply reply = await AskAsync(new ImageId(request.Image), new() { ImageAttach = request });
        return reply is { Status: ControlStatus.StatusOk, Attachment: null }
            ? ControlCodec.Reply(ControlStatus.StatusFailed, "the monitors sent no attachment") : reply;
    }

    public ReactorTask<ControlReply> DetachAsync(ImageDetachRequest request) =>
        AskAsync(new ImageId(request.Image), new() { ImageDetach = request });

    private async ReactorTask<ControlReply> AskAsync(ImageId id, ControlRequest request)
    {
        long deadline = links.Reactor.NowNanos + calls.TimeoutNanos;
        ControlReply reply = await calls.TryAsync(request);
        if (reply.Status != ControlStatus.StatusOk) { return reply; }
        if (!await calls.Mon.WaitForEpochAsync(new Epoch(reply.Revision), deadline - links.Reactor.NowNanos))
        {
            return Unfinished(ControlStatus.StatusTimeout, "the new map did not come in time");
        }
        if (reply.Fence is not { } order) { return reply; }
        ControlReply told = await PgFence.TellAsync(links, id, order, deadline);
        return told.Status is ControlStatus.StatusOk ? reply : Unfinished(told.Status, told.Text);
    }

    private static ControlReply Unfinished(ControlStatus status, string why) => ControlCodec.Reply(status,
        $"the monitors have the change, but some PGs may still obey the earlier host: {why}; repeat the command");
}
