using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>The items of <see cref="StateTransferOp.LostRanges"/>: image, length and stored form, for each image.
/// </summary>
internal static class LostRangePages
{
    private const int HeadBytes = sizeof(ulong) + sizeof(ushort);

    /// <summary>Packs ranges into pages of one message each.</summary>
    public static List<byte[]> Pack(List<LostImage> images, int pageBytes)
    {
        List<byte[]> pages = [];
        for (int next = 0; next < images.Count;)
        {
            (byte[] page, int used) = (new byte[pageBytes], 0);
            for (; next < images.Count && used + HeadBytes + LostImage.MaxBytes <= pageBytes; next++)
            {
                int length = images[next].Write(page.AsSpan(used + HeadBytes));
                BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(used), images[next].Key.Image);
                BinaryPrimitives.WriteUInt16LittleEndian(page.AsSpan(used + sizeof(ulong)), (ushort)length);
                used += HeadBytes + length;
            }
            pages.Add(page[..used]);
        }
        return pages;
    }

    /// <summary>Gives a replica the ranges of one page.</summary>
    /// <returns>None, or BadMessage.</returns>
    public static Errno Unpack(ReadOnlySpan<byte> page, PgReplica pg, LostRanges into)
    {
        while (page.Length >= HeadBytes)
        {
            ImageKey key = new(pg.Id.Value, BinaryPrimitives.ReadUInt64LittleEndian(page));
            int end = HeadBytes + BinaryPrimitives.ReadUInt16LittleEndian(page[sizeof(ulong)..]);
            if (end > page.Length
                || !LostImage.TryRead(key, page[HeadBytes..end], pg.BlocksPerObject, out LostImage? image))
            {
                break;
            }
            // A restarted leader may not have forked yet.
            into.Put(image.Depth < pg.Splits.Depth ? image.CopyFor(pg.Id, pg.Splits.Depth) : image);
            page = page[end..];
        }
        return page.IsEmpty ? Errno.None : Errno.BadMessage;
    }
}
