using Fastblock.Native.Base;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>Name of an image's part in a group.</summary>
internal readonly record struct ImageKey(ulong Group, ulong Image) : IHashKey<ImageKey>
{
    public ImageKey(PgId group, ImageId image) : this(group.Value, image.Value) { }

    public ulong Hash() => Mix.Pair(Group, Image);
}
