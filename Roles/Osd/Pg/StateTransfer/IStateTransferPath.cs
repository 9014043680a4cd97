using Fastblock.Native.Base;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>The state transfer, as its <see cref="StateTransferStream"/> needs it.</summary>
internal interface IStateTransferPath
{
    /// <summary>True if the state transfer does not wait for clients.</summary>
    bool IsUrgent { get; }

    /// <summary>Sends a part; its buffer is retained until it is sent.</summary>
    /// <returns>None, or the reason why the state transfer cannot continue.</returns>
    Errno TrySend(StateTransferPart part);

    /// <summary>Called when the follower has made durable the object that this part completed.</summary>
    void OnTaken(StateTransferPart last);
}
