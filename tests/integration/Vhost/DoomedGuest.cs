using System;
using System.Buffers.Binary;
using Fastblock.Native.Linux;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.Integration.Vhost;

/// <summary>A guest whose memory file is about to shrink. Its ring and the header of its request lie in the first
/// region, its data in the second.</summary>
internal sealed class DoomedGuest : IDisposable
{
    public const int DataAt = GuestRig.RegionBytes + (1 << 20), DataBytes = 8192;
    public const byte Fill = 0xAB;

    private const int HeaderAt = 1 << 20;

    public DoomedGuest(string socketPath, bool isPacked = false, int queue = 0)
    {
        RingDriver driver = isPacked ? new PackedDriver(Rig, 64, hasEventIndex: true)
            : new SplitDriver(Rig, 64, hasEventIndex: true);
        Session = new GuestSession(socketPath, Rig, driver, driver.FirstBase, queue: queue);
        Rig.Span(DataAt, DataBytes).Fill(Fill);
    }

    public GuestRig Rig { get; } = GuestRig.InFile();
    public GuestSession Session { get; }

    /// <summary>Makes a request for a sector, with data from <see cref="DataAt"/> on.</summary>
    public void Submit(BlkType type, long sector, int at = DataAt, int bytes = DataBytes)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(Rig.Span(HeaderAt, 4), (uint)type);
        BinaryPrimitives.WriteInt64LittleEndian(Rig.Span(HeaderAt + 8, 8), sector);
        Assert.True(Session.Driver.TryAdd(1,
            [(HeaderAt, 16, false), (at, bytes, type == BlkType.Read), (HeaderAt + 32, 1, true)]));
        Session.Kick();
    }

    public void WaitForAnswer()
    {
        while (!Session.Driver.TryTake(out _, out _))
        {
            if (Session.Driver.TrySleep()) { Session.WaitForCall(); }
        }
        Assert.Equal((byte)BlkStatus.Ok, Rig.Span(HeaderAt + 32, 1)[0]);
    }

    /// <summary>Shrinks the file. The test must not touch what is gone: its own mapping has no trap.</summary>
    public void Shrink(int bytes) => Assert.Equal(0, Libc.ftruncate(Rig.Fd, bytes));

    public void Dispose()
    {
        Session.Dispose();
        _ = Libc.close(Session.Inflight);
        Rig.Dispose();
    }
}
