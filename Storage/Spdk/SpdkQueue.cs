using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Spdk;

namespace Fastblock.Storage.Spdk;

/// <summary>A queue pair of the disk with its unmanaged memory: commands, and blocks that stand in for memory which the
/// disk cannot reach. One thread at a time.</summary>
internal sealed unsafe class SpdkQueue
{
    /// <summary>Maximum number of commands in the driver.</summary>
    public const int Depth = 256;

    /// <summary>Number of blocks that can stand in at a time: 2 MiB.</summary>
    public const int SpareBlocks = 512;

    private readonly NvmeFunctions _api;
    private readonly byte* _spareMemory;
    private readonly NvmeCommand** _ended;
    private NvmeCommand* _free;

    /// <summary>Numbers of the free spare blocks. The blocks themselves cannot hold a list: a disk may write there.
    /// </summary>
    private readonly int[] _freeSpares = new int[SpareBlocks];
    private int _freeSpareCount;

    /// <param name="index">Number of queues that the disk has already.</param>
    /// <exception cref="SpdkException">The disk or SPDK has no room for it.</exception>
    public SpdkQueue(NvmeFunctions api, void* controller, int index)
    {
        _api = api;
        _spareMemory = api.spdk_dma_zmalloc(SpareBlocks * Units.BlockBytes, Units.BlockBytes, null);
        if (_spareMemory is null) { throw new SpdkException(Errno.NoMemory, "SPDK has no memory for a queue"); }
        Pair = api.spdk_nvme_ctrlr_alloc_io_qpair(controller, null, 0);
        if (Pair is null)
        {
            api.spdk_dma_free(_spareMemory);
            throw new SpdkException(Errno.NoBuffers,
                $"the disk gives only {index} queues, and each core needs one: use fewer cores");
        }
        Commands = (NvmeCommand*)NativeMemory.AllocZeroed((nuint)((Depth * sizeof(NvmeCommand)) + sizeof(void*)));
        _ended = (NvmeCommand**)(Commands + Depth);
        for (int i = Depth - 1; i >= 0; i--)
        {
            Commands[i].Ended = _ended;
            Return(Commands + i);
        }
        for (; _freeSpareCount < SpareBlocks; _freeSpareCount++) { _freeSpares[_freeSpareCount] = _freeSpareCount; }
    }

    /// <summary>The driver's queue pair; null after <see cref="Close"/>.</summary>
    public void* Pair { get; private set; }

    /// <summary>All <see cref="Depth"/> commands.</summary>
    public NvmeCommand* Commands { get; }

    /// <returns>A command without pieces; null = none is free.</returns>
    public NvmeCommand* TryRent()
    {
        NvmeCommand* command = _free;
        if (command is not null) { _free = command->Next; }
        return command;
    }

    /// <returns>A block for a piece of a command; null = none is free.</returns>
    public byte* TryRentSpare() =>
        _freeSpareCount == 0 ? null : _spareMemory + (_freeSpares[--_freeSpareCount] * Units.BlockBytes);

    /// <summary>Takes a command back, with its spare blocks.</summary>
    public void Return(NvmeCommand* command)
    {
        for (int i = 0; i < command->PieceCount; i++)
        {
            ref NvmeCommand.Piece piece = ref command->Pieces[i];
            if (piece.Home is null) { continue; }
            _freeSpares[_freeSpareCount++] = (int)((piece.Memory - _spareMemory) / Units.BlockBytes);
        }
        command->PieceCount = 0;
        command->IsUnderWay = false;
        command->Next = _free;
        _free = command;
    }

    /// <summary>Takes the list of the commands that have ended since the last call, oldest first.</summary>
    public NvmeCommand* TakeEnded()
    {
        NvmeCommand* oldest = null;
        while (*_ended is not null)
        {
            NvmeCommand* command = *_ended;
            *_ended = command->Next;
            command->Next = oldest;
            oldest = command;
        }
        return oldest;
    }

    /// <param name="isLost">True if the disk cannot be asked to delete the queue. The driver is never called for it
    /// again.</param>
    public void Close(bool isLost)
    {
        if (!isLost)
        {
            _ = _api.spdk_nvme_ctrlr_free_io_qpair(Pair); // first: it calls back for the commands that it still has
            _api.spdk_dma_free(_spareMemory);
        }
        Pair = null;
        NativeMemory.Free(Commands);
    }
}
