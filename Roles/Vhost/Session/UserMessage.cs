using System;
using System.Buffers.Binary;
using System.Collections.Generic;

namespace Fastblock.Roles.Vhost.Session;

/// <summary>One message of the vhost-user protocol, with the descriptors that came with it. Request,
/// flags and size have 32 bits each, and the payload follows. All numbers are in the machine's byte
/// order, which is little-endian.</summary>
internal sealed class UserMessage
{
    public const int HeaderBytes = 12;

    /// <summary>Maximum payload: eight memory regions, or 256 bytes of configuration space with their place.</summary>
    public const int MaxPayloadBytes = 512;

    /// <summary>Maximum descriptors of a message in the protocol.</summary>
    public const int MaxDescriptors = 8;

    public const uint Version = 1;
    public const uint VersionMask = 3;
    public const uint ReplyFlag = 4;
    public const uint NeedReplyFlag = 8;

    private readonly List<int> _descriptors = [];

    public byte[] Bytes { get; } = new byte[HeaderBytes + MaxPayloadBytes];

    /// <summary>Bytes received so far.</summary>
    public int Length { get; set; }

    public UserRequest Request => (UserRequest)BinaryPrimitives.ReadUInt32LittleEndian(Bytes);
    public uint Flags => BinaryPrimitives.ReadUInt32LittleEndian(Bytes.AsSpan(4));
    public uint Size => BinaryPrimitives.ReadUInt32LittleEndian(Bytes.AsSpan(8));
    public Span<byte> Payload => Bytes.AsSpan(HeaderBytes, (int)Size);
    public bool WantsReply => (Flags & NeedReplyFlag) != 0;
    public int DescriptorCount => _descriptors.Count;

    public ushort U16(int at) => BinaryPrimitives.ReadUInt16LittleEndian(Payload[at..]);

    public uint U32(int at) => BinaryPrimitives.ReadUInt32LittleEndian(Payload[at..]);

    public ulong U64(int at) => BinaryPrimitives.ReadUInt64LittleEndian(Payload[at..]);

    /// <summary>Starts an answer to this message, or a new message.</summary>
    /// <returns>Space for the payload, zeroed.</returns>
    public Span<byte> Begin(uint request, uint flags, int payloadBytes)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(Bytes, request);
        BinaryPrimitives.WriteUInt32LittleEndian(Bytes.AsSpan(4), flags | Version);
        BinaryPrimitives.WriteInt32LittleEndian(Bytes.AsSpan(8), payloadBytes);
        Length = HeaderBytes + payloadBytes;
        Payload.Clear();
        return Payload;
    }

    public void AddDescriptor(int fd) => _descriptors.Add(fd);

    /// <summary>Returns a descriptor that stays with the message; -1 = there is none.</summary>
    public int DescriptorAt(int index) => index < _descriptors.Count ? _descriptors[index] : -1;

    /// <summary>Returns the first descriptor, which then belongs to the caller; -1 = there is none.</summary>
    public int TakeDescriptor()
    {
        if (_descriptors.Count == 0) { return -1; }
        int fd = _descriptors[0];
        _descriptors.RemoveAt(0);
        return fd;
    }

    /// <summary>Closes the descriptors that were not taken, and forgets everything.</summary>
    public void Clear(DescriptorCloser closer)
    {
        foreach (int fd in _descriptors) { closer.Close(fd); }
        _descriptors.Clear();
        Length = 0;
    }
}
