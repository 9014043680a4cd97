using Fastblock.Native.Base;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Objects;

/// <summary>One device request of an <see cref="ObjectRead"/>; pooled by the reader.</summary>
internal sealed class ReadPart(ObjectReader reader) : IoRequest
{
    public ObjectRead? Owner { get; set; }

    /// <summary>Range of the read's scratch memory that gets one table or both; 0 bytes = the part reads
    /// data.</summary>
    public int TableOffset { get; set; }
    public int TableBytes { get; set; }

    protected override void OnCompleted(Errno status) => reader.OnPartRead(this, status);
}
