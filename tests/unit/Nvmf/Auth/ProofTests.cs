using System;
using System.Collections.Generic;
using System.Net;
using Fastblock.Net.Transport;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.HostKeys;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf.Auth;

/// <summary>Goal: a host with a secret gets nothing without it, on any of its connections, and cannot be disturbed by
/// those that only know its name.</summary>
public sealed class ProofTests
{
    private const string Secret = "DHHC-1:01:AQgPFh0kKzI5QEdOVVxjanF4f4aNlJuiqbC3vsXM09pl1OOC:";
    private const string Own = "DHHC-1:00:AAcOFRwjKjE4P0ZNVFtiaXB3foWMk5qhqK+2vcTL0tk/PUPo:";
    private const int WrongSecret = 1, WrongPayload = 6, WrongMessage = 7, ProofRequired = 0x191, Busy = 0x181;

    private static readonly HostName Host = HostName.Number(1);
    private static readonly byte[] Sector = new byte[512];

    private readonly TargetBench _bench = new();

    public ProofTests() => Require(Secret, Own);

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 2)]
    [InlineData(2, 3)]
    [InlineData(3, 1)]
    [InlineData(4, 2)]
    [InlineData(5, 3)]
    public void Host_and_subsystem_prove_who_they_are(byte group, byte digest)
    {
        HostController host = Connect(new ProvingHost(Host.Nqn, TargetBench.Nqn, Secret, Own)
        {
            Groups = [group],
            Digests = [digest],
        });
        _ = host.Queues[0].Run(NvmeCommand.Write(1, 0, 1), Sector).Ok();
        _bench.AssertAtRest();
    }

    /// <summary>A small group that is strong enough goes before larger ones, and the weakest come last.</summary>
    [Fact]
    public void The_subsystem_chooses_digest_and_group()
    {
        ProvingHost proof = new(Host.Nqn, TargetBench.Nqn, Secret) { Groups = [0, 1, 2, 3, 4, 5] };
        Assert.Equal(0, proof.Prove(ConnectAdmin()));
        Assert.Equal((3, 2), (proof.Challenge[8], proof.Challenge[9]));
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_wrong_secret_is_refused_and_ends_the_connection()
    {
        HostQueue queue = ConnectAdmin();
        Assert.Equal(WrongSecret, new ProvingHost(Host.Nqn, TargetBench.Nqn, Own).Prove(queue));
        Assert.Null(queue.Ending());
        Assert.Contains(_bench.Lines, line => line.Contains("another secret", StringComparison.Ordinal));
        Assert.DoesNotContain(_bench.Lines, line => line.Contains("DHHC", StringComparison.Ordinal));
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_host_is_told_if_the_subsystem_has_no_secret()
    {
        Require(Secret, own: null);
        Assert.Equal(WrongSecret, new ProvingHost(Host.Nqn, TargetBench.Nqn, Secret, Own).Prove(ConnectAdmin()));
        _bench.AssertAtRest();
    }

    [Fact]
    public void No_other_command_is_executed_before_the_proof()
    {
        HostQueue admin = ConnectAdmin();
        Assert.Equal(ProofRequired, admin.Run(NvmeCommand.SetProperty(0x14, 1)).Status);
        Assert.Equal(ProofRequired, admin.Run(NvmeCommand.Identify(1)).Status);
        HostController host = Connect(new ProvingHost(Host.Nqn, TargetBench.Nqn, Secret), queues: 0);
        HostQueue queue = ConnectQueue(host, 1);
        Assert.Equal(ProofRequired, queue.Run(NvmeCommand.Read(1, 0, 1)).Status);
        Assert.Equal(ProofRequired, queue.Run(NvmeCommand.Write(1, 0, 1), Sector).Status);
        _bench.AssertAtRest();
    }

    /// <summary>The answer belongs to one challenge, so a copy from the wire is of no use.</summary>
    [Fact]
    public void A_recorded_answer_is_refused()
    {
        ProvingHost proof = new(Host.Nqn, TargetBench.Nqn, Secret);
        HostQueue first = ConnectAdmin(), second = ConnectAdmin();
        Assert.Equal(0, proof.Prove(first));
        byte[] recorded = proof.Reply(out _);
        _ = ProvingHost.Send(second, proof.Negotiate()).Ok();
        _ = ProvingHost.Receive(second);
        _ = ProvingHost.Send(second, recorded).Ok();
        Assert.Equal((0xF1, WrongSecret), Failure(second));
        _bench.AssertAtRest();
    }

    [Fact]
    public void Each_message_may_be_cut_short()
    {
        ProvingHost proof = new(Host.Nqn, TargetBench.Nqn, Secret, Own);
        Assert.Equal(0, proof.Prove(ConnectAdmin()));
        byte[] first = proof.Negotiate(), reply = proof.Reply(out _);
        for (int length = 1; length < first.Length; length++)
        {
            HostQueue queue = ConnectAdmin();
            _ = ProvingHost.Send(queue, first[..length]).Ok();
            Assert.Equal((0xF1, WrongPayload), Failure(queue));
        }
        for (int length = 1; length < reply.Length; length += 5)
        {
            HostQueue queue = ConnectAdmin();
            _ = ProvingHost.Send(queue, first).Ok();
            _ = ProvingHost.Receive(queue);
            _ = ProvingHost.Send(queue, reply[..length]).Ok();
            Assert.Equal((0xF1, WrongPayload), Failure(queue));
        }
        _bench.AssertAtRest();
    }

    [Fact]
    public void Messages_out_of_turn_are_refused()
    {
        ProvingHost proof = new(Host.Nqn, TargetBench.Nqn, Secret);
        Assert.Equal(0, proof.Prove(ConnectAdmin()));
        byte[] first = proof.Negotiate(), reply = proof.Reply(out _);
        byte[] thanks = [1, 4, 0, 0, 0x34, 0x12, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
        foreach (byte[][] messages in (byte[][][])[[reply], [thanks], [first, first], [first, thanks], [first, reply]])
        {
            HostQueue queue = ConnectAdmin();
            foreach (byte[] message in messages) { _ = ProvingHost.Send(queue, message).Ok(); }
            Assert.Equal((0xF1, WrongMessage), Failure(queue));
        }
        Assert.Equal((0xF1, WrongMessage), Failure(ConnectAdmin())); // asks before it has said anything
        _bench.AssertAtRest();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_host_that_never_ends_its_proof_is_disconnected(bool hasBegun)
    {
        HostQueue queue = ConnectAdmin();
        if (hasBegun) { _ = ProvingHost.Send(queue, new ProvingHost(Host.Nqn, TargetBench.Nqn, Secret).Negotiate()); }
        for (int i = 0; i < 31 && _bench.Core.QueueCount > 0; i++)
        {
            _bench.Clock.NowNanos += 1_000_000_000;
            _bench.Pump(2);
        }
        Assert.Equal(0, _bench.Core.QueueCount);
        _bench.AssertAtRest();
    }

    /// <summary>Names of hosts and numbers of controllers are no secrets.</summary>
    [Fact]
    public void A_stranger_cannot_disturb_the_host_whose_name_it_uses()
    {
        HostController host = Connect(new ProvingHost(Host.Nqn, TargetBench.Nqn, Secret), queues: 3);
        _ = host.Queues[0].Run(NvmeCommand.Write(1, 0, 1), Sector).Ok();
        ((MemoryWire)host.Queues[1].Wire).Stream.HangUp();
        ((MemoryWire)host.Queues[2].Wire).Stream.HangUp();
        _bench.Pump(10);
        HostQueue taken = ConnectQueue(host, 2), broken = ConnectQueue(host, 3);
        broken.Wire.Send(Bytes.Random(1, 100));
        _ = broken.Ending();
        _ = ConnectAdmin().Run(NvmeCommand.Identify(1));
        HostQueue second = ConnectQueue(host, 2);
        Assert.Equal(0, new ProvingHost(Host.Nqn, TargetBench.Nqn, Secret).Prove(second));
        _ = second.Run(NvmeCommand.Write(1, 0, 1), Sector).Ok();
        _ = host.Queues[0].Run(NvmeCommand.Write(1, 0, 1), Sector).Ok();
        Assert.Equal(0, new ProvingHost(Host.Nqn, TargetBench.Nqn, Secret).Prove(taken)); // the host has that queue
        Assert.Null(taken.Ending());
        _ = second.Run(NvmeCommand.Write(1, 0, 1), Sector).Ok();
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_host_may_prove_itself_again()
    {
        ProvingHost proof = new(Host.Nqn, TargetBench.Nqn, Secret, Own) { Groups = [1] };
        HostController host = Connect(proof);
        Assert.Equal((0, 0), (proof.Prove(host.Admin), proof.Prove(host.Queues[0])));
        _ = host.Queues[0].Run(NvmeCommand.Write(1, 0, 1), Sector).Ok();
        Assert.Equal(WrongSecret, new ProvingHost(Host.Nqn, TargetBench.Nqn, Own).Prove(host.Queues[0]));
        Assert.Null(host.Queues[0].Ending());
        _bench.AssertAtRest();
    }

    /// <summary>Linux proves itself again on all its connections when it is given a new secret.</summary>
    [Fact]
    public void A_repeated_proof_needs_the_present_secret()
    {
        HostController host = Connect(new ProvingHost(Host.Nqn, TargetBench.Nqn, Secret, Own));
        Require(Own, own: Secret);
        ProvingHost changed = new(Host.Nqn, TargetBench.Nqn, Own, Secret);
        Assert.Equal((0, 0), (changed.Prove(host.Admin), changed.Prove(host.Queues[0])));
        _ = host.Queues[0].Run(NvmeCommand.Write(1, 0, 1), Sector).Ok();
        Assert.Equal(WrongSecret, new ProvingHost(Host.Nqn, TargetBench.Nqn, Secret).Prove(host.Queues[0]));
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_gateway_that_lacks_the_secret_lets_nobody_in()
    {
        Serve(version: 2); // changed, but not fetched yet
        HostIo io = HostQueue.Over(_bench.Connect()).Connect(Host, TargetBench.Nqn);
        Assert.Equal((Busy, false), (io.Status, io.DoNotRetry));
        _bench.AssertAtRest();
    }

    private static (int, int) Failure(HostQueue queue)
    {
        byte[] message = ProvingHost.Receive(queue);
        return (message[1], message[7]);
    }

    private HostController Connect(ProvingHost proof, int queues = 1) =>
        HostController.Connect(_bench.Connect, Host, TargetBench.Nqn, queues, keepAliveMillis: 0, proof: proof);

    private HostQueue ConnectAdmin()
    {
        HostQueue queue = HostQueue.Over(_bench.Connect());
        Assert.NotEqual(0ul, queue.Connect(Host, TargetBench.Nqn).Ok().Result & ProvingHost.IsWanted);
        return queue;
    }

    private HostQueue ConnectQueue(HostController host, ushort number)
    {
        HostQueue queue = HostQueue.Over(_bench.Connect());
        _ = queue.Connect(Host, TargetBench.Nqn, number, host.Id).Ok();
        return queue;
    }

    private void Require(string secret, string? own)
    {
        Serve(version: 1);
        Assert.Null(ChapSecret.Read(secret, out ChapSecret? host));
        ChapSecret? controller = null;
        if (own is not null) { Assert.Null(ChapSecret.Read(own, out controller)); }
        _bench.Gateway.SetSecrets(TargetBench.Nqn, new SubsystemSecrets(1,
            new Dictionary<string, HostSecrets> { [Host.Nqn] = new(host, controller, null) }));
    }

    private void Serve(ulong version) => _bench.Gateway.Serve([TargetBench.Subsystem with
    {
        AnyHost = false,
        Hosts = [Host.Nqn],
        Secured = [new SecuredHost(Host.Nqn, HasSecret: true, HasControllerSecret: true, HasTls: false)],
        SecretsVersion = version,
    }], [new PortRecord(1, new NetAddress(IPAddress.Loopback, 4420))]);
}
