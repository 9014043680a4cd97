using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Nvmf.Auth;

/// <summary>One run of DH-HMAC-CHAP, by which a host proves that it has its secret, and the subsystem that it has its
/// own if the host asks for that. Messages in, messages out; no I/O. A run that has failed stays so.
/// <code>
/// host: negotiate -> challenge -> host: reply -> success1 -> host: success2, if it asked for the subsystem's proof
/// </code></summary>
/// <param name="sequence">Number of the challenge, not 0, and different from those of others.</param>
internal sealed class ChapExchange(string subsystem, string host, HostSecrets secrets, uint sequence,
    ISecretSource random)
{
    private const int ProtocolBytes = 64;
    private const int GroupsAt = 34;
    private const int MaxListed = 30;
    private const byte DhHmacChap = 1;

    /// <summary>Digests by the numbers of the specification.</summary>
    private static readonly DigestKind[] Digests = [0, DigestKind.Sha256, DigestKind.Sha384, DigestKind.Sha512];

    /// <summary>Sizes of groups by the numbers of the specification; 0 = no exchange.</summary>
    private static readonly int[] Groups = [0, 2048, 3072, 4096, 6144, 8192];

    private enum Step { Negotiate, Challenge, Reply, Success1, Success2, Proved, Failed }

    private readonly byte[] _challenge = new byte[Digest.MaxBytes];
    private Step _step;
    private ushort _transaction;
    private byte _digest;
    private byte _group;
    private DiffieHellman? _pair;
    private byte[] _reply = [];      // while its shared secret is computed
    private byte[] _ownAnswer = [];  // to the host's challenge; empty = there was none

    public bool HasProved => _step == Step.Proved;
    public bool HasFailed => _step == Step.Failed;

    /// <summary>Reason of the failure, for the log.</summary>
    public string Why { get; private set; } = "";

    private ChapFailure Failure { get; set; }

    private DigestKind Kind => Digests[_digest];
    private int DigestBytes => (int)Kind;

    /// <summary>Takes a message of the host.</summary>
    /// <returns>Work for another thread, after which <see cref="Resume"/> is called; null = it is done.</returns>
    public ChapWork? Take(ReadOnlySpan<byte> message)
    {
        if (HasFailed) { return null; }
        if (message.Length < ChapMessage.ShortBytes)
        {
            Fail(ChapFailure.WrongPayload, "a message was too short");
            return null;
        }
        ushort kind = ChapMessage.KindOf(message);
        bool isSame = _step == Step.Negotiate || ChapMessage.TransactionOf(message) == _transaction;
        switch (kind)
        {
            case ChapMessage.Negotiate when _step == Step.Negotiate:
                return Negotiate(message);
            case ChapMessage.Reply when _step == Step.Reply && isSame:
                return TakeReply(message);
            case ChapMessage.Success2 when _step == Step.Success2 && isSame:
                if (message.Length == ChapMessage.HeadBytes) { _step = Step.Proved; }
                else { Fail(ChapFailure.WrongPayload, "its last message has a wrong length"); }
                return null;
            case ChapMessage.Failure2:
                Fail(ChapFailure.WrongSecret, _step == Step.Success2
                    ? "the host does not accept the subsystem's secret" : $"the host gave up, reason {message[7]}");
                return null;
            default:
                Fail(isSame ? ChapFailure.WrongMessage : ChapFailure.WrongPayload,
                    $"message {kind:X4}h came out of turn");
                return null;
        }
    }

    /// <summary>Continues when the work has been done.</summary>
    public void Resume(ChapWork done)
    {
        if (_step == Step.Negotiate)
        {
            _pair = done.Pair;
            _step = Step.Challenge;
        }
        else if (done.Shared is null) { Fail(ChapFailure.WrongPayload, "its Diffie-Hellman value is not valid"); }
        else { Judge(done.Shared); }
    }

    /// <summary>Writes the next message for the host.</summary>
    /// <param name="into">Room for it.</param>
    /// <returns>Length of the message; 0 = it does not fit.</returns>
    public int Write(Span<byte> into)
    {
        int length = _step switch
        {
            Step.Challenge => ChapMessage.HeadBytes + DigestBytes + (_pair?.Public.Length ?? 0),
            Step.Success1 => ChapMessage.HeadBytes + _ownAnswer.Length,
            _ => ChapMessage.ShortBytes,
        };
        if (into.Length < length) { return 0; }
        if (_step == Step.Challenge) { WriteChallenge(into[..length]); }
        else if (_step == Step.Success1) { WriteSuccess(into[..length]); }
        else
        {
            if (!HasFailed) { Fail(ChapFailure.WrongMessage, "it asked for a message out of turn"); }
            ChapMessage.Begin(into[..length], ChapMessage.Failure1, _transaction);
            (into[6], into[7]) = (1, (byte)Failure);
        }
        return length;
    }

    /// <summary>Frees what the exchange holds; not while its work runs.</summary>
    public void Close()
    {
        _pair?.Dispose();
        _pair = null;
    }

    private ChapWork? Negotiate(ReadOnlySpan<byte> message)
    {
        _transaction = ChapMessage.TransactionOf(message);
        int count = message[7];
        if (message.Length != ChapMessage.ShortBytes + count * ProtocolBytes)
        {
            Fail(ChapFailure.WrongPayload, "its first message has a wrong length");
            return null;
        }
        if (message[6] != 0)
        {
            Fail(ChapFailure.UnknownChannel, "it wants to make a TLS key of its secret, which is not supported");
            return null;
        }
        for (int i = 0; i < count; i++)
        {
            ReadOnlySpan<byte> protocol = message.Slice(ChapMessage.ShortBytes + i * ProtocolBytes, ProtocolBytes);
            if (protocol[0] == DhHmacChap) { return Choose(protocol); }
        }
        Fail(ChapFailure.UnknownProtocol, "it does not offer DH-HMAC-CHAP");
        return null;
    }

    /// <summary>Chooses the strongest digest, and the smallest group that is as strong as AES-128.</summary>
    private ChapWork? Choose(ReadOnlySpan<byte> protocol)
    {
        (int digests, int groups) = (protocol[2], protocol[3]);
        if (digests > MaxListed || groups > MaxListed)
        {
            Fail(ChapFailure.WrongPayload, "its first message has a wrong count");
            return null;
        }
        if (!TryPick([3, 2, 1], protocol.Slice(4, digests), out _digest))
        {
            Fail(ChapFailure.UnknownDigest, "it offers no digest of the SHA-2 family");
            return null;
        }
        if (!TryPick([2, 3, 4, 5, 1, 0], protocol.Slice(GroupsAt, groups), out _group))
        {
            Fail(ChapFailure.UnknownGroup, "it offers no known Diffie-Hellman group");
            return null;
        }
        if (_group > 0) { return new ChapWork(Groups[_group], null, []); }
        _step = Step.Challenge;
        return null;
    }

    private static bool TryPick(ReadOnlySpan<byte> wanted, ReadOnlySpan<byte> offered, out byte picked)
    {
        foreach (byte one in wanted)
        {
            picked = one;
            if (offered.Contains(one)) { return true; }
        }
        picked = 0;
        return false;
    }

    private void WriteChallenge(Span<byte> into)
    {
        ChapMessage.Begin(into, ChapMessage.Challenge, _transaction);
        random.Fill(_challenge.AsSpan(0, DigestBytes));
        (into[6], into[8], into[9]) = ((byte)DigestBytes, _digest, _group);
        BinaryPrimitives.WriteUInt16LittleEndian(into[10..], (ushort)(_pair?.Public.Length ?? 0));
        BinaryPrimitives.WriteUInt32LittleEndian(into[12..], sequence);
        _challenge.AsSpan(0, DigestBytes).CopyTo(into[ChapMessage.HeadBytes..]);
        _pair?.Public.CopyTo(into[(ChapMessage.HeadBytes + DigestBytes)..]);
        _step = Step.Reply;
    }

    private ChapWork? TakeReply(ReadOnlySpan<byte> message)
    {
        int group = _pair?.Public.Length ?? 0;
        bool isSound = message.Length == ChapMessage.HeadBytes + 2 * DigestBytes + group && message[6] == DigestBytes
            && BinaryPrimitives.ReadUInt16LittleEndian(message[10..]) == group
            && (message[8] == 0 || (message[8] == 1 && BinaryPrimitives.ReadUInt32LittleEndian(message[12..]) != 0));
        if (!isSound)
        {
            Fail(ChapFailure.WrongPayload, "its reply has a wrong length or field");
            return null;
        }
        _reply = message.ToArray();
        if (_pair is not null) { return new ChapWork(0, _pair, _reply[^group..]); }
        Judge([]);
        return null;
    }

    /// <summary>Compares the host's answer with the right one, and answers its own challenge.</summary>
    private void Judge(byte[] shared)
    {
        Span<byte> right = stackalloc byte[DigestBytes];
        ReadOnlySpan<byte> challenge = _challenge.AsSpan(0, DigestBytes);
        ReadOnlySpan<byte> asked = _reply.AsSpan(ChapMessage.HeadBytes + DigestBytes, DigestBytes);
        ChapAnswer.Compute(Kind, secrets.Host!.KeyOf(host), challenge, sequence, _transaction, ChapAnswer.OfHost, host,
            subsystem, shared, right);
        if (!Digest.AreEqual(right, _reply.AsSpan(ChapMessage.HeadBytes, DigestBytes)))
        {
            Fail(ChapFailure.WrongSecret, "it has another secret");
            return;
        }
        if (_reply[8] == 1)
        {
            if (secrets.Controller is not { } own)
            {
                Fail(ChapFailure.WrongSecret, "it asks for the subsystem's secret, but there is none: see 'fastblock "
                    + "subsystem allow --controller-secret-file'");
                return;
            }
            _ownAnswer = new byte[DigestBytes];
            ChapAnswer.Compute(Kind, own.KeyOf(subsystem), asked,
                BinaryPrimitives.ReadUInt32LittleEndian(_reply.AsSpan(12)), _transaction, ChapAnswer.OfController,
                subsystem, host, shared, _ownAnswer);
        }
        _step = Step.Success1;
    }

    private void WriteSuccess(Span<byte> into)
    {
        ChapMessage.Begin(into, ChapMessage.Success1, _transaction);
        (into[6], into[8]) = ((byte)DigestBytes, _ownAnswer.Length > 0 ? (byte)1 : (byte)0);
        _ownAnswer.CopyTo(into[ChapMessage.HeadBytes..]);
        _step = _ownAnswer.Length > 0 ? Step.Success2 : Step.Proved;
    }

    private void Fail(ChapFailure failure, string why) => (_step, Failure, Why) = (Step.Failed, failure, why);
}
