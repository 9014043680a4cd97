using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>
/// Leader: objects on their way to a follower. Several parts are read, sent and written at the same time, also
/// of several objects: one alone would wait for two devices and the network in turn. Parts are sent in the
/// order in which they were begun, whichever is read first, since an object is complete with its last part.
/// Each part has its own answer.
/// </summary>
internal sealed class StateTransferStream
{
    /// <summary>Maximum number of pending parts: small objects are one part each.</summary>
    private const int MaxParts = 32;

    /// <summary>Maximum bytes of all pending parts: the shard needs buffers for other work, too.</summary>
    private const int MaxBytes = (int)(2 * Units.MiB);

    private readonly PgShard _shard;
    private readonly PgReplica _pg;
    private readonly IStateTransferPath _path;
    private readonly StateTransferPart[] _parts = new StateTransferPart[MaxParts];
    private readonly int[] _bytes = new int[MaxParts];
    private readonly RingQueue<StateTransferPart> _toSend = new(MaxParts);
    private readonly ReactorSignal<bool> _moved = new();

    /// <summary>A wait for the pace keeps the log pinned, which fast writes fill within a second.</summary>
    private readonly Func<bool> _mayWait;
    private int _used;
    private int _usedBytes;
    private int _reading;
    private bool _isWaiting;
    private Errno _status;

    public StateTransferStream(PgShard shard, PgReplica pg, IStateTransferPath path)
    {
        (_shard, _pg, _path) = (shard, pg, path);
        _mayWait = () => _status == Errno.None && !path.IsUrgent;
        for (uint i = 0; i < MaxParts; i++) { _parts[i] = new StateTransferPart(shard, i); }
    }

    /// <summary>True if nothing can begin before an answer arrives.</summary>
    public bool IsWaiting => _isWaiting;

    /// <summary>Sends an object; returns when its last part has been begun. The version is that of the first part: what
    /// changed while the parts were read is in the log after it.</summary>
    /// <param name="listed">The version in the list.</param>
    /// <param name="units">Units that the follower lacks, one bit each; null = the whole object.</param>
    public async ReactorTask<Errno> SendObjectAsync(ObjectId target, ulong listed, ulong? units)
    {
        ulong[] map = new ulong[(_pg.BlocksPerObject + 63) / 64]; // not shared: parts that are being read need it
        ulong version = _shard.Objects.GetBlockMap(_pg.Id, target, map);
        // The object has disappeared since it was listed. Either it was already empty and is now forgotten, or it was
        // purged, which the log will tell the follower. The follower may keep at most an empty object: the log after
        // the state does not say that the object was emptied.
        if (version == 0) { version = listed; }
        if (units is ulong some) { Keep(map, some); }
        (int start, int end) = NextRun(map, 0);
        do
        {
            StateTransferPart? part = await BeginAsync(target, version, units, (end - start) * Units.BlockBytes);
            if (part is null) { return _status; }
            (int nextStart, int nextEnd) = NextRun(map, end);
            part.HasMore = nextEnd > nextStart;
            _reading++;
            ReadAsync(part, map, start, end).Start();
            (start, end) = (nextStart, nextEnd);
        }
        while (end > start);
        _shard.Counters.HandedOverObjects++;
        return _status;
    }

    /// <summary>Waits until everything that was begun has been answered.</summary>
    public async ReactorTask<Errno> DrainAsync()
    {
        while (_status == Errno.None && _used > 0) { await MoveAsync(); }
        return _status;
    }

    /// <summary>Ends the stream: nothing more is sent, and on return nothing is in use.</summary>
    public async ReactorTask EndAsync()
    {
        Fail(Errno.ShutDown);
        while (_reading > 0) { await MoveAsync(); }
    }

    /// <summary>Stops the state transfer with an error.</summary>
    public void Fail(Errno why)
    {
        if (_status == Errno.None) { _status = why; }
        Wake();
    }

