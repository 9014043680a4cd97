namespace Fastblock.Raft;

/// <summary>What a replica may have promised in a tail of its log that a start has cut off (docs/design/log.md,
/// "Doubts"). The default promises nothing. A doubt that the replica's log and term have passed has no effect.
/// </summary>
/// <param name="End">A log that reaches this end has all that the replica may have acknowledged there.</param>
/// <param name="Term">Newest term that the replica may have been in; at least that of <paramref name="End"/>.</param>
/// <param name="Vote">Its vote in that term; null = none.</param>
internal readonly record struct Doubt(LogEnd End, Term Term, NodeId? Vote)
{
    /// <summary>The doubt about entries up to an end.</summary>
    public static Doubt UpTo(LogEnd end) => new(end, end.Term, Vote: null);

    /// <summary>The doubt about a term and a vote.</summary>
    public static Doubt About(Term term, NodeId vote) => new(default, term, vote.IsNone ? null : vote);

    /// <summary>The doubt about records that cannot be read. The replica goes on above every term in which it may have
    /// voted or acknowledged, and any entry of a leader from there on ends the doubt.</summary>
    /// <param name="ceiling">Highest term that the replica may have been in.</param>
    public static Doubt Unknown(Term ceiling) => UpTo(new LogEnd(ceiling.Next, default));

    /// <summary>Returns the doubt that covers both.</summary>
    public Doubt And(Doubt other)
    {
        bool isNewer = other.Term > Term || (other.Term == Term && Vote is null);
        Doubt newer = isNewer ? other : this;
        return newer with { End = LogEnd.Max(End, other.End) };
    }
}
