using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Objects;

// Early writes are applied before they are durable on this replica. A leader applies what a majority has, and its own
// log write may still be running. Until that write ends, the device has other contents in the payload's place. Reads of
// such blocks, and moves home, wait for it.
internal sealed partial class ObjectStore
{
    private readonly record struct EarlyWrite(uint Onode, int FirstBlock, int Blocks, ulong DurableWith);

    private readonly RingQueue<EarlyWrite> _early = new(16);
    private int _earlyBlocks;

    /// <summary>Newest log batch that any early write is in.</summary>
    private ulong _earlyUpTo;

    /// <summary>True if there are early writes. <see cref="OnLogDurable"/> must then be
    /// called as the log advances.</summary>
    public bool HasEarlyWrites => !_early.IsEmpty;

    /// <summary>True if the log should advance before more is applied. Requests that
    /// wait for the log hold buffers.</summary>
    public bool IsFarAheadOfLog => _earlyBlocks >= _options.EarlyBlocksMax;

    /// <summary>Notes that the log is durable up to this batch.</summary>
    public void OnLogDurable(ulong sequence)
    {
        while (!_early.IsEmpty && _early[0].DurableWith <= sequence) { _earlyBlocks -= _early.PopFront().Blocks; }
        _durable.OnLogDurable(sequence);
    }

    /// <summary>Completes when everything applied so far can be read from the device.</summary>
    internal ReactorTask<Errno> WaitForEarlyAsync() =>
        _durable.WaitAsync(Sabotage.Is(SabotageKind.EarlyWriteMoved) ? 0 : _earlyUpTo);

    private void NoteEarly(uint onode, int firstBlock, int blocks, ulong durableWith)
    {
        if (durableWith <= _durable.Durable) { return; }
        _early.PushBack(new EarlyWrite(onode, firstBlock, blocks, durableWith));
        _earlyBlocks += blocks;
        if (durableWith > _earlyUpTo) { _earlyUpTo = durableWith; }
    }

    /// <summary>Log batch that must be durable before the blocks can be read from the device; 0 = none.</summary>
    internal ulong DurableWith(uint onode, int firstBlock, int blocks)
    {
        ulong wait = 0;
        for (int i = 0; i < _early.Count && !Sabotage.Is(SabotageKind.EarlyWriteRead); i++)
        {
            ref EarlyWrite early = ref _early[i];
            bool meets = early.Onode == onode && early.FirstBlock < firstBlock + blocks
                && firstBlock < early.FirstBlock + early.Blocks;
            if (meets && early.DurableWith > wait) { wait = early.DurableWith; }
        }
        return wait;
    }

    /// <summary>Submits a part of a read once the log is durable. The read keeps the
    /// places that it has found.</summary>
    internal async ReactorTask SubmitLaterAsync(ReadPart part, ulong durableWith)
    {
        Reached.Mark("objects: a read waits for the leader's own log");
        // if the log has failed, the checksum exposes wrong contents
        _ = await _durable.WaitAsync(durableWith);
        _device.Submit(part);
    }
}
