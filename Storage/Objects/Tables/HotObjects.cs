using System;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>Scattered objects that are worth gathering under load, in the order in which they became so. Each object
/// counts the extra device requests of its large reads, less two for each write, which cuts a slot twice. So an object
/// that is written more than it is read never becomes hot. See docs/design/object-store.md, "Defragmentation".
/// </summary>
internal sealed unsafe class HotObjects(OnodeTable onodes)
{
    /// <summary>Maximum number of hot objects. Others wait for their next read, or for an idle time.</summary>
    public const int Limit = 1 << 16;

    private readonly RingQueue<uint> _numbers = new(16, Limit);

    /// <summary>Extra requests from which an object is hot: a quarter of those that gathering may take.</summary>
    private readonly int _hotFrom = Math.Min(byte.MaxValue, onodes.Blocks / 4);

    public static void OnWrite(Onode* onode) => onode->ExtraRequests = (byte)Math.Max(0, onode->ExtraRequests - 2);

    /// <summary>Called for a large read of a client that has found the object in pieces.</summary>
    public void OnRead(uint number, long extraRequests)
    {
        Onode* onode = onodes[number];
        if (onode->Gather is GatherHint.Hot) { return; }
        onode->ExtraRequests = (byte)Math.Min(_hotFrom, onode->ExtraRequests + extraRequests);
        bool isHot = onode->ExtraRequests == _hotFrom && _numbers.TryPushBack(number);
        onode->Gather = isHot ? GatherHint.Hot : GatherHint.Wanted;
        if (isHot) { onode->ExtraRequests = 0; }
    }

    /// <summary>Finds the first object that is still hot.</summary>
    public bool TryPeek(out uint number)
    {
        for (number = 0; !_numbers.IsEmpty; _ = _numbers.PopFront())
        {
            number = _numbers[0];
            if (onodes.IsLive(number) && onodes[number]->Gather is GatherHint.Hot) { return true; }
        }
        return false;
    }

    /// <summary>Ends an object's turn, whether it could be gathered or not.</summary>
    public void Remove(uint number)
    {
        if (onodes[number]->Gather is GatherHint.Hot) { onodes[number]->Gather = GatherHint.Wanted; }
    }
}
