using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>Sends the requests of a PG and handles the replies.</summary>
internal sealed partial class PgRequests
{
    /// <summary>Mask of the epochs that a narrow watch follows closely after a refusal.</summary>
    private const ulong EpochsAhead = 255;

    /// <summary>Sends one request, and gives it a sequence if it needs one and has none yet.</summary>
    private Errno Send(ObjectOp op, OsdLink link, long now)
    {
        if (op.NeedsSequence && op.Sequence == 0)
        {
            op.Sequence = Window.TryTake(op.Sequences, KnownSplits);
            if (op.Sequence == 0) { return Errno.Again; } // another core took the last number, or knows of a split
        }
        if (op.Failure != Errno.None) { return SendCancel(op, link, now); }
        if (op.Bounce is null && (op.WantsBounce || (_image.Cipher is not null && op.HasData)) && !op.IsZeroFill)
        {
            TryBounce(op);
            if (op.Bounce is null && _image.Cipher is not null) { return Errno.Again; } // never the plain text
        }
        op.Attempt = unchecked((byte)(op.Attempt + 1));
        int parts = 0;
        ReadOnlySpan<uint> crcs = default;
        if (op.IsZeroFill) { crcs = _router.Scratch.GatherZeros(op.OffsetBytes, op.LengthBytes, out parts); }
        else if (op.IsWrite)
        {
            parts = GatherPayload(op);
            crcs = op.Io!.HasCrcs && !op.WantsBounce && op.Bounce is null
                ? op.Io.CrcsOf(op.IoOffsetBytes, DataLimits.TouchedBlocks(op.OffsetBytes, (uint)op.LengthBytes))
                : _router.Scratch.ComputeCrcs(op.OffsetBytes, op.LengthBytes, parts);
            // Data that vanishes after this check no longer matches its checksums. The timer ends a lost write.
            if (op.Io.Source is { IsLost: true }) { return Errno.Again; }
        }
        else if (op.Op == DataOp.CompareAndWrite) { crcs = GatherComparison(op, out parts); }
        if (_image.Info.FlattenedAt != 0) { FollowFlattening(op); }
        DataRequest request = new()
        {
            Tag = op.Tag,
            Op = op.Op,
            Flags = op.Flags | RouteFlags(link, now),
            Pg = Id,
            Epoch = _router.Map.Epoch,
            Image = _image.Id,
            ObjectIndex = op.ObjectIndex,
            OffsetBytes = op.OffsetBytes,
            LengthBytes = (uint)op.LengthBytes,
            OwnerGeneration = op.IsSessionOp ? _image.GrantedGeneration : _image.Generation,
            Sequence = op.Sequence,
            LowestUnfinished = op.Sequence == 0 ? 0 : Window.LowestUnfinished,
            ImageSizeBytes = (ulong)_image.SizeBytes,
            Stamp = op.NeedsSequence ? StampOf(op) : _image.Snapshot?.Id ?? 0,
            Since = op.Op == DataOp.ListObjects ? _image.ListedSince : op.Io?.ChangedSince ?? 0,
            BlockCrcs = crcs,
            Heir = _image.Heir,
            Fellows = op.Op == DataOp.OpenSession ? _image.Fellows : default,
        };
        if (op.Op == DataOp.Withdraw) { request.Since = _image.WithdrawnAt; }
        if (op.Op == DataOp.Fill && Sabotage.Is(SabotageKind.FillStamped))
        {
            request.Stamp = Math.Max(_image.Info.Snapshots.Stamp, _image.Info.Snapshots.Hold);
        }
        return Transmit(op, link, in request, parts, now);
    }

    private Errno SendCancel(ObjectOp op, OsdLink link, long now)
    {
        op.Attempt = unchecked((byte)(op.Attempt + 1));
        DataRequest request = new()
        {
            Tag = op.Tag,
            Op = DataOp.Cancel,
            Flags = RouteFlags(link, now),
            Pg = Id,
            Epoch = _router.Map.Epoch,
            Image = _image.Id,
            ObjectIndex = op.ObjectIndex,
            OwnerGeneration = _image.Generation,
            Sequence = op.Sequence,
            LowestUnfinished = Window.LowestUnfinished,
        };
        return Transmit(op, link, in request, parts: 0, now);
    }

