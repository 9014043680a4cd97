using System;
using Fastblock.Roles.Osd.Restores;
using Fastblock.Storage.Label;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

public sealed class PositionFrameTests
{
    [Fact]
    public void The_bytes_are_those_of_the_manual_and_others_are_refused()
    {
        PositionFrame frame =
            new(WordVerdict.Passed, new LogPosition(2, 3, 4), new LogPosition(5, 6, 7), IsConfirmed: true);
        byte[] body = new byte[PositionFrame.SizeBytes];
        frame.Write(body);
        Assert.Equal("01010000" + "02000000" + "0300000000000000" + "0400000000000000"
            + "05000000" + "0600000000000000" + "0700000000000000", Convert.ToHexString(body));
        Assert.True(PositionFrame.TryRead([.. body, 9], out PositionFrame read));
        Assert.Equal(frame, read);
        Assert.False(PositionFrame.TryRead(body.AsSpan(..^1), out _));
        body[0] = 4;
        Assert.False(PositionFrame.TryRead(body, out _));
    }
}
