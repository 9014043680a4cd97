using System;

namespace Fastblock.Roles.Osd.Outliers;

/// <summary>Flags of <see cref="Vitals"/>. Values are on the wire; unknown bits are ignored.</summary>
[Flags]
internal enum VitalFlags : ulong
{
    None = 0,

    /// <summary>The message answers a question, and gets no answer.</summary>
    IsAnswer = 1,

    /// <summary>The sender leads only where no other voter can.</summary>
    SenderIsShunned = 2,

    /// <summary>The sender's device or host is slow: no write should wait for it.</summary>
    SenderIsSlow = 4,

    /// <summary>The sender was told to stop. Its silence will be no outage.</summary>
    SenderIsEnding = 8,

    /// <summary>The receiver answers much later than the sender's other peers.</summary>
    ReceiverLags = 16,

    /// <summary>The receiver has had outages in quick succession, the last one recently.</summary>
    ReceiverFlaps = 32,

    /// <summary>The sender gives the receiver no leadership yet, because of such outages.</summary>
    ReceiverOnProbation = 64,

    /// <summary>As in a Raft frame. Groups whose writes are refused for lack of room rest, and send none.</summary>
    SenderTakesOverwrites = 128,

    /// <summary>The receiver has recently restarted without announcing its end.</summary>
    ReceiverCrashed = 256,

    /// <summary>The receiver answers the sender, whose map has had it as down for seconds.</summary>
    ReceiverIsDown = 512,
}
