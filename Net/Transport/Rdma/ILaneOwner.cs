using System;
using Fastblock.Native.Base;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>The connection to which a lane is added.</summary>
internal interface ILaneOwner
{
    /// <summary>Sends a frame of type Lane over TCP, or closes the connection if it cannot.</summary>
    void SendLaneFrame(ReadOnlySpan<byte> body);

    /// <summary>From now on frames are sent on the lane.</summary>
    void MoveSends(LaneState lane);

    /// <summary>From now on frames arrive on the lane, and none over TCP.</summary>
    void MoveReceives(LaneState lane);

    /// <param name="detail">Cause for the operator; empty = none.</param>
    void End(Errno reason, string detail);
}
