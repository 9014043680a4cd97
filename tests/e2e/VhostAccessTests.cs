using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: the socket of a disk is open to no group but the one that the operator names.</summary>
[Collection(E2eCollection.Name)]
public sealed class VhostAccessTests
{
    [Fact]
    public void The_umask_opens_no_socket_and_closes_none()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--pgs", "1");
        string group = Shell.Run("id", "--group").Ok().Output.Trim();
        Assert.Equal($"600 {group}", AccessUnder("000"));
        Assert.Equal($"660 {group}", AccessUnder("077", "--socket-group", group));
        Assert.Equal($"660 {group}", AccessUnder("077", "--socket-group", "."));
        Shell.Fastblock("vhost", "--socket-group", "no-such-group").Refused(2, "has no group");

        string AccessUnder(string umask, params string[] options)
        {
            using VhostProcess vhost = VhostProcess.By($"sh -c 'umask {umask} && exec \"$@\"' sh", cluster, options);
            _ = vhost.Disk("create", "one", "vol/demo", "--read-only").Ok();
            return Shell.Run("stat", "--format=%a %g", vhost.SocketOf("one")).Ok().Output.Trim();
        }
    }
}
