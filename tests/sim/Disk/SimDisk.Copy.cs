namespace Fastblock.Tests.Sim.Disk;

internal sealed partial class SimDisk
{
    /// <summary>A copy of what a power cut at this moment would leave at least, for <see cref="PutBack"/>.</summary>
    public byte[]?[] Copy()
    {
        byte[]?[] copy = new byte[]?[_blocks.Length];
        for (int i = 0; i < copy.Length; i++)
        {
            copy[i] = _blocks[i].Durable is { } durable ? SimBlocks.Clone(durable) : null;
        }
        return copy;
    }
}
