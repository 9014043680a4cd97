namespace Fastblock.Native.IoUring;

/// <summary>Sizes of a ring, and features that it does without. For tests of the fallbacks, and for kernels whose
/// newest feature turns out to be broken.</summary>
internal sealed record UringOptions
{
    /// <summary>Options of a ring that passes from one thread to another.</summary>
    public static UringOptions Movable { get; } =
        new() { Without = UringSetup.SingleIssuer, WithoutRegisteredRing = true };

    /// <summary>Entries of the submission queue. An iteration submits as many in one call, and
    /// further ones in more calls.</summary>
    public uint SqEntries { get; init; } = 512;

    /// <summary>Entries of the completion queue. The kernel keeps completions that do not fit.</summary>
    public uint CqEntries { get; init; } = 4096;

    /// <summary>Set-up flags that are not requested.</summary>
    public UringSetup Without { get; init; }

    /// <summary>True if the ring's descriptor is not registered.</summary>
    public bool WithoutRegisteredRing { get; init; }

    /// <summary>True if the buffer pool's memory is not registered.</summary>
    public bool WithoutRegisteredBuffers { get; init; }
}
