using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Fastblock.Native.Spdk;

/// <summary>One command in SPDK's driver, in unmanaged memory: the argument of the driver's callbacks. These only take
/// notes, so no other code ever runs inside the driver.</summary>
internal unsafe struct NvmeCommand
{
    /// <summary>Maximum number of pieces of memory.</summary>
    public const int MaxPieces = 32;

    /// <summary>The bits of a completion's last 16 that hold its status code and the type of the code.</summary>
    private const int StatusBits = 0xFFE;

    internal struct Piece
    {
        /// <summary>Memory that the disk can reach.</summary>
        public byte* Memory;

        /// <summary>Memory of the request for which <see cref="Memory"/> stands in; null = it is that itself.</summary>
        public byte* Home;

        public int Bytes;
    }

    [InlineArray(MaxPieces)]
    internal struct PieceList
    {
        private Piece _first;
    }

    /// <summary>Head of the list that the command joins when it ends.</summary>
    public NvmeCommand** Ended;

    /// <summary>Next in that list, or among the free commands.</summary>
    public NvmeCommand* Next;

    /// <summary>True from the call to the driver until <see cref="End"/>.</summary>
    public bool IsUnderWay;

    public bool HasFailed;

    /// <summary>Time of the call to the driver, in the owner's unit.</summary>
    public long SentAt;

    public int PieceCount;
    private int _nextPiece;
    private int _skippedBytes;
    public PieceList Pieces;

    public static void* OnCompletion => (delegate* unmanaged<NvmeCommand*, ushort*, void>)&Complete;
    public static void* OnSeek => (delegate* unmanaged<NvmeCommand*, uint, void>)&Seek;
    public static void* OnNextPiece => (delegate* unmanaged<NvmeCommand*, byte**, uint*, int>)&NextPiece;

    /// <summary>Notes the outcome. Only the first call counts.</summary>
    public static void End(NvmeCommand* command, bool hasFailed)
    {
        if (!command->IsUnderWay) { return; }
        command->IsUnderWay = false;
        command->HasFailed = hasFailed;
        command->Next = *command->Ended;
        *command->Ended = command;
    }

    [UnmanagedCallersOnly]
    private static void Complete(NvmeCommand* command, ushort* completion) =>
        End(command, (completion[7] & StatusBits) != 0);

    [UnmanagedCallersOnly]
    private static void Seek(NvmeCommand* command, uint offset)
    {
        int piece = 0, rest = (int)offset;
        while (piece < command->PieceCount && rest >= command->Pieces[piece].Bytes)
        {
            rest -= command->Pieces[piece++].Bytes;
        }
        command->_nextPiece = piece;
        command->_skippedBytes = rest;
    }

    [UnmanagedCallersOnly]
    private static int NextPiece(NvmeCommand* command, byte** memory, uint* bytes)
    {
        if (command->_nextPiece == command->PieceCount) { return -1; }
        Piece piece = command->Pieces[command->_nextPiece++];
        *memory = piece.Memory + command->_skippedBytes;
        *bytes = (uint)(piece.Bytes - command->_skippedBytes);
        command->_skippedBytes = 0;
        return 0;
    }
}
