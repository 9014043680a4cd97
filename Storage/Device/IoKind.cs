namespace Fastblock.Storage.Device;

/// <summary>Kinds of <see cref="IoRequest"/>.</summary>
internal enum IoKind : byte
{
    Read,

    /// <summary>Durable only after a later Flush, unless <see cref="IoRequest.Durable"/> is set.</summary>
    Write,

    /// <summary>Makes every write that completed before its submission durable.</summary>
    Flush,

    /// <summary>The range's contents become undefined and its space may be given back.</summary>
    Discard,

    /// <summary>The range's contents become undefined, and later writes there need no metadata of a file system. Only
    /// for a device that <see cref="IBlockDevice.GainsByPrewrites"/>. It never waits for space.</summary>
    Prewrite,
}
