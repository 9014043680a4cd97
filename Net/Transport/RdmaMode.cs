namespace Fastblock.Net.Transport;

/// <summary>Use of RDMA for the I/O of a process. Values are on the wire.</summary>
internal enum RdmaMode : byte
{
    Off = 0,

    /// <summary>RDMA where both sides can, otherwise TCP.</summary>
    Auto = 1,

    /// <summary>No I/O goes over TCP.</summary>
    Require = 2,
}
