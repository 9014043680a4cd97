using System;
using System.Buffers.Binary;
using Fastblock.Native.OpenSsl;
using Fastblock.Roles.Nvmf.Auth;
using Fastblock.Roles.Shared.HostKeys;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf.Kit;

/// <summary>The host's side of DH-HMAC-CHAP. Tests may change each message before it is sent.</summary>
/// <param name="secret">Secret of the host.</param>
/// <param name="own">Secret of the subsystem; null = the host does not ask for its proof.</param>
internal sealed class ProvingHost(string host, string subsystem, string secret, string? own = null)
{
    /// <summary>In the answer to a Connect: the host has to prove who it is.</summary>
    public const ulong IsWanted = 1 << 17;

    private const ushort Transaction = 0x1234;
    private const int AnswerBytes = 4096;

    public byte[] Digests { get; init; } = [1, 2, 3];
    public byte[] Groups { get; init; } = [0];

    /// <summary>The subsystem's challenge.</summary>
    public byte[] Challenge { get; private set; } = [];

    /// <summary>Runs the whole exchange.</summary>
    /// <returns>Reason of the subsystem's refusal; 0 = none.</returns>
    public int Prove(HostQueue queue)
    {
        _ = Send(queue, Negotiate()).Ok();
        Challenge = Receive(queue);
        if (Challenge[1] == 0xF1) { return Challenge[7]; }
        byte[] reply = Reply(out byte[] expected);
        _ = Send(queue, reply).Ok();
        byte[] end = Receive(queue);
        if (end[1] == 0xF1) { return end[7]; }
        Assert.Equal((3, own is null ? 0 : 1), (end[1], end[8]));
        if (own is null) { return 0; }
        Assert.Equal(expected, end[16..(16 + end[6])]);
        byte[] thanks = new byte[16];
        (thanks[0], thanks[1]) = (1, 4);
        BinaryPrimitives.WriteUInt16LittleEndian(thanks.AsSpan(4), Transaction);
        _ = Send(queue, thanks).Ok();
        return 0;
    }

    public static HostIo Send(HostQueue queue, byte[] message) =>
        queue.Run(NvmeCommand.Prove(isSend: true, message.Length), message);

    public static byte[] Receive(HostQueue queue) =>
        queue.Run(NvmeCommand.Prove(isSend: false, AnswerBytes)).Ok().Received;

    public byte[] Negotiate()
    {
        byte[] message = new byte[8 + 64];
        BinaryPrimitives.WriteUInt16LittleEndian(message.AsSpan(4), Transaction);
        (message[7], message[8], message[10], message[11]) = (1, 1, (byte)Digests.Length, (byte)Groups.Length);
        Digests.CopyTo(message, 12);
        Groups.CopyTo(message, 42);
        return message;
    }

    /// <summary>Answers <see cref="Challenge"/>.</summary>
    /// <param name="expected">The subsystem's answer to the host's own challenge.</param>
    public byte[] Reply(out byte[] expected)
    {
        const uint Sequence = 77;
        int size = Challenge[6], group = BinaryPrimitives.ReadUInt16LittleEndian(Challenge.AsSpan(10));
        using DiffieHellman? pair = group > 0 ? new DiffieHellman(group * 8) : null;
        byte[] shared = pair?.TryDerive(Challenge.AsSpan(16 + size, group)) ?? [];
        byte[] reply = new byte[16 + (2 * size) + group], asked = Bytes.Random(9, size);
        (reply[0], reply[1], reply[6], reply[8]) = (1, 2, (byte)size, own is null ? (byte)0 : (byte)1);
        BinaryPrimitives.WriteUInt16LittleEndian(reply.AsSpan(4), Transaction);
        BinaryPrimitives.WriteUInt16LittleEndian(reply.AsSpan(10), (ushort)group);
        DigestKind kind = (DigestKind)size;
        ChapAnswer.Compute(kind, KeyOf(secret, host), Challenge.AsSpan(16, size),
            BinaryPrimitives.ReadUInt32LittleEndian(Challenge.AsSpan(12)), Transaction, ChapAnswer.OfHost, host,
            subsystem, shared, reply.AsSpan(16, size));
        pair?.Public.CopyTo(reply, 16 + (2 * size));
        expected = new byte[size];
        if (own is null) { return reply; }
        BinaryPrimitives.WriteUInt32LittleEndian(reply.AsSpan(12), Sequence);
        asked.CopyTo(reply, 16 + size);
        ChapAnswer.Compute(kind, KeyOf(own, subsystem), asked, Sequence, Transaction, ChapAnswer.OfController,
            subsystem, host, shared, expected);
        return reply;
    }

    private static byte[] KeyOf(string text, string nqn)
    {
        Assert.Null(ChapSecret.Read(text, out ChapSecret? read));
        return read!.KeyOf(nqn);
    }
}