    /// <param name="parts">Number of parts of the payload in the scratch list.</param>
    private Errno Transmit(ObjectOp op, OsdLink link, in DataRequest request, int parts, long now)
    {
        int bodyBytes = request.Write(_router.Scratch.Body);
        Errno status = link.TrySend(_router.Scratch.Body.AsSpan(0, bodyBytes), _router.Scratch.Parts.AsSpan(0, parts));
        if (status != Errno.None) { return status; }
        op.Link = link;
        op.SentNanos = now;
        op.IsAnswered = false;
        op.SentAs = request.OwnerGeneration;
        _image.Stats.Sent++;
        return Errno.None;
    }

    /// <summary>The clone may have become flat since the request was made. Masks still count for its changes.</summary>
    private void FollowFlattening(ObjectOp op)
    {
        if (_image.Ancestors.Length == 0 && op.Io is { ChangedSince: 0 }) { op.Flags &= ~DataFlags.Inherits; }
        if (op.Op is DataOp.Discard or DataOp.WriteZeroes) { op.Flags |= DataFlags.Flat; }
    }

    /// <summary>A flat clone's discard writes no mask, so it must follow every snapshot that inherits. Its I/O may have
    /// been stamped before those, and the leader's map may lack them.</summary>
    private ulong StampOf(ObjectOp op) =>
        (op.Flags & DataFlags.Flat) == 0 || Sabotage.Is(SabotageKind.FlatDiscardKeepsStamp) ? op.Io!.Progress.Stamp
            : Math.Max(op.Io!.Progress.Stamp, _image.Info.Snapshots.Taken);

    /// <summary>Assembles the payload as whole blocks: zeros up to the data, the data, zeros behind it.</summary>
    /// <returns>Number of parts in the scratch list.</returns>
    private int GatherPayload(ObjectOp op)
    {
        int lead = (int)(op.OffsetBytes % Units.BlockBytes);
        int tail = (int)Units.RoundUp(lead + op.LengthBytes, Units.BlockBytes) - lead - op.LengthBytes;
        RequestScratch scratch = _router.Scratch;
        scratch.Reserve(op.Io!.Data.Length + 2);
        int count = 0;
        if (lead > 0) { scratch.Parts[count++] = new PayloadPart(scratch.ZeroBlock, 0, lead); }
        if (op.Bounce is not null) { scratch.Parts[count++] = new PayloadPart(op.Bounce, 0, op.LengthBytes); }
        else { count += op.Io.SliceData(op.IoOffsetBytes, op.LengthBytes, scratch.Parts, count); }
        if (tail > 0) { scratch.Parts[count++] = new PayloadPart(scratch.ZeroBlock, 0, tail); }
        return count;
    }

    /// <summary>Assembles the two blocks of a comparison: the new data, then the expected data.</summary>
    private ReadOnlySpan<uint> GatherComparison(ObjectOp op, out int parts)
    {
        _router.Scratch.Reserve(2 * (op.Io!.Data.Length + 2));
        parts = 0;
        uint written = GatherBlock(op, op.LengthBytes, ref parts);
        return _router.Scratch.PairOfCrcs(written, GatherBlock(op, 0, ref parts));
    }

    /// <summary>Adds one block of a comparison, with the data from <paramref name="from"/> on.</summary>
    /// <returns>CRC-32C of the data.</returns>
    private uint GatherBlock(ObjectOp op, int from, ref int parts)
    {
        RequestScratch scratch = _router.Scratch;
        int lead = (int)(op.OffsetBytes % Units.BlockBytes), tail = Units.BlockBytes - lead - op.LengthBytes;
        if (lead > 0) { scratch.Parts[parts++] = new PayloadPart(scratch.ZeroBlock, 0, lead); }
        int first = parts;
        if (op.Bounce is not null) { scratch.Parts[parts++] = new PayloadPart(op.Bounce, from, op.LengthBytes); }
        else { parts += op.Io!.SliceData(from, op.LengthBytes, scratch.Parts, parts); }
        uint crc = 0;
        foreach (PayloadPart part in scratch.Parts.AsSpan(first, parts - first))
        {
            crc = Crc32C.Append(crc, part.Buffer.Span(part.Offset, part.Length));
        }
        if (tail > 0) { scratch.Parts[parts++] = new PayloadPart(scratch.ZeroBlock, 0, tail); }
        return crc;
    }

