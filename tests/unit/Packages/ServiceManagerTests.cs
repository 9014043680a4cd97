using System;
using System.Collections.Generic;
using System.IO;
using System.Net.Sockets;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Packages;

public sealed class ServiceManagerTests
{
    private readonly Reactor[] _reactors = [NewReactor(), NewReactor()];
    private readonly List<string> _sent = [];
    private string _health = "ok";
    private Errno _outcome;

    [Fact]
    public void The_watchdog_is_fed_only_while_every_reactor_turns()
    {
        using ServiceManager manager = Create(hasWatchdog: true);
        Assert.Equal("READY=1\nSTATUS=ok\nWATCHDOG=1\n", Round(manager));
        Assert.Equal("WATCHDOG=1\n", Round(manager, _reactors));
        Assert.Equal("STATUS=reactor 1 does not answer\n", Round(manager, _reactors[0]));
        Assert.Equal("", Round(manager, _reactors[0]));
        Assert.False(_reactors[0].HasWork); // no probes pile up
        Assert.Equal("STATUS=ok\nWATCHDOG=1\n", Round(manager, _reactors));
    }

    [Fact]
    public void Without_a_watchdog_no_reactor_is_woken_and_only_news_are_sent()
    {
        using ServiceManager manager = Create(hasWatchdog: false);
        Assert.Equal("READY=1\nSTATUS=ok\n", Round(manager));
        Assert.Equal("", Round(manager));
        _health = "refused:\nMAINPID=1";
        Assert.Equal("STATUS=refused: MAINPID=1\n", Round(manager));
        Assert.All(_reactors, reactor => Assert.False(reactor.HasWork));
    }

    [Fact]
    public void Readiness_is_repeated_until_it_was_sent()
    {
        using ServiceManager manager = Create(hasWatchdog: false);
        _outcome = Errno.ConnectionRefused;
        _ = Round(manager);
        _outcome = Errno.None;
        Assert.Equal("READY=1\nSTATUS=ok\n", Round(manager));
    }

    [Theory]
    [InlineData("2000000", 500)]
    [InlineData("60000000", 5000)]
    [InlineData("18446744073709551615", 5000)]
    [InlineData("1", 1)]
    [InlineData("0", null)]
    [InlineData("-5", null)]
    [InlineData("soon", null)]
    [InlineData(null, null)]
    public void A_round_is_a_part_of_the_time_of_the_watchdog(string? micros, int? millis)
    {
        Assert.Equal(millis, (int?)ServiceManager.RoundOf(micros, null)?.TotalMilliseconds);
        Assert.Equal(millis, (int?)ServiceManager.RoundOf(micros, $"{Environment.ProcessId}")?.TotalMilliseconds);
        Assert.Null(ServiceManager.RoundOf(micros, $"{Environment.ProcessId + 1}"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_message_reaches_a_socket_by_its_path_or_its_abstract_name(bool isAbstract)
    {
        string path = Path.Combine(Path.GetTempPath(), $"fb{Guid.NewGuid():N}"), name = isAbstract ? $"@{path}" : path;
        Assert.NotEqual(Errno.None, NotifySocket.Send(name, "READY=1"));
        using Socket socket = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(isAbstract ? $"\0{path}" : path));
        Assert.Equal(Errno.None, NotifySocket.Send(name, "READY=1"));
        byte[] bytes = new byte[100];
        Assert.Equal("READY=1", Encoding.UTF8.GetString(bytes, 0, socket.Receive(bytes)));
        Assert.Equal(Errno.Invalid, NotifySocket.Send(name + new string('x', 200), "READY=1"));
    }

    private static Reactor NewReactor() =>
        new(0, new ManualClock(), new Prng(1), new NullEventSource(), new BufferPool([(4096, 1)]));

    private ServiceManager Create(bool hasWatchdog) => new(message =>
    {
        _sent.Add(message);
        return _outcome;
    }, _reactors, () => (true, _health), hasWatchdog);

    /// <summary>Lets these reactors turn once, and returns what the next round sends.</summary>
    private string Round(ServiceManager manager, params Reactor[] turning)
    {
        foreach (Reactor reactor in turning) { _ = reactor.RunOnce(); }
        _sent.Clear();
        manager.Round();
        return string.Concat(_sent);
    }
}
