using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon.Backups;
using Google.Protobuf;

namespace Fastblock.Tests.Unit.Mon.Mirrors;

/// <summary>A monitor's decisions about one mirror. Tests play its worker, and the commands.</summary>
public abstract class MirrorFixture : SeriesFixture
{
    private protected static ByteString Here => UuidBytes.ToBytes(MonFixture.Cluster);

    private protected static ByteString There => OwnerOf(77);

    private protected static ByteString Worker => OwnerOf(A);

    private protected ByteString Command => UuidBytes.ToBytes(Mon.Client);

    private protected ulong Member(ulong member) => Series.Members.Single(one => one.Member == member).Image;

    /// <summary>Sends a request that has the fields of every change.</summary>
    private protected ControlReply Mirror(MirrorChange change, bool force = false,
        Action<MirrorChangeRequest>? edit = null)
    {
        SeriesRecord series = Table.Series.Values.FirstOrDefault() ?? new();
        MirrorChangeRequest request = new()
        {
            Change = change,
            Series = series.Id,
            Turn = series.Turn,
            Repo = Table.FindRepo("vault")!.Id,
            Follow = new() { Folder = "theirs", Lineage = 7, Era = 3 },
            Mirror = new() { Site = "lyon", Name = "vol/db", Heir = There },
            Members = { new MirrorMember { Member = 1, Image = A } },
            Force = force,
        };
        edit?.Invoke(request);
        ControlReply reply = Mon.Do(new() { MirrorChange = request });
        Tend();
        return reply;
    }

    private protected ControlReply Seize(ulong image, ByteString instance, ulong turn) => Mon.Do(new()
    {
        ImageAcquire = new()
        {
            Image = image,
            Instance = instance,
            TakeOver = true,
            Finishes = true,
            StandbyTurn = turn,
        },
    });

    private protected ControlReply Standby(JobOrder job, ulong member, Action<JobStandby>? edit = null)
    {
        JobStandby step = new() { Member = member, Pool = "vol", Name = $"m{member}", SizeBytes = Units.GiB };
        edit?.Invoke(step);
        return Step(job, new() { Standby = step });
    }

    /// <summary>Begins a cycle, in which the worker owns these members. The first one adds the mirror.</summary>
    private protected JobOrder BeginCycle(params ulong[] members)
    {
        Ok(Mirror(Table.Series.Count == 0 ? MirrorChange.Add : MirrorChange.Hurry));
        JobOrder job = Next(JobKind.Mirror);
        foreach (ulong member in members)
        {
            Ok(Standby(job, member));
            Ok(Seize(Member(member), Worker, job.Series.Turn));
        }
        return job;
    }

    /// <summary>Applies a backup of the group vol/db.</summary>
    private protected void Cycle(ulong[] members, Action<SeriesState>? edit = null)
    {
        JobOrder job = BeginCycle(members);
        SeriesState state = new() { Manifest = "theirs/one", ProtectedMs = Mon.WallMillis, Rules = Rules() };
        edit?.Invoke(state);
        ulong snapshot = TakeOwned(job, Array.ConvertAll(members, Member));
        Ok(Step(job, new() { Done = new() { State = state, Snapshot = snapshot, Group = "vol/db" } }));
    }

    private protected ulong TakeOwned(JobOrder job, params ulong[] images)
    {
        ControlRequest request = SnapshotOf(job);
        request.SeriesSnapshot.Snapshots.Add(images.Select(id => new SnapshotName { Image = id }));
        _ = Begin(request);
        foreach (GateStep step in (GateStep[])[GateStep.Held, GateStep.Raised])
        {
            ByteString owner = UuidBytes.ToBytes(Image(images[0]).OwnerInstance);
            Ok(Mon.Do(
                new() { Gates = new() { Instance = owner, Reports = { images.Select(id => ReportOf(id, step)) } } }));
            Advance();
        }
        return Ok(Mon.Repeat(request)).SnapshotListResult.Id;
    }

    /// <summary>Stops the mirror, takes its standbys, and promotes or removes it.</summary>
    private protected void End(MirrorChange change, bool force)
    {
        Ok(Mirror(MirrorChange.Stop, force));
        foreach (MirrorMember member in Series.Members) { Ok(Seize(member.Image, Command, Series.Turn)); }
        Ok(Mirror(change));
    }

    private protected string Details(string code) =>
        string.Join('\n', Mon.Health().Items.Where(item => item.Code == code).SelectMany(item => item.Details));
}
