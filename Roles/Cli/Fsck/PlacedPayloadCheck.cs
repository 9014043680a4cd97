using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Device;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Cli.Fsck;

/// <summary>The part of <c>fastblock fsck</c> that checks payloads in the data region which no object has taken over
/// yet. Neither a replay nor the audit of objects reads them.</summary>
/// <remarks>A block does not count if a later entry writes it again, or if a split has given its object away:
/// releases that wrote twice have overwritten such payloads in place.</remarks>
internal sealed class PlacedPayloadCheck(Reactor reactor, ShardLayout layout, DiskLog log, ObjectStore store)
{
    private readonly LogEntryBuffer _entry = new();

    /// <summary>Index of the entry of each bad block in the present group.</summary>
    private readonly SortedDictionary<(ulong Image, uint Object, int Block), ulong> _bad = [];

    /// <param name="print">Called with a row for each bad block.</param>
    /// <returns>Number of bad blocks.</returns>
    public async ReactorTask<long> RunAsync(KvStore kv, Action<InspectRow> print)
    {
        long count = 0;
        using AlignedMemory block = new(Units.BlockBytes);
        foreach (PgId group in log.Groups)
        {
            _ = log.TryGetGroup(group, out LogGroupInfo info);
            PgRange range = RangeCheck.RangeOf(kv, group);
            for (ulong index = info.BaseIndex + 1; index <= info.LastIndex; index++)
            {
                if (await ReadWriteAsync(group, index) is { } write && range.Covers(write.ObjectId))
                {
                    await CheckAsync(write, block);
                }
            }
            foreach (((ulong image, uint obj, int at), ulong index) in _bad)
            {
                print(new InspectRow("problem").With("what", nameof(ObjectDamage.BadBlock))
                    .With("group", group.ToString()).With("image", image).With("object", obj).With("block", at)
                    .With("index", index));
            }
            count += _bad.Count;
            _bad.Clear();
        }
        return count;
    }

    /// <returns>Null if the entry is no write, or cannot be read.</returns>
    private async ReactorTask<PgOpHeader?> ReadWriteAsync(PgId group, ulong index)
    {
        Errno status;
        while ((status = await log.ReadAsync(group, index, withPayload: false, _entry)) is Errno.NoBuffers)
        {
            await reactor.Delay(Units.NanosPerMilli);
        }
        return status is Errno.None && _entry.Kind == (byte)EntryKind.Data
            && PgOpHeader.TryRead(_entry.Header, store.Options.BlocksPerObject, out PgOpHeader op)
            && op.Kind is PgOpKind.Write or PgOpKind.Rewrite ? op : null;
    }

    private async ReactorTask CheckAsync(PgOpHeader write, AlignedMemory block)
    {
        long at = _entry.PayloadAt.DeviceOffset;
        bool counts = at >= layout.DataOffset && _entry.Index > store.HomeVersionOf(_entry.Group, write.ObjectId);
        for (int i = 0; i < _entry.PayloadBytes / Units.BlockBytes; i++, at += Units.BlockBytes)
        {
            (ulong, uint, int) key = (write.Image, write.ObjectIndex, write.FirstBlock + i);
            _ = _bad.Remove(key);
            if (!counts) { continue; }
            Errno status = await block.Request(IoKind.Read, at, 0, Units.BlockBytes).RunAsync(layout.Part);
            if (status is not Errno.None || !BlockSum.Matches(block.Span(0, Units.BlockBytes), _entry.Crcs[i]))
            {
                _bad.Add(key, _entry.Index);
            }
        }
    }
}