    /// <summary>Copies the data of a write whose checksum did not match on arrival. The owner may be changing
    /// the data, so the next checksum must cover bytes that no other code can touch. Without a free buffer
    /// the original is sent again. The copy for an encrypted image is its ciphertext.</summary>
    private void TryBounce(ObjectOp op)
    {
        PooledBuffer? bounce = _router.Reactor.Buffers.TryRent(op.DataBytes);
        if (bounce is null) { return; }
        RequestScratch scratch = _router.Scratch;
        scratch.Reserve(op.Io!.Data.Length + 2);
        int count = op.Io.SliceData(op.IoOffsetBytes, op.DataBytes, scratch.Parts, 0);
        ImageCipher? cipher = _image.Cipher;
        long place = op.Io.OffsetBytes + op.IoOffsetBytes;
        bool isOneStep = cipher is not null && op.IsWrite && AreWholeSectors(scratch.Parts.AsSpan(0, count));
        int at = 0;
        for (int i = 0; i < count; i++)
        {
            PayloadPart part = scratch.Parts[i];
            Span<byte> from = part.Buffer.Span(part.Offset, part.Length), to = bounce.Span(at, part.Length);
            if (isOneStep) { cipher!.Encrypt(place + at, from, to); } else { from.CopyTo(to); }
            at += part.Length;
        }
        if (cipher is not null && !isOneStep) { EncryptCopy(cipher, op, place, bounce); }
        op.Bounce = bounce;
    }

    private static bool AreWholeSectors(ReadOnlySpan<PayloadPart> parts)
    {
        foreach (ref readonly PayloadPart part in parts)
        {
            if (part.Length % Units.SectorBytes != 0) { return false; }
        }
        return true;
    }

    /// <summary>Encrypts a copy in place. Both halves of a comparison lie at the same place of the image. Expected
    /// zeros stay zeros where the image is known to have a hole.</summary>
    private static void EncryptCopy(ImageCipher cipher, ObjectOp op, long place, PooledBuffer copy)
    {
        if (op.IsWrite)
        {
            cipher.Encrypt(place, copy.Span(0, op.LengthBytes), copy.Span(0, op.LengthBytes));
            return;
        }
        Span<byte> expected = copy.Span(0, op.LengthBytes), written = copy.Span(op.LengthBytes, op.LengthBytes);
        for (int at = 0, i = 0; at < expected.Length; at += Units.SectorBytes, i++)
        {
            if ((op.Io!.Progress.Holes >> i & 1) != 0) { continue; }
            Span<byte> sector = expected.Slice(at, Units.SectorBytes);
            cipher.Encrypt(place + at, sector, sector);
        }
        cipher.Encrypt(place, written, written);
    }

