using System;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Nvmf.Pages;

/// <summary>A volume as hosts see it. The identity is the same at every gateway.</summary>
/// <param name="Nsid">Number within the subsystem, from 1; also that of its ANA group.</param>
/// <param name="IsReadOnly">True if no host may write.</param>
/// <param name="AtomicBytes">Size whose multiples no atomic write may cross; 0 = unknown.</param>
/// <param name="BlockBytes">Size of the blocks that commands count.</param>
internal readonly record struct VolumeFacts(uint Nsid, Guid Uuid, long SizeBytes, bool IsReadOnly, long AtomicBytes,
    int BlockBytes = Units.SectorBytes);
