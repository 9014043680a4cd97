using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Snapshots;

/// <summary>The gates of one image in one round, and their answers: none, its owner, its writers, or the
/// leaders of its PGs.</summary>
internal sealed class ImageGates
{
    /// <summary>By the number of the PG, or in the order of the writers.</summary>
    private readonly Gate[] _gates;

    /// <summary>The PGs that the next splits of the gates would make.</summary>
    private readonly List<PgId> _children = [];

    private ImageGates(ImageInfo image, int places) => (Image, _gates) = (image, new Gate[places]);

    private record struct Gate(bool IsNeeded, GateStep Step, ulong Term);

    /// <summary>The image when the round began.</summary>
    public ImageInfo Image { get; }

    public bool AreLeaders { get; private init; }

    public int Count { get; private set; }

    public int Held { get; private set; }

    public int Raised { get; private set; }

    /// <summary>True if a change may have passed a gate during its hold.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>A PG that had no leader when the gates were chosen; null = all had one.</summary>
    public PgId? Leaderless { get; private set; }

    public static async ReactorTask<ImageGates> ChooseAsync(MonFacts facts, ImageInfo image, bool isOwnerSilent,
        long nowNanos)
    {
        if ((!image.HasWriters && image.ClosedGeneration == image.OwnerGeneration)
            || !facts.Map.TryGetPool(image.Pool, out PoolInfo? pool))
        {
            return new ImageGates(image, 0);
        }
        // A writer answers once all PGs have its session, and so have ended the strays before it.
        WriterRecord[] writers = image.ListWriters();
        if (!isOwnerSilent && writers is [.., { } newest] && newest.Generation > image.Writers.StraysUpTo
            && Array.TrueForAll(writers, one => facts.ImageUsers.IsAlive(image, one.Generation, nowNanos)))
        {
            ImageGates clients = new(image, writers.Length) { Count = writers.Length };
            Array.Fill(clients._gates, new Gate { IsNeeded = true });
            return clients;
        }
        ImageGates leaders = new(image, facts.Map.PgsOf(pool.Id).Length) { AreLeaders = true };
        foreach (PgId id in Placement.PgsOf(facts.Map, pool, image))
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!facts.Map.TryGetPg(id, out PgInfo? pg) || facts.LeaderStat(pg) is null)
            {
                leaders.Leaderless = id;
                return leaders;
            }
            leaders._gates[id.Number].IsNeeded = true;
            leaders._children.Add(new PgId(pool.Id, pool.RangeOf(pg).Child.Number));
            leaders.Count++;
        }
        facts.GatedPools.Note(pool.Id, nowNanos);
        return leaders;
    }

    /// <summary>True if one of the PGs has begun to split. Its child is no gate, and may take changes.</summary>
    public bool HasSplit(ClusterMap map) =>
        _children.Exists(id => map.TryGetPg(id, out _)) && !Sabotage.Is(SabotageKind.SplitInRoundIgnored);

    /// <summary>Takes an answer. Answers repeat, and those of a deposed leader may come late.</summary>
    /// <param name="isHolding">True in step 1. There a newer leader may still take the place of a gate.</param>
    public void Note(GateReport report, bool isHolding)
    {
        (uint place, ulong term) = AreLeaders ? (new PgId(report.Pg).Number, report.Term)
            : ((uint)Math.Max(0, Image.Writers.IndexOf(report.Generation)), 0);
        if (place >= _gates.Length) { return; }
        ref Gate gate = ref _gates[place];
        if (!gate.IsNeeded || gate.Step is GateStep.Raised || term < gate.Term) { return; }
        GateStep step = report.Step;
        if (step is GateStep.Broken && Sabotage.Is(SabotageKind.BrokenHoldCounted))
        {
            step = isHolding ? GateStep.Held : GateStep.Raised;
        }
        bool isOther = !isHolding && term != gate.Term && !Sabotage.Is(SabotageKind.GateOfAnotherTerm);
        if (step is GateStep.Broken || isOther) { IsBroken = true; }
        else if (step == (isHolding ? GateStep.Held : GateStep.Raised))
        {
            if (!isHolding) { Raised++; }
            else if (gate.Step is GateStep.None) { Held++; }
            (gate.Step, gate.Term) = (step, term);
        }
    }

    /// <summary>Names a gate that has not reached a step.</summary>
    public string NameMissing(GateStep step) => !AreLeaders ? (Image.Owned ? "its owner" : "one of its writers")
        : "the leader of pg "
            + new PgId(Image.Pool, (uint)Array.FindIndex(_gates, gate => gate.IsNeeded && gate.Step != step));
}
