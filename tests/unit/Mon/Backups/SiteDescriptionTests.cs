using System.Linq;
using System.Text;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.HostKeys;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Backups;

/// <summary>The description that workers get, and their reports about it.</summary>
public sealed class SiteDescriptionTests : SeriesFixture
{
    [Fact]
    public void It_has_no_secret_and_changes_only_with_the_setup()
    {
        string secret = ChapSecret.Generate();
        HostSecretRecord host = new() { Host = "nqn.2014-08.com.example:b", Secret = secret };
        Ok(Mon.Do(new() { SubsystemCreate = new() { Subsystem = "db" } }));
        Ok(Mon.Do(new() { HostSecret = new() { Subsystem = "db", Host = host } }));
        SiteResult first = Read(ByteString.Empty);
        Assert.Equal(host.Host, SiteDescription.Parser.ParseFrom(first.Part).Subsystems.Single().Secured.Single().Host);
        string text = Encoding.Latin1.GetString(first.Part.Span);
        Assert.DoesNotContain(secret, text);
        Assert.DoesNotContain(Secret, text);

        Ok(Mon.Acquire(A, Mon.Client));
        Assert.Empty(Read(first.Sha256).Part);
        Ok(Mon.CreateImage("new"));
        Assert.Contains(SiteDescription.Parser.ParseFrom(Read(first.Sha256).Part).Images, image => image.Name == "new");
        ControlReply rest = Mon.Do(new() { Site = new() { Sha256 = first.Sha256, Offset = 1 } });
        Assert.Equal(ControlStatus.StatusWrongState, rest.Status);
    }

    [Fact]
    public void All_workers_try_until_one_succeeds_and_health_tells_meanwhile()
    {
        Assert.True(Describes("a", "no mount"));
        Assert.True(Mon.HasHealth("REPO_FAILING"));
        Assert.True(Describes("b", trouble: null));
        Assert.True(Describes("b", trouble: ""));
        Assert.False(Describes("a", "no mount"));
        Assert.False(Mon.HasHealth("REPO_FAILING"));
    }

    private SiteResult Read(ByteString known) => Ok(Mon.Do(new() { Site = new() { Sha256 = known } })).SiteResult;

    /// <param name="trouble">Null = the worker has not tried yet.</param>
    private bool Describes(string host, string? trouble)
    {
        WorkPollRequest poll = new() { Worker = ByteString.CopyFromUtf8(host.PadRight(16)), Host = host, MaxJobs = 1 };
        ulong repo = Table.Repos.Keys.Single();
        if (trouble is not null) { poll.Described.Add(new SiteStatus { Repo = repo, Trouble = trouble }); }
        return Ok(Mon.Do(new() { WorkPoll = poll })).WorkPollResult.Describe.Count == 1;
    }
}
