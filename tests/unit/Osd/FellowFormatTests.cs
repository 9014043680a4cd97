using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Pg;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>Goal: the list of writers survives wire, log and store, and no other bytes pass for one.</summary>
public sealed class FellowFormatTests
{
    [Theory]
    [InlineData(true, 3ul, 8ul)]
    [InlineData(false, 8ul, 3ul)]
    [InlineData(false, 3ul, 3ul)]
    [InlineData(false, 0ul)]
    [InlineData(false, 9ul)]
    public void Fellows_ascend_below_the_new_generation(bool isSound, params ulong[] fellows)
    {
        byte[] body = new byte[DataRequest.HeaderBytes + (8 * fellows.Length)];
        _ = new DataRequest { Op = DataOp.OpenSession, OwnerGeneration = 9, Fellows = fellows }.Write(body);
        byte[] entry = new PgOpHeader { Kind = PgOpKind.OpenSession, OwnerGeneration = 9 }.WithFellows(fellows);
        Assert.Equal(isSound, DataRequest.TryRead(body, 0, out DataRequest it) && it.Fellows.SequenceEqual(fellows));
        Assert.Equal(isSound, PgOpHeader.TryRead(entry, 16, out _));
        Assert.Equal(fellows, PgOpHeader.FellowsOf(entry));
        Assert.False(DataRequest.TryRead(body.AsSpan(..^1), 0, out _));
        Assert.False(PgOpHeader.TryRead(entry.AsSpan(..^1), 16, out _));
    }

    [Fact]
    public void A_list_opens_writers_that_are_late_but_none_that_have_ended()
    {
        ImageSession session = new(new ImageId(1));
        _ = session.Open(3, 4096, 0, [1, 2]);
        session.Close(2);
        _ = session.Open(6, 4096, 0, [1, 2, 5]);
        Assert.Equal([1, 5, 6],
            Enumerable.Range(1, 7).Where(i => session.JudgeOwner((ulong)i) == SessionVerdict.Fresh));
        Assert.Equal(SessionVerdict.Duplicate, session.Open(5, 4096, 0, [1, 2, 3]));
        Assert.Equal(SessionVerdict.StaleOwner, session.JudgeOwner(3));
    }

    [Theory]
    [InlineData]
    [InlineData(1ul)]
    public void A_new_writer_inherits_no_applied_request(params ulong[] fellows)
    {
        ImageSession session = new(new ImageId(1));
        _ = session.Open(1, 4096);
        session.Record(sequence: 7, lowestUnfinished: 5, 4096);
        _ = session.Open(2, 4096, 0, fellows);
        _ = session.Open(3, 4096, 0, [.. fellows, 2]);
        Assert.Equal((SessionVerdict.Fresh, SessionVerdict.Fresh), (session.Judge(2, 1, 1), session.Judge(2, 7, 1)));
        Assert.Equal(fellows is [] ? SessionVerdict.StaleOwner : SessionVerdict.Duplicate, session.Judge(1, 7, 5));
    }

    [Fact]
    public void The_largest_session_is_stored_whole_and_damage_never_throws()
    {
        ulong[] fellows = [.. Enumerable.Range(1, DataLimits.MaxFellows).Select(i => (ulong)i)];
        ImageSession session = new(new ImageId(1)) { Stamp = 7, IsFlat = true, WithdrawnAt = 9 };
        _ = session.Open(99, 4096, 0, fellows);
        foreach (ulong one in fellows) { session.Record(one + 1, one, 4096, 0, one); }
        byte[] bytes = new byte[ImageSession.MaxStoredBytes];
        Assert.Equal((bytes.Length, bytes.Length), (session.StoredBytes, session.Store(bytes, 1)));
        Assert.True(ImageSession.TryLoad(bytes, out ImageSession loaded) && loaded is { IsFlat: true, Stamp: 7 });
        Assert.Equal(9UL, loaded.WithdrawnAt);
        Assert.Equal([7, 9, 0, 0, 0, 0, 0, 0, 0], [bytes[32], .. bytes[^8..]]);
        Assert.All(fellows, one => Assert.Equal((SessionVerdict.Fresh, SessionVerdict.Duplicate),
            (loaded.Judge(one, one, one), loaded.Judge(one, one + 1, one))));
        for (int at = 0; at < bytes.Length; at++)
        {
            bytes[at] ^= 0xFF;
            Assert.True(!ImageSession.TryLoad(bytes, out loaded) || loaded.StoredBytes == bytes.Length);
            bytes[at] ^= 0xFF;
            Assert.True(at > bytes.Length - 17 || !ImageSession.TryLoad(bytes.AsSpan(0, at), out _));
        }
    }
}
