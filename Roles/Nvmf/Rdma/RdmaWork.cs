using Fastblock.Native.Reactor;
using Fastblock.Roles.Nvmf.Target;

namespace Fastblock.Roles.Nvmf.Rdma;

/// <summary>One request for the send queue of an <see cref="RdmaQueue"/>, which pools them. It outlives the command
/// that it answers: the host may send the next command before the device has reported this answer.</summary>
internal sealed class RdmaWork
{
    internal enum Kind : byte
    {
        /// <summary>Sends a completion.</summary>
        Answer,

        /// <summary>Writes a piece of a read's result, which has room in the budget.</summary>
        Result,

        /// <summary>Writes data that was copied, and has no such room.</summary>
        Copy,

        /// <summary>Reads data for <see cref="Request"/>.</summary>
        Data,

        /// <summary>Reads the data of the next command into its slot.</summary>
        Slot,

        /// <summary>Writes nothing, and fails if the host's machine is gone.</summary>
        Probe,
    }

    public Kind What;

    /// <summary>Buffer on which the work holds a reference until the device has let go of it.</summary>
    public PooledBuffer? Buffer;

    /// <summary>Data that has no buffer yet.</summary>
    public byte[]? Copy;
    public int Offset;
    public int Bytes;
    public NvmeRequest? Request;

    /// <summary>Place of the data in the host's memory.</summary>
    public ulong HostAddress;
    public uint HostKey;

    // Only for an answer.
    public ushort Cid;
    public ushort Status;
    public ulong Result;
}
