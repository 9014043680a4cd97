using Fastblock.Roles.Nvmf.Wire;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>Commands of a connection whose host still has to prove who it is. All others are refused.</summary>
internal sealed class ProofCommands(NvmeQueue queue, Gateway gateway, AuthTransaction talk) : IQueueCommands
{
    public void Begin(NvmeRequest request)
    {
        if (queue.Seat.QueueId == 0) { gateway.Touch(queue.Seat.Controller); }
        if (request.Status != NvmeStatus.Success) { queue.Complete(request, request.Status); }
        else if (AuthTransaction.Concerns(in request.Command)) { talk.Begin(request); }
        else { queue.Complete(request, NvmeStatus.ProofRequired); }
    }

    public void OnData(NvmeRequest request) { } // no command here asks for data

    public void OnRoom(NvmeRequest request) { } // nor for room

    public void OnGone()
    {
        foreach (NvmeRequest request in queue.Requests)
        {
            if (request.IsInUse) { queue.Free(request); }
        }
    }
}