    /// <summary>Handles a reply to a request of this PG. A final reply counts even if it answers an earlier sending:
    /// the request is the same. Other replies to earlier sendings are out of date.</summary>
    public void OnReply(ObjectOp op, bool isNewest, in DataReply reply, in Frame frame)
    {
        op.IsAnswered |= isNewest;
        if (reply.Depth > Range.Depth && !StaysAfterSplit(op, in reply))
        {
            Pump();
            return;
        }
        if (_stall is not null && reply.Status != DataStatus.Again && _stall.Covers(op))
        {
            (_stall, _pausedUntilNanos) = (null, 0);
        }
        if (reply.Status is DataStatus.NotPermitted or DataStatus.NoSuchImage or DataStatus.NoSuchSnapshot
            && reply.Epoch > _image.DeniedAt)
        {
            _image.DeniedAt = reply.Epoch;

            // A clone repeats the read until its map is as new as the OSD's, which goes on changing meanwhile.
            _router.Links.Authority.AskForEpoch(new Epoch(reply.Epoch.Value | EpochsAhead));
        }
        switch (reply.Status)
        {
            case var _ when op.IsSignOfLife:
                Finish(op, Errno.None); // any OSD passes it on, whatever it answers
                break;
            // A Cancel that meets a pending copy of its change gets the answer of that copy.
            case DataStatus.Ok or DataStatus.Differs when op.Failure != Errno.None:
                OnAnswered(op);
                Finish(op, op.Failure);
                break;
            case DataStatus.Invalid when op.Failure != Errno.None:
                _router.Options.Log?.Error(
                    $"{_image.Name}: writes have failed without an answer; their outcome is unknown");
                OnAnswered(op);
                Finish(op, op.Failure);
                break;
            // The previous release does not support a Cancel until the cluster has switched its checksums.
            case DataStatus.NoSpace or DataStatus.Inherited or DataStatus.Io or DataStatus.OutOfRange
                or DataStatus.NotSupported when op.Failure != Errno.None:
                if (isNewest) { OnNotNow(op, in reply); }
                break;
            case DataStatus.Ok:
                if (_avoided is not null && isNewest && op.Link == _link) { OnDetourAnswered(in reply); }
                if (_isLeaderUnknown && isNewest) { NoteLeader(in reply, DataReplyFlags.Forwarded); }
                OnSuccess(op, in reply, in frame);
                break;
            case DataStatus.StaleOwner or DataStatus.UnknownSession or DataStatus.NotPermitted
                when op.Op == DataOp.CloseSession:
                Finish(op, Errno.None); // the session is closed, as requested
                break;
            case DataStatus.StaleOwner or DataStatus.UnknownSession when !op.IsSessionOp
                && (!isNewest || op.SentAs != _image.Generation):
                // The client has gained or lost the image since it sent the request, which is then a read.
                if (isNewest) { Requeue(op); }
                break;
            case DataStatus.StaleOwner or DataStatus.UnknownSession when _image.OnlyFences:
                Finish(op, Errno.None);
                break;
            case DataStatus.StaleOwner or DataStatus.UnknownSession when op.Op == DataOp.ListObjects:
                // closing does not wait for lists, and the next I/O finds out who owns the image
                Finish(op, Errno.Stale);
                break;
            case DataStatus.StaleOwner:
            case DataStatus.UnknownSession when _image.GrantedGeneration != 0:
                uint use = op.Generation; // the listener may end the request, and another one may take its slot
                _router.Listener.OnStale(_image.Fellows is not null ? ImageOwnership.FencedText
                    : reply.Status == DataStatus.StaleOwner
                    ? $"another client owns the image now (generation {reply.OwnerGeneration}, ours was "
                        + $"{_image.Generation})"
                    : $"PG {Id} has closed the session of generation {_image.Generation}");
                if (op.Generation != use || op is not { Op: DataOp.Read, State: ObjectOpState.Sent }
                    || op.SentAs == _image.Generation)
                {
                    return;
                }
                Requeue(op); // the client reads on without the image, and no other answer will come
                break;
            case DataStatus.NotPermitted:
                _router.Listener.OnNotPermitted(isRead: op.Op is DataOp.Read or DataOp.BlockMap or DataOp.ListObjects);
                return;
            case DataStatus.NoSuchImage:
                _router.Listener.OnRemoved();
                return;
            case DataStatus.Differs when op.Op is DataOp.CompareAndWrite or DataOp.Fill:
                OnAnswered(op);
                Finish(op, Errno.Differs);
                break;
            case DataStatus.NoSuchSnapshot:
                Finish(op, Errno.NotFound); // it may be the earlier one of a map; the cluster map ends an open one
                break;
            case DataStatus.Inherited when op.NeedsSequence:
            case DataStatus.NoSpace when (op.NeedsSequence || op.IsWrite) && !op.Io!.HoldsUpFreeing
                && _router.Options.WaitsWhenFull?.Invoke() is true:
                if (isNewest) { Park(op, forRoom: reply.Status == DataStatus.NoSpace); }
                break;
            case DataStatus.NoSpace:
                Fail(op, Errno.NoSpace);
                break;
            case DataStatus.OutOfRange or DataStatus.Invalid:
                Fail(op, Errno.Invalid);
                break;
            case DataStatus.NotSupported:
                Fail(op, Errno.NotSupported);
                break;
            case DataStatus.Io:
                Fail(op, Errno.Io);
                break;
            default:
                if (isNewest) { OnNotNow(op, in reply); }
                break;
        }
        Pump();
    }

    /// <summary>Follows the splits that a reply shows, before its request ends: rounds of sessions and of lists then
    /// ask the children, too.</summary>
    /// <returns>False if the request has gone to a child, or has ended.</returns>
    private bool StaysAfterSplit(ObjectOp op, in DataReply reply)
    {
        if (reply.Depth > PgRange.DepthOf(ClusterLimits.MaxPgsPerPool)
            || (op.Op == DataOp.OpenSession && Sabotage.Is(SabotageKind.DepthOfOpenIgnored)))
        {
            return true;
        }
        uint use = op.Generation;
        _router.OnSplit(this, reply.Depth);
        return op.Generation == use;
    }

