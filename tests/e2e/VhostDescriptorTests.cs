using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using Fastblock.Native.Linux;
using Fastblock.Roles.Vhost.Session;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration.Vhost;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: descriptors that cannot be closed hold up only the disk whose front end sent them. Method: sockets
/// that linger, then a flood of descriptors and connections, beside a disk on the same core.</summary>
[Collection(E2eCollection.Name)]
public sealed class VhostDescriptorTests : IDisposable
{
    private static readonly byte[] Ignored = FrontEnd.Message((uint)UserRequest.SetLogFd, UserMessage.Version, 0, []);

    private readonly VstartCluster _cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
    private readonly GuestRig _rig = new();
    private readonly List<Socket> _deafPeers = [];

    public void Dispose()
    {
        _deafPeers.ForEach(peer => peer.Dispose());
        _rig.Dispose();
        _cluster.Dispose();
    }

    [Fact]
    public void A_flood_behind_hanging_closes_is_bounded_and_the_disk_recovers()
    {
        using VhostProcess vhost = StartWithTwoDisks();
        string bad = vhost.SocketOf("bad");
        int before = CountFiles();
        using FrontEnd front = SendLingering(vhost, messages: 32); // more than a thread pool has threads
        Flood(front);
        for (int i = 0; i < 400; i++) { new FrontEnd(bad).Dispose(); }
        StartGuest(vhost.SocketOf("good"));
        Assert.InRange(CountFiles() - before, int.MinValue, DescriptorCloser.ConnectionLimit + 32);
        UntilStuck(vhost);
        front.UntilClosed();

        _deafPeers.ForEach(peer => peer.Dispose());
        Shell.Until("the disk to take front ends again", () => IsAnswered(bad));
        Shell.Until("the descriptors to be closed", () => CountFiles() - before < 32);

        int CountFiles() => Directory.GetFileSystemEntries($"/proc/{vhost.Pid}/fd").Length;
    }

    [Fact]
    public void A_descriptor_too_many_hangs_the_disk_and_not_the_core_until_the_disk_is_made_again()
    {
        using VhostProcess vhost = StartWithTwoDisks();
        using FrontEnd tooMany = SendLingering(vhost, behind: 252);
        tooMany.UntilClosed();
        StartGuest(vhost.SocketOf("good"));
        using FrontEnd next = new(vhost.SocketOf("bad"));
        Flood(next);
        UntilStuck(vhost);

        _ = vhost.Disk("rm", "bad", "--force").Ok();
        _ = vhost.Disk("create", "bad", "vol/bad").Ok();
        StartGuest(vhost.SocketOf("bad"));
    }

    [Fact]
    public void A_refused_connection_hangs_the_disk_and_not_the_core()
    {
        using VhostProcess vhost = StartWithTwoDisks();
        using FrontEnd served = new(vhost.SocketOf("bad")), waiting = new(vhost.SocketOf("bad"));
        using FrontEnd refused = SendLingering(vhost);
        refused.UntilClosed();
        StartGuest(vhost.SocketOf("good"));
        Flood(served);
        UntilStuck(vhost);
    }

    /// <summary>After a flood, this shows that the disk's own thread has got the lingering socket.</summary>
    private static void UntilStuck(VhostProcess vhost) => Shell.Until("the flood to end its session",
        () => vhost.Log.Contains("cannot be closed", StringComparison.Ordinal), () => vhost.Log);

    /// <summary>Sends 400 descriptors. The messages fit into the socket even if nobody reads.</summary>
    private void Flood(FrontEnd front)
    {
        for (int i = 0; i < 50; i++) { front.SendRaw(Ignored, [.. Enumerable.Repeat(_rig.Fd, 8)]); }
    }

    private void StartGuest(string path)
    {
        SplitDriver driver = new(_rig, 64, hasEventIndex: true);
        using GuestSession guest = new(path, _rig, driver, driver.FirstBase);
        _ = guest.StopRing();
    }

    private static bool IsAnswered(string path)
    {
        using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.ReceiveTimeout = 120_000;
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(path));
            _ = socket.Send(FrontEnd.Message((uint)UserRequest.GetFeatures, UserMessage.Version, 0, []));
            return socket.Receive(new byte[1]) == 1;
        }
        catch (SocketException) { return false; }
    }

    private VhostProcess StartWithTwoDisks()
    {
        VhostProcess vhost = new(_cluster, "--core-mask", "0x1");
        foreach (string disk in (string[])["good", "bad"])
        {
            _ = _cluster.Cli("image", "create", $"vol/{disk}", "--size", "1M").Ok();
            _ = vhost.Disk("create", disk, $"vol/{disk}").Ok();
        }
        return vhost;
    }

    /// <summary>Connects to the bad disk, and sends a lingering socket in each message. The server stands still until
    /// it alone can close them.</summary>
    /// <param name="behind">Harmless descriptors that come first in a message.</param>
    private FrontEnd SendLingering(VhostProcess vhost, int messages = 1, int behind = 0)
    {
        _ = Libc.kill(vhost.Pid, Faults.SIGSTOP);
        try
        {
            Shell.Until("the server to stand still", () => Faults.IsStopped(vhost.Pid));
            FrontEnd front = new(vhost.SocketOf("bad"));
            List<string> names = [];
            for (int i = 0; i < messages; i++)
            {
                using Socket socket = ConnectToDeafPeer();
                names.Add(new FileInfo($"/proc/self/fd/{socket.Handle}").LinkTarget!);
                front.SendRaw(Ignored, [.. Enumerable.Repeat(_rig.Fd, behind), (int)socket.Handle]);
            }
            Shell.Until("the children of other tests to let go of the sockets",
                () => !names.Exists(Shell.Run("sh", "-c", "ls -l /proc/[0-9]*/fd").Output.Contains));
            return front;
        }
        finally { _ = Libc.kill(vhost.Pid, Faults.SIGCONT); }
    }

    /// <summary>Returns a socket whose last close waits for a peer that reads nothing.</summary>
    private Socket ConnectToDeafPeer()
    {
        using Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.ReceiveBufferSize = 4096;
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(listener.LocalEndPoint!);
        _deafPeers.Add(listener.Accept());
        (socket.Blocking, socket.LingerState) = (false, new LingerOption(enable: true, seconds: 600));
        byte[] filler = new byte[1 << 16];
        while (socket.Send(filler, SocketFlags.None, out _) > 0) { }
        return socket;
    }
}
