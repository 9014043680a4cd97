using System;
using System.Globalization;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Roles.Setup.Local;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.E2e.Setup;

/// <summary>Goal: a host's worker and its key come and go together. Method: one host without systemd.</summary>
[Collection(E2eCollection.Name)]
public sealed class HostWorkerTests
{
    [Needs("ip", "nft", "nsenter")]
    public void Init_starts_a_worker_that_only_an_administrator_can_enable_again()
    {
        using TempDirectory folder = new();
        using NetLab net = NetLab.Create(["h1"]); // ends the servers, too
        LabHost host = new(net, folder.File(""), "h1");
        bool Init() => host.Do(["init", "--json", .. host.Wishes]).Json().GetProperty("worker").GetBoolean();
        Assert.True(Init());
        Assert.Equal(HostLayout.ForOwner, File.GetUnixFileMode(host.Files.WorkerKey));
        Shell.Until("its report", () => host.Cli("versions").Output.Contains("\nworker.h1 ", StringComparison.Ordinal));
        Assert.Matches("h1 +up .*, worker\n", host.Cli("host", "ls").Ok().Output);
        ProcessId first = WorkerOf(host);
        string[] stat = File.ReadAllText($"/proc/{first.Pid}/stat").Split(' ');
        Assert.InRange(int.Parse(stat[18], CultureInfo.InvariantCulture), 10, 19); // the nice value
        Assert.Equal("3", stat[40]); // SCHED_BATCH
        string group = $"/proc/{first.Pid}/autogroup";
        if (File.Exists(group)) { Assert.EndsWith("nice 10\n", File.ReadAllText(group), StringComparison.Ordinal); }

        _ = host.Do("worker", "disable").Ok();
        Assert.False(ChildProcess.IsAlive(first));
        Assert.False(Init());
        Assert.DoesNotMatch("worker", host.Cli("auth", "ls").Ok().Output);

        string admin = folder.File("admin.key");
        File.Move(host.Files.AdminKey, admin);
        host.Do("worker", "enable").Refused(8, "auth add worker.h1 --may work");
        _ = host.Do("worker", "enable", "--key", admin).Ok();
        ProcessId second = WorkerOf(host);
        _ = host.Do("worker", "enable").Ok();
        Assert.True(ChildProcess.IsAlive(second));
        _ = host.Do("leave", "--force", "--yes").Ok();
        Assert.False(ChildProcess.IsAlive(second));
        Assert.Empty(Directory.GetFiles(host.Files.Etc));
    }

    private static ProcessId WorkerOf(LabHost host)
    {
        Assert.True(ProcessId.TryParse(File.ReadAllText(host.Files.PidOf(Server.Worker)), out ProcessId id));
        return id;
    }
}
