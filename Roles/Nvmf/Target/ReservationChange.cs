using Fastblock.Roles.Nvmf.Wire;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>A command that changes registrations or the reservation of a volume.</summary>
/// <param name="Options">The command's dword 10.</param>
/// <param name="CurrentKey">CRKEY.</param>
/// <param name="OtherKey">NRKEY or PRKEY.</param>
internal readonly record struct ReservationChange(byte Opcode, uint Options, ulong CurrentKey, ulong OtherKey)
{
    private const uint Unregister = 1;

    /// <summary>True if a host can lose its access by the command: it acquires, preempts or unregisters.</summary>
    public bool MayExclude => Opcode == NvmeOpcode.ReservationAcquire
        || (Opcode == NvmeOpcode.ReservationRegister && (Options & 7) == Unregister);
}
