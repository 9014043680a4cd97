namespace Fastblock.Roles.Nvmf.Paths;

/// <summary>What a <see cref="NamespaceGate"/> does with an I/O.</summary>
internal enum GateVerdict
{
    /// <summary>The I/O waits for a later verdict.</summary>
    Hold,

    /// <summary>The I/O ends with a status that lets the host repeat it, if the host still has the disk.</summary>
    SendBack,

    /// <summary>The I/O fails: it is meant for a volume that has gone.</summary>
    Refuse,

    Pass,
}
