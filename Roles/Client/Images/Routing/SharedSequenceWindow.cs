using System.Threading;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>A sequence window for a session that clients on several reactors share. Each call holds a lock for a few
/// nanoseconds. A parent's lock is taken before its child's.</summary>
internal sealed class SharedSequenceWindow : SequenceWindow
{
    private readonly Lock _gate = new();

    public override ulong LowestUnfinished
    {
        get { lock (_gate) { return base.LowestUnfinished; } }
    }

    public override int Splits
    {
        get { lock (_gate) { return base.Splits; } }
    }

    public override bool HasRoomFor(int numbers)
    {
        lock (_gate) { return base.HasRoomFor(numbers); }
    }

    public override ulong TryTake(int numbers = 1, int knownSplits = 0)
    {
        lock (_gate) { return base.TryTake(numbers, knownSplits); }
    }

    public override SequenceWindow ChildAfter(int knownSplits)
    {
        lock (_gate) { return base.ChildAfter(knownSplits); }
    }

    public override void Finish(ulong sequence, int knownSplits = 0)
    {
        lock (_gate) { base.Finish(sequence, knownSplits); }
    }

    protected override SequenceWindow MakeEmpty() => new SharedSequenceWindow();
}
