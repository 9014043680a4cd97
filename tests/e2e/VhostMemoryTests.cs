using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Memory;
using Fastblock.Roles.Vhost.Session;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration.Vhost;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: no guest's monitor can end the disks of others by cutting off memory that it shares, and its own disk
/// gets no zeros from that. Method: two guests of our own under I/O on one `fastblock vhost`; one cuts at its sealed
/// memory meanwhile, and a third one shrinks its file. Only the executable shows that its handler of SIGBUS
/// works.</summary>
[Collection(E2eCollection.Name)]
public sealed class VhostMemoryTests
{
    private const int ImageBytes = 1 << 20;

    private static readonly (UserRequest Request, byte[] Payload, int Descriptors)[] MustBeSealed =
    [
        (UserRequest.SetLogBase, GuestSession.Words(4096, 0), 1),
        (UserRequest.SetInflightFd, [.. GuestSession.Words(GuestRig.Bytes, 0), 1, 0, 64, 0], 1),
    ];

    [Fact]
    public void Memory_that_is_cut_off_during_IO_ends_nobody()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        using VhostProcess vhost = new(cluster);
        foreach (string disk in (string[])["cuts", "works", "loose"])
        {
            cluster.Cli("image", "create", "vol/" + disk, "--size", "1M").Ok();
            vhost.Disk("create", disk, "vol/" + disk).Ok();
        }
        using GuestRig cutRig = new(), otherRig = new();
        SplitDriver cutDriver = new(cutRig, 64, hasEventIndex: true),
            otherDriver = new(otherRig, 64, hasEventIndex: true);
        using GuestSession cuts = new(vhost.SocketOf("cuts"), cutRig, cutDriver, cutDriver.FirstBase),
            works = new(vhost.SocketOf("works"), otherRig, otherDriver, otherDriver.FirstBase);
        GuestLoad cutLoad = new(cutRig, cutDriver, ImageBytes, seed: 81, serial: "cuts"),
            otherLoad = new(otherRig, otherDriver, ImageBytes, seed: 82, serial: "works");

        void Use(int rounds, Action meanwhile)
        {
            for (int i = 0; i < rounds; i++)
            {
                for (int j = 0; j < 8; j++) { _ = cutLoad.TrySubmit() | otherLoad.TrySubmit(); }
                cuts.KickIfNeeded();
                works.KickIfNeeded();
                meanwhile();
                cutLoad.Drain(cuts);
                otherLoad.Drain(works);
            }
        }

        // sealed
        Use(rounds: 50,
            () => Assert.Equal((-1, Errno.NotPermitted), (Libc.ftruncate(cutRig.Fd, 4096), Libc.LastErrno)));

        foreach ((UserRequest request, byte[] payload, int descriptors) in MustBeSealed)
        {
            using FrontEnd front = new(vhost.SocketOf("loose"));
            front.Send((uint)UserRequest.SetProtocolFeatures, GuestSession.Words((ulong)UserFeatures.All));
            int fd = Libc.memfd_create("loose", Libc.MFD_CLOEXEC | Libc.MFD_ALLOW_SEALING);
            Assert.Equal(0, Libc.ftruncate(fd, GuestRig.Bytes));
            Assert.Equal(1ul, front.Ask(request, payload, [.. Enumerable.Repeat(fd, descriptors)]));
            Assert.Matches($"disk 'loose': refused to the front end: {request}: .*is not a sealed memfd", vhost.Log);
            Use(rounds: 5, () => Assert.Equal(0, Libc.ftruncate(fd, 0)));
            _ = Libc.close(fd);
            front.Dispose();
            UntilFree();
        }

        // The data of a write is gone, in whole or in part; then the ring itself.
        const int DataEnd = DoomedGuest.DataAt + DoomedGuest.DataBytes;
        foreach (int fileBytes in (int[])[DoomedGuest.DataAt, DataEnd - 4096, DataEnd - 100, 0])
        {
            using (DoomedGuest doomed = new(vhost.SocketOf("loose")))
            {
                doomed.Submit(BlkType.Write, sector: 8);
                doomed.WaitForAnswer();
                doomed.Shrink(fileBytes);
                if (fileBytes > 0) { doomed.Submit(BlkType.Write, sector: 8); } else { doomed.Session.Kick(); }
                doomed.Session.FrontEnd.UntilClosed();
            }
            Use(rounds: 5, () => { });
            UntilFree();
            using (DoomedGuest next = new(vhost.SocketOf("loose")))
            {
                next.Rig.Span(DoomedGuest.DataAt, DoomedGuest.DataBytes).Clear();
                next.Submit(BlkType.Read, sector: 8);
                next.WaitForAnswer();
                Assert.Equal(-1,
                    next.Rig.Span(DoomedGuest.DataAt, DoomedGuest.DataBytes).IndexOfAnyExcept(DoomedGuest.Fill));
            }
            UntilFree();
        }
        Assert.Contains(MemoryLoss.Text, vhost.Log, StringComparison.Ordinal);

        void UntilFree() => Shell.Until("the front end to be gone",
            () => !vhost.Disk("ls", "--json").Json()[1].GetProperty("connected").GetBoolean());
    }
}
