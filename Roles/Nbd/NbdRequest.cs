namespace Fastblock.Roles.Nbd;

/// <summary>One command in flight; pooled by its connection.</summary>
internal sealed class NbdRequest
{
    public ulong Cookie { get; set; }
    public ushort Type { get; set; }
    public ushort Flags { get; set; }
    public long OffsetBytes { get; set; }
    public long LengthBytes { get; set; }

    /// <summary>Time at which its header had arrived.</summary>
    public long ArrivedNanos { get; set; }

    /// <summary>First error, in the protocol's numbers.</summary>
    public uint Error { get; set; }

    /// <summary>I/Os submitted and not completed.</summary>
    public int IosInFlight { get; set; }

    /// <summary>Bytes for which an I/O was submitted.</summary>
    public long StartedBytes { get; set; }

    /// <summary>True if all I/Os of the request have been started: it ends with the last one.</summary>
    public bool IsStarted { get; set; }

    /// <summary>True for a big read that is answered piece by piece.</summary>
    public bool IsPiecewise { get; set; }

    /// <summary>True for a read that is cut because others leave no budget. Its pieces follow each other, and no
    /// other answer may come between them: the answer may have only one head.</summary>
    public bool IsInOrder { get; set; }

    /// <summary>True if the head of such an answer was sent: only the data can follow.</summary>
    public bool IsHeadSent { get; set; }

    /// <summary>Bytes taken from the server's budget and not used for a read yet.</summary>
    public long BudgetBytes { get; set; }

    public void Clear()
    {
        Error = 0;
        IosInFlight = 0;
        StartedBytes = 0;
        IsStarted = false;
        IsPiecewise = false;
        IsInOrder = false;
        IsHeadSent = false;
        BudgetBytes = 0;
    }
}
