using System;
using System.IO;
using System.Net;
using System.Text.RegularExpressions;
using Fastblock.Net.Proto;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Platforms.Csi;
using Grpc.Core;
using Xunit;
using Case = Fastblock.Net.Proto.ControlRequest.CommandOneofCase;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Each command keeps its exit code and its words for a monitor that does not know its request.</summary>
[Collection(E2eCollection.Name)]
public sealed class OldMonitorTests
{
    private static readonly Outcome Own = new(2, "this monitor does not know the command");
    private static readonly Outcome Upgrade = new(5, "the leading monitor is too old for this: upgrade the monitors");
    private static readonly Outcome Restart = new(8, "the leading monitor is older than this command (");

    private static readonly string[] Preparation =
    [
        "image create vol/a --size 1M", "snap create vol/a@s", "image clone vol/a@s vol/clone", "subsystem create db",
        "auth optional",
    ];

    private static readonly (string Line, Case Unknown, Outcome Outcome)[] Rows =
    [
        ("image create vol/n --size 1M --encrypt --image-key ROOT/n.key", Case.ImageCreateEncrypted, Own),
        ("image flatten vol/clone", Case.ImageFlatten, Own),
        ("host ls", Case.Versions, Own),
        ("pool set vol --replicas 1", Case.PoolSet, Own),
        ("pool create fast --class nvme", Case.PoolCreateOfClass, Own),
        ("osd move 0 --rack b", Case.OsdMove, Own),
        ("mon backup ROOT/backup", Case.MonBackup, Own),
        ("auth ls", Case.AuthList, Own),
        ("auth status", Case.AuthStatus, Own),
        ("subsystem create other", Case.SubsystemCreate, Own),
        ("subsystem rm db", Case.SubsystemRemove, Own),
        ("token", Case.HostToken, Own),

        ("image create vol/n --size 1M --label a=b", Case.ImageCreateShared, Upgrade),
        ("image clone vol/a@s vol/n", Case.ImageCreateShared, Upgrade),
        ("image cp vol/a@s vol/n --force", Case.ImageCreateUnfinished, Upgrade),
        ("image resize vol/a --size 2M --id 99", Case.ImageResizeById, Upgrade),
        ("image rename vol/a n --id 99", Case.ImageRenameById, Upgrade),
        ("image rm vol/a --id 99", Case.ImageRemoveById, Upgrade),
        ("image set vol/a --writers 2", Case.ImageWriters, Upgrade),
        ("image attach vol/a --host h", Case.ImageAttach, Upgrade),
        ("image detach vol/a --all", Case.ImageDetach, Upgrade),
        ("image label vol/a a=b", Case.LabelChange, Upgrade),
        ("image label vol/a", Case.Find, Upgrade),
        ("image ls --label a=b", Case.LabelGet, Upgrade),
        ("image info vol/a@s", Case.SnapshotList, Upgrade),
        ("image children vol/a@s", Case.SnapshotList, Upgrade),
        ("image export vol/a@s ROOT/a.raw", Case.SnapshotList, Upgrade),
        ("subsystem add db vol/a@s", Case.SnapshotList, Upgrade),
        ("snap ls vol/a", Case.SnapshotList, Upgrade),
        ("snap ls vol", Case.Find, Upgrade),
        ("snap create vol/a@n", Case.SnapshotCreate, Upgrade),
        ("snap rm vol/a@s", Case.SnapshotRemove, Upgrade),
        ("snap purge vol/a", Case.SnapshotRemove, Upgrade),
        ("snap rename vol/a@s n", Case.SnapshotRename, Upgrade),
        ("snap lock vol/a@s --for 1h", Case.SnapshotLock, Upgrade),
        ("snap rollback vol/a@s --force", Case.ImageProgress, Upgrade),
        ("snap schedule add vol --every 1d --keep 1", Case.ScheduleChange, Upgrade),
        ("snap schedule pause vol", Case.SchedulePause, Upgrade),
        ("snap schedule ls", Case.ScheduleList, Upgrade),
        ("group create vol/g", Case.GroupChange, Upgrade),
        ("group ls", Case.GroupList, Upgrade),
        ("group snap create vol/g@n", Case.GroupList, Upgrade),
        ("trash mv vol/a", Case.Trash, Upgrade),
        ("pool set vol --grace 1d", Case.PoolKeep, Upgrade),

        ("versions", Case.Versions, Restart),
        ("ok-to-stop osd.0", Case.OkToStop, Restart),
        ("config set mon out_after_s 1800", Case.ConfigSet, Restart),
        ("config ls", Case.ConfigList, Restart),
        ("config show osd.0", Case.ConfigList, Restart),
        ("osd default-shards 1", Case.DefaultShards, Restart),
        ("image limit vol/a --iops 100", Case.ImageLimit, Restart),
        ("pool limit vol --iops 100", Case.PoolLimit, Restart),
        ("pool set vol --max-used 1G", Case.PoolQuota, Restart),
        ("pool set vol --tenant 2%", Case.PoolTenant, Restart),
        ("pool parts vol", Case.PoolParts, Restart),
        ("pool rm vol --all --yes", Case.PoolEmpty, Restart),
        ("subsystem set db --pool vol", Case.SubsystemSet, Restart),

        ("events", Case.Events, new(5, "too old to keep events", "wrong_state")),
        ("top --once", Case.TopImages, new(5, "which keeps no figures")),
        ("subsystem create other --pool vol", Case.PoolParts, new(8, "would ignore --pool")),
    ];

    [Fact]
    public void Each_command_keeps_its_exit_code()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "1G", "--pgs", "1");
        foreach (string line in Preparation) { cluster.Cli([.. line.Split(' '), "--timeout", "120"]).Ok(); }
        IPEndPoint monitor = IPEndPoint.Parse(
            Regex.Match(File.ReadAllText($"{cluster.Root}/fastblock.toml"), @"mons = \[""(.+?)""").Groups[1].Value);

        Assert.All(Rows, row => row.Outcome.Check(Run(row.Line, request => request.CommandCase == row.Unknown)));
        Upgrade.Check(Run("image flatten vol/clone --force", request => request.ImageFlatten is { CheckOnly: false }));
        Run("image ls", request => request.LabelGet is not null).Ok();
        Run("subsystem rm db", request => request.Withdrawal is not null).Ok();

        using OldMonitorRelay withoutLimits = new(monitor, request => request.ImageLimit is not null);
        using CsiDriver csi = new(cluster, "--controller", "--mon", withoutLimits.Address, "--key", "none");
        csi.Refuses(StatusCode.FailedPrecondition, "CreateVolume",
            Claims.Claim("limited").With("pool", "vol").With("iops", "100"), Upgrade.Words);

        CommandResult Run(string line, Predicate<ControlRequest> isUnknown)
        {
            using OldMonitorRelay relay = new(monitor, isUnknown);
            string[] words = line.Replace("ROOT", cluster.Root, StringComparison.Ordinal).Split(' ');
            CommandResult result =
                cluster.Cli([.. words, "--json", "--mon", relay.Address, "--key", "none", "--timeout", "60"]);
            Assert.True(relay.HasEmptied, $"'{line}' has not sent the request: {result.Error}");
            return result;
        }
    }

    private sealed record Outcome(int Exit, string Words, string Reason = "upgrade_needed")
    {
        public void Check(CommandResult result)
        {
            result.Refused(Exit, Words);
            Assert.Contains($"\"{Reason}\"", result.Output, StringComparison.Ordinal);
        }
    }
}
