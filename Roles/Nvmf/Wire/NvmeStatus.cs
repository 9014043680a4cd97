namespace Fastblock.Roles.Nvmf.Wire;

/// <summary>Status of a command: bits 0 to 7 the code, 8 to 10 its type, 14 <see cref="DoNotRetry"/>. On the wire it
/// begins at bit 1.</summary>
internal static class NvmeStatus
{
    public const ushort DoNotRetry = 0x4000;

    public const ushort Success = 0x000;
    public const ushort InvalidOpcode = 0x001 | DoNotRetry;
    public const ushort InvalidField = 0x002 | DoNotRetry;
    public const ushort TransferError = 0x004;
    public const ushort InternalError = 0x006;
    public const ushort FusedFailed = 0x009 | DoNotRetry;
    public const ushort FusedMissing = 0x00A | DoNotRetry;
    public const ushort InvalidNamespace = 0x00B | DoNotRetry;
    public const ushort SequenceError = 0x00C | DoNotRetry;
    public const ushort SglLengthInvalid = 0x00F | DoNotRetry;
    public const ushort SglTypeInvalid = 0x011 | DoNotRetry;
    public const ushort AtomicUnitExceeded = 0x014 | DoNotRetry;
    public const ushort SglOffsetInvalid = 0x016 | DoNotRetry;
    public const ushort HostIdFormat = 0x018 | DoNotRetry;
    public const ushort WriteProtected = 0x020 | DoNotRetry;
    public const ushort TransportError = 0x022;
    public const ushort OutOfRange = 0x080 | DoNotRetry;
    public const ushort NoSpace = 0x081 | DoNotRetry;
    public const ushort NamespaceNotReady = 0x082 | DoNotRetry;
    public const ushort ReservationConflict = 0x083 | DoNotRetry;

    // Command specific
    public const ushort AsyncEventLimit = 0x105 | DoNotRetry;
    public const ushort InvalidLogPage = 0x109 | DoNotRetry;
    public const ushort NotSaveable = 0x10D | DoNotRetry;
    public const ushort ConnectFormat = 0x180 | DoNotRetry;
    public const ushort ConnectBusy = 0x181;
    public const ushort ConnectParameters = 0x182 | DoNotRetry;
    public const ushort ConnectHost = 0x184 | DoNotRetry;
    public const ushort ProofRequired = 0x191 | DoNotRetry;

    // Media
    public const ushort WriteFault = 0x280 | DoNotRetry;
    public const ushort Unrecovered = 0x281 | DoNotRetry;
    public const ushort CompareFailed = 0x285 | DoNotRetry;

    /// <summary>This path does not lead to the volume: the host repeats the command on another one.</summary>
    public const ushort Inaccessible = 0x302;

    /// <summary>The path changes: the host reads the ANA log and repeats the command.</summary>
    public const ushort AccessTransition = 0x303;
}