    /// <returns>False if no part with that tag was sent.</returns>
    public bool TryTakeAnswer(uint tag, Errno status)
    {
        if (tag >= MaxParts || !_parts[tag].IsUsed || !_parts[tag].IsSent) { return false; }
        _pg.Followers.OnProgress(Math.Max(1, _parts[tag].Count / _shard.Objects.Options.BlocksPerAu));
        End(_parts[tag]);
        if (status != Errno.None) { Fail(status); }
        // the last part is answered when the whole object is durable
        else if (!_parts[tag].HasMore) { _path.OnTaken(_parts[tag]); }
        Wake();
        return true;
    }

    /// <summary>Waits for a free part, the pace and a buffer.</summary>
    /// <returns>Null if the state transfer has ended.</returns>
    private async ReactorTask<StateTransferPart?> BeginAsync(ObjectId target, ulong version, ulong? units, int bytes)
    {
        while (_status == Errno.None && (_used == MaxParts || (_used > 0 && _usedBytes + bytes > MaxBytes)))
        {
            await MoveAsync();
        }
        if (_status == Errno.None && bytes > 0) { await _shard.Recovery.PayAsync(bytes, _path.IsUrgent, _mayWait); }
        PooledBuffer? buffer = null;
        while (_status == Errno.None && bytes > 0 && buffer is null)
        {
            buffer = _shard.Reactor.Buffers.TryRent(bytes, BufferUse.ReadBack);
            if (buffer is null) { await _shard.Reactor.Delay(Units.NanosPerMilli); }
        }
        if (_status != Errno.None)
        {
            buffer?.Release();
            return null;
        }
        StateTransferPart part = TakeFree();
        part.Begin(target, version, units);
        part.Buffer = buffer;
        _bytes[part.Tag] = bytes;
        _used++;
        _usedBytes += bytes;
        _toSend.PushBack(part);
        return part;
    }

    private StateTransferPart TakeFree()
    {
        int at = 0;
        while (_parts[at].IsUsed) { at++; }
        return _parts[at];
    }

    private async ReactorTask ReadAsync(StateTransferPart part, ulong[] map, int start, int end)
    {
        Errno status = end > start && _status == Errno.None
            ? await part.ReadAsync(_pg, map, start, end, _path) : _status;
        _reading--;
        part.IsRead = true;
        if (status != Errno.None) { Fail(status); }
        SendRead();
        if (_status != Errno.None) { Wake(); }
    }

    /// <summary>Sends the parts whose turn it is.</summary>
    private void SendRead()
    {
        while (!_toSend.IsEmpty && _toSend[0].IsRead)
        {
            StateTransferPart part = _toSend.PopFront();
            if (_status == Errno.None)
            {
                _shard.Counters.HandedOverBytes += part.Count * Units.BlockBytes;
                Errno sent = _path.TrySend(part);
                part.IsSent = true;
                part.Release();
                if (sent != Errno.None) { Fail(sent); }
            }
            else
            {
                part.Release();
                End(part);
            }
        }
    }

    private void End(StateTransferPart part)
    {
        part.IsUsed = false;
        _used--;
        _usedBytes -= _bytes[part.Tag];
    }

    private async ReactorTask MoveAsync()
    {
        _isWaiting = true;
        _ = await _moved;
        _isWaiting = false;
        _moved.Reset();
    }

    private void Wake()
    {
        if (_isWaiting && !_moved.IsSet) { _moved.Set(true); }
    }

    /// <summary>Returns the next run of blocks, of at most one part. Its first and its last block hold data.</summary>
    private (int Start, int End) NextRun(ReadOnlySpan<ulong> map, int from)
    {
        while (from < _pg.BlocksPerObject && !Has(map, from)) { from++; }
        int end = Math.Min(_pg.BlocksPerObject, from + StateTransferPart.MaxBlocks);
        while (end > from && !Has(map, end - 1)) { end--; }
        return (from, end);
    }

    /// <summary>Removes the blocks of all other units from the map.</summary>
    private void Keep(Span<ulong> map, ulong units)
    {
        for (int block = 0; block < _pg.BlocksPerObject; block++)
        {
            if ((units >> (block / _shard.Objects.Options.BlocksPerAu) & 1) == 0)
            {
                map[block / 64] &= ~(1UL << (block % 64));
            }
        }
    }

    private static bool Has(ReadOnlySpan<ulong> map, int block) => (map[block / 64] >> (block % 64) & 1) != 0;
}
