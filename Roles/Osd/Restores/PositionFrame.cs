using System;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Restores;

/// <summary>Body of a frame of type Position; docs/internals/wire-protocol.md, "Positions".</summary>
/// <param name="Verdict">The sender's judgement of the receiver's word.</param>
/// <param name="Word">The receiver's position, as the sender remembers it.</param>
/// <param name="Own">The sender's position; none unless the receiver's word has passed.</param>
/// <param name="IsConfirmed">True if the sender knows that its device is no unnoticed copy.</param>
internal readonly record struct PositionFrame(WordVerdict Verdict, LogPosition Word, LogPosition Own, bool IsConfirmed)
{
    public const int SizeBytes = OwnAt + LogPosition.SizeBytes;

    private const int ConfirmedAt = 1;
    private const int WordAt = 4;
    private const int OwnAt = WordAt + LogPosition.SizeBytes;

    /// <returns>False if the body is malformed. Bytes behind the known ones are ignored.</returns>
    public static bool TryRead(ReadOnlySpan<byte> body, out PositionFrame frame)
    {
        bool isSound = body.Length >= SizeBytes && body[0] <= (byte)WordVerdict.Overruled;
        frame = isSound
            ? new PositionFrame((WordVerdict)body[0], LogPosition.Read(body[WordAt..]), LogPosition.Read(body[OwnAt..]),
                body[ConfirmedAt] == 1)
            : default;
        return isSound;
    }

    public void Write(Span<byte> body)
    {
        body[..WordAt].Clear();
        body[0] = (byte)Verdict;
        body[ConfirmedAt] = IsConfirmed ? (byte)1 : (byte)0;
        Word.Write(body[WordAt..]);
        Own.Write(body[OwnAt..]);
    }
}
