using System;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Cluster;

public sealed class ClientDescriptionTests
{
    [Theory]
    [InlineData("nbd")]
    [InlineData("nvmf")]
    [InlineData("vhost 'vm1'")]
    [InlineData("bench")]
    [InlineData("image fence")]
    public void The_released_forms_are_written_and_read(string program)
    {
        string own = ClientDescription.Of(program);
        Assert.Equal($"{program} on {Environment.MachineName}, pid {Environment.ProcessId}", own);
        Assert.Equal(Environment.ProcessId, ClientDescription.LocalPidIn(own));
        Assert.Equal("node-7.example", ClientDescription.HostIn($"{program} on node-7.example, pid 4711"));
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("nbd on h7", "")]
    [InlineData("nbd on , pid 5", "")]
    [InlineData("nbd, pid 5 on h7", "")]
    [InlineData("vhost 'a on b, pid 1' on h7, pid 5", "h7")]
    public void The_host_is_the_last_one_named_or_empty(string description, string host) =>
        Assert.Equal(host, ClientDescription.HostIn(description));

    [Theory]
    [InlineData("-other, pid 5")]
    [InlineData(", pid ")]
    [InlineData(", pid -5")]
    [InlineData(", pid 5 ")]
    [InlineData(", pid 99999999999")]
    public void Another_host_or_a_malformed_number_gives_no_pid(string rest) =>
        Assert.Null(ClientDescription.LocalPidIn($"nbd on {Environment.MachineName}{rest}"));
}
