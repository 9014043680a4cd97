using System;
using Fastblock.Native.Base;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>What a <see cref="LaneState"/> needs of its two queue pairs and of the reactor. Each queue pair delivers in
/// order; between the two there is no order. No member calls the state back.</summary>
internal interface ILaneWire
{
    /// <summary>Returns the memory for the next message; empty if there is none now. The wire calls
    /// <see cref="LaneState.Send"/> again when there may be.</summary>
    Span<byte> TryBeginMessage();

    void EndMessage(int bytes);

    /// <summary>Posts the slot of a received message again, before the next message is sent.</summary>
    void ReturnSlot(int slot);

    /// <summary>True if the card can read this part where it lies.</summary>
    bool CanSendDirect(in PayloadPart part);

    /// <summary>Sends a part on the second queue pair. <see cref="LaneState.OnDirectSent"/> follows.</summary>
    void SendDirect(in PayloadPart part);

    /// <summary>Posts a part on the second queue pair. <see cref="LaneState.OnDirectReceived"/> follows.</summary>
    /// <returns>False if the card cannot write there yet. The wire then calls <see cref="LaneState.Receive"/>
    /// again.</returns>
    bool TryReceiveDirect(in PayloadPart part);

    /// <summary>Takes one of the slots that lanes share as a further credit for the peer.</summary>
    bool TryBorrow();

    void Repay(int slots);

    /// <summary>Has <see cref="LaneState.Send"/> called at the end of this iteration.</summary>
    void SendLater();

    /// <summary>Has <see cref="LaneState.Receive"/> called in the next run phase.</summary>
    void ReceiveLater();

    /// <summary>Ends the connection.</summary>
    void End(Errno reason);
}