    /// <summary>Queues the request again after a reply that is not final, and decides where and when it goes.</summary>
    private void OnNotNow(ObjectOp op, in DataReply reply)
    {
        bool fromTarget = op.Link == _link;
        if ((reply.Flags & (DataReplyFlags.Shunned | DataReplyFlags.Forwarded)) == DataReplyFlags.Shunned)
        {
            op.Link!.ShunnedUntilNanos = _router.Reactor.NowNanos + ShunnedPauseNanos;
        }
        Requeue(op);
        switch (reply.Status)
        {
            case DataStatus.NotLeader:
                _image.Stats.Redirected++;
                if ((reply.Flags & DataReplyFlags.HasHint) != 0) { NoteLeader(in reply, DataReplyFlags.HasHint); }
                if (fromTarget) { FailOver(reply.LeaderHint, (reply.Flags & DataReplyFlags.HasHint) != 0); }
                break;
            case DataStatus.NoSuchPg:
                if (fromTarget) { FailOver(default, hasHint: false); }
                break;
            case DataStatus.StaleEpoch:
                if (reply.Epoch > _router.Map.Epoch) { _router.AwaitMap(_needsEpoch = reply.Epoch); }
                PauseAbout(_router.Options.BackOffMaxNanos);
                break;
            case DataStatus.BadChecksum:
                _image.Stats.WriteChecksumErrors++;
                op.WantsBounce = true;
                break;
            case DataStatus.Again when (reply.Flags & DataReplyFlags.Stalled) != 0
                && !Sabotage.Is(SabotageKind.StalledPgFlooded):
                _stall ??= new StallPace(op, _router.Reactor.NowNanos, _router.Options);
                PauseAbout(_stall.PauseAfter(op, _router.Reactor.NowNanos));
                break;
            case DataStatus.Again when (reply.Flags & DataReplyFlags.Crowded) != 0
                && !Sabotage.Is(SabotageKind.CrowdedShardFlooded):
                if (fromTarget) { _depth?.OnCrowded(); }
                PauseAbout(_router.Options.BackOffMinNanos); // other cores of the image may fill its room
                break;
            case DataStatus.Again when _avoided is not null || _isLeaderUnknown:
                PauseAbout(_router.Options.BackOffMinNanos); // the detour is full, and has room with its next answer
                break;
            default:
                PauseAfter(++_failures);
                break;
        }
    }

    private void OnSuccess(ObjectOp op, in DataReply reply, in Frame frame)
    {
        if ((op.Op == DataOp.Read && !TryTakeData(op, in reply, in frame))
            || (op.Op == DataOp.ListObjects && !TryTakeList(op, in reply, in frame)))
        {
            // The replica checks its stored bytes, so these were damaged on the way. Ask again.
            _image.Stats.ReadChecksumErrors++;
            if (op.State == ObjectOpState.Sent) { Requeue(op); }
            return;
        }
        if (op.Op == DataOp.BlockMap && !TryTakeMap(op, in reply))
        {
            Finish(op, Errno.Io);
            return;
        }
        OnAnswered(op);
        if (_image.Stats.StagesOf(op.Op) is { } stages)
        {
            stages.Record(op.SentNanos - op.QueuedNanos, _router.Reactor.NowNanos - op.SentNanos, in reply.Times);
        }
        if ((reply.Flags & DataReplyFlags.Flat) != 0) { _image.IsFlatAtOsds = true; }
        if (reply.OwnerGeneration > _image.GenerationAtOsds) { _image.GenerationAtOsds = reply.OwnerGeneration; }
        int ownBytes = op.Op == DataOp.BlockMap ? MapBytesOf(op) : 0;
        if (reply.Map.Length > ownBytes && op.Op is DataOp.Read or DataOp.BlockMap)
        {
            _router.Listener.OnInherited(op, reply.Map[ownBytes..]);
        }
        if (op.Op == DataOp.Mask) { DiscardMasked(op); } else { Finish(op, Errno.None); }
    }

    /// <summary>Goes on with the second request of a clone's discard. Late replies to the first do not
    /// count for it.</summary>
    private void DiscardMasked(ObjectOp op)
    {
        Unlink(op);
        FinishSequences(op);
        (op.Op, op.Sequence, op.Generation) = (DataOp.Discard, 0, unchecked(op.Generation + 1));
        Submit(op);
    }

    private static int MapBytesOf(ObjectOp op) =>
        (DataLimits.TouchedBlocks(op.OffsetBytes, (uint)op.LengthBytes) + 7) / 8;

