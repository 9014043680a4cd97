using System.Threading;

namespace Fastblock.Roles.Shared.Client.Images.Routing;

/// <summary>A sequence window for a session that clients on several reactors share. Each call holds a lock for a few
/// nanoseconds.</summary>
internal sealed class SharedSequenceWindow : SequenceWindow
{
    private readonly Lock _gate = new();

    public override ulong LowestUnfinished
    {
        get { lock (_gate) { return base.LowestUnfinished; } }
    }

    public override bool HasRoomFor(int numbers)
    {
        lock (_gate) { return base.HasRoomFor(numbers); }
    }

    public override ulong TryTake()
    {
        lock (_gate) { return base.TryTake(); }
    }

    public override ulong TryTakeTwo()
    {
        lock (_gate) { return base.TryTakeTwo(); }
    }

    public override void Finish(ulong sequence)
    {
        lock (_gate) { base.Finish(sequence); }
    }
}
