using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Pg;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>Goal: stamps lie where the manual says, and formats without one keep their length.</summary>
public sealed class StampFormatTests
{
    private const ulong Id = 0x0807060504030201;
    private const string Hex = "0102030405060708";

    [Fact]
    public void An_entry_grows_only_by_a_stamp()
    {
        PgOpHeader header = new() { Kind = PgOpKind.Discard, Blocks = 1 };
        byte[] plain = header.Bytes.ToArray();
        header.Stamp = Id;
        Assert.Equal(64, plain.Length);
        Assert.Equal(Convert.ToHexString(plain) + Hex, Convert.ToHexString(header.Bytes));
        Assert.True(PgOpHeader.TryRead(header.Bytes, 16, out PgOpHeader read) && read.Stamp == Id);
        Assert.False(PgOpHeader.TryRead([.. plain, .. new byte[8]], 16, out _));
        header.Kind = PgOpKind.Stamp;
        Assert.False(PgOpHeader.TryRead(header.Bytes, 16, out _)); // it has a range
    }

    [Theory]
    [InlineData(false, 64)]
    [InlineData(true, 192)]
    public void A_session_keeps_its_stamp(bool isOpen, int length)
    {
        ImageSession session = new(new ImageId(7)) { Stamp = Id };
        _ = session.Open(3, 1 << 20);
        session.Record(4, 2, 0);
        if (!isOpen) { session.Close(3); }
        byte[] bytes = new byte[length];
        Assert.Equal(length, session.Store(bytes, asOf: 9));
        Assert.Equal(Hex, Convert.ToHexString(bytes, 56, 8));
        Assert.True(ImageSession.TryLoad(bytes, out ImageSession read) && read.Stamp == Id);
        Assert.Equal(session.Judge(3, 4, 2), read.Judge(3, 4, 2));
    }

    [Fact]
    public void A_map_names_two_snapshots_in_order()
    {
        DataRequest request = new() { Op = DataOp.BlockMap, LengthBytes = 512, Stamp = Id, Since = 9 };
        byte[] body = new byte[DataRequest.HeaderBytes];
        _ = request.Write(body);
        Assert.Equal((9, Hex), (body[64], Convert.ToHexString(body, 80, 8)));
        Assert.True(DataRequest.TryRead(body, 0, out DataRequest read) && read is { Stamp: Id, Since: 9 });
        _ = (request with { Stamp = 8 }).Write(body);
        Assert.False(DataRequest.TryRead(body, 0, out _));
    }
}