    /// <summary>Checks the data of a read against its checksums, and hands it to the I/O, mostly without a
    /// copy.</summary>
    private bool TryTakeData(ObjectOp op, in DataReply reply, in Frame frame)
    {
        int blocks = DataLimits.TouchedBlocks(op.OffsetBytes, (uint)op.LengthBytes);
        if (!reply.Map.IsEmpty && reply.Map.Length != MapBytesOf(op)) { return false; }
        if ((reply.Flags & DataReplyFlags.Zeroes) != 0)
        {
            if (op.Io!.WantsCrcs) { op.Io.CrcsOf(op.IoOffsetBytes, blocks).Fill(RequestScratch.ZeroBlockCrc); }
            op.Io.SetPiece(op.PieceIndex, new ReadPiece(null, 0, op.LengthBytes));
            return true;
        }
        if (!IsIntact(in reply, in frame) || reply.BlockCrcs.Length != blocks) { return false; }
        if (_image.Cipher is { } cipher) { Decrypt(cipher, op, frame.Payload!, blocks); }
        else if (op.Io!.WantsCrcs) { reply.BlockCrcs.CopyTo(op.Io.CrcsOf(op.IoOffsetBytes, blocks)); }
        PooledBuffer data = frame.Payload!;
        bool awaitsMore = op.LengthBytes < op.Io!.LengthBytes || !reply.Map.IsEmpty || _image.Heir != default;
        if (awaitsMore) { data = _router.Reactor.Buffers.Keep(data, frame.PayloadBytes); } else { data.Retain(); }
        op.Io.SetPiece(op.PieceIndex, new ReadPiece(data, (int)(op.OffsetBytes % Units.BlockBytes), op.LengthBytes));
        return true;
    }

    /// <summary>Decrypts the payload of a read in place: it is this client's alone. The I/O may want checksums of whole
    /// blocks.</summary>
    private static void Decrypt(ImageCipher cipher, ObjectOp op, PooledBuffer payload, int blocks)
    {
        ImageIo io = op.Io!;
        int lead = (int)(op.OffsetBytes % Units.BlockBytes);
        long place = io.OffsetBytes + op.IoOffsetBytes;
        if (!io.WantsCrcs)
        {
            io.Progress.Holes = cipher.Decrypt(place, payload.Span(lead, op.LengthBytes));
            return;
        }
        _ = cipher.Decrypt(place - lead, payload.Span(0, blocks * Units.BlockBytes));
        Span<uint> crcs = io.CrcsOf(op.IoOffsetBytes, blocks);
        for (int i = 0; i < blocks; i++)
        {
            crcs[i] = Crc32C.Compute(payload.Span(i * Units.BlockBytes, Units.BlockBytes));
        }
    }

    private static bool IsIntact(in DataReply reply, in Frame frame)
    {
        if (frame.Payload is null || frame.PayloadBytes != reply.BlockCrcs.Length * Units.BlockBytes) { return false; }
        for (int i = 0; i < reply.BlockCrcs.Length; i++)
        {
            uint crc = Crc32C.Compute(frame.Payload.Span(i * Units.BlockBytes, Units.BlockBytes));
            if (crc != reply.BlockCrcs[i]) { return false; }
        }
        return true;
    }

    /// <summary>Notes the objects that hold data, and the index from which the PG continues.</summary>
    private bool TryTakeList(ObjectOp op, in DataReply reply, in Frame frame)
    {
        if (!IsIntact(in reply, in frame)) { return false; }
        ReadOnlySpan<uint> list = MemoryMarshal.Cast<byte, uint>(frame.Payload!.Span(0, frame.PayloadBytes));
        if (list.Length < 2 || list[0] > list.Length - 2 || (list[1] != 0 && list[1] <= op.ObjectIndex))
        {
            return false;
        }
        foreach (uint index in list.Slice(2, (int)list[0])) { _image.Listed!.Add(index & ~ObjectId.MaskBit); }
        op.ObjectIndex = list[1];
        return true;
    }

    private static bool TryTakeMap(ObjectOp op, in DataReply reply)
    {
        int blocks = DataLimits.TouchedBlocks(op.OffsetBytes, (uint)op.LengthBytes);
        if (reply.Map.Length != MapBytesOf(op) && reply.Map.Length != 2 * MapBytesOf(op)) { return false; }
        if (op.Io!.Progress.OnlyAsks || op.Io.IsMapHole) { return true; } // the client already knew what is stored
        int first = (int)(op.IoOffsetBytes / Units.BlockBytes);
        for (int i = 0; i < blocks && !op.Io.OnlyInherited; i++)
        {
            if ((reply.Map[i / 8] >> (i % 8) & 1) != 0) { op.Io!.SetMapped(first + i); }
        }
        return true;
    }
}
