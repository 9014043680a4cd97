using System;
using System.Buffers.Binary;
using System.Text;
using Fastblock.Native.OpenSsl;

namespace Fastblock.Roles.Nvmf.Auth;

/// <summary>Computes the answer to a challenge, which only a holder of the secret can.</summary>
internal static class ChapAnswer
{
    public const string OfHost = "HostHost";
    public const string OfController = "Controller";

    private const int MaxNqnBytes = 256;

    /// <param name="key">Key of the side that answers.</param>
    /// <param name="role"><see cref="OfHost"/> or <see cref="OfController"/>.</param>
    /// <param name="own">NQN of the side that answers.</param>
    /// <param name="other">NQN of the side that asks.</param>
    /// <param name="shared">Secret of the Diffie-Hellman exchange; empty = there was none.</param>
    /// <param name="answer">As long as the digest.</param>
    public static void Compute(DigestKind digest, ReadOnlySpan<byte> key, ReadOnlySpan<byte> challenge, uint sequence,
        ushort transaction, string role, string own, string other, ReadOnlySpan<byte> shared, Span<byte> answer)
    {
        Span<byte> text = stackalloc byte[Digest.MaxBytes + 7 + 10 + 2 * MaxNqnBytes + 1];
        int at = (int)digest;
        if (shared.IsEmpty) { challenge.CopyTo(text); }
        else
        {
            Span<byte> mixed = stackalloc byte[at];
            Digest.Compute(digest, shared, mixed);
            Digest.Hmac(digest, mixed, challenge, text[..at]);
        }
        BinaryPrimitives.WriteUInt32LittleEndian(text[at..], sequence);
        BinaryPrimitives.WriteUInt16LittleEndian(text[(at + 4)..], transaction);
        text[at + 6] = 0; // no secure channel is made of this
        at += 7;
        at += Encoding.ASCII.GetBytes(role, text[at..]);
        at += Encoding.ASCII.GetBytes(own, text[at..]);
        text[at++] = 0;
        at += Encoding.ASCII.GetBytes(other, text[at..]);
        Digest.Hmac(digest, key, text[..at], answer);
    }
}
