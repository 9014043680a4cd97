using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Client.Images;

namespace Fastblock.Roles.Nbd;

/// <summary>An export: one image under one name. The empty name means the same image, as clients expect of
/// a server with one export.</summary>
internal sealed class NbdExport(string name, IImage image, bool readOnly, DirtyBitmap? bitmap = null)
{
    public string Name { get; } = name;
    public IImage Image { get; } = image;
    public bool IsReadOnly { get; } = readOnly || image.IsReadOnly;

    /// <summary>Tells the exports of a server apart, whatever their names. A server with one needs none.</summary>
    public (ImageId Image, ulong Snapshot) Id { get; init; }

    /// <summary>Null = the export offers none.</summary>
    public DirtyBitmap? Bitmap { get; } = bitmap;

    /// <summary>Shared by all connections to the image, on all cores.</summary>
    public WriterSeat Seat { get; init; } = new();

    public bool Matches(string asked) => asked.Length == 0 || string.Equals(asked, Name, StringComparison.Ordinal);

    /// <summary>Returns the same export for a client that may only read.</summary>
    public NbdExport AsReadOnly() => IsReadOnly ? this : new NbdExport(Name, Image, readOnly: true, Bitmap) { Id = Id };

    /// <param name="structured">True if the client accepts structured replies, and so may ask for unfragmented
    /// ones.</param>
    public ushort TransmissionFlags(bool structured)
    {
        int flags = NbdWire.FLAG_HAS_FLAGS | NbdWire.FLAG_SEND_FLUSH | NbdWire.FLAG_SEND_FUA | NbdWire.FLAG_SEND_CACHE
            | (IsReadOnly || Seat.Most > 1 ? NbdWire.FLAG_CAN_MULTI_CONN : 0);
        flags |= IsReadOnly ? NbdWire.FLAG_READ_ONLY
            : NbdWire.FLAG_SEND_TRIM | NbdWire.FLAG_SEND_WRITE_ZEROES | NbdWire.FLAG_SEND_FAST_ZERO;
        if (structured) { flags |= NbdWire.FLAG_SEND_DF; }
        return (ushort)flags;
    }

    /// <summary>Returns the same export with another core's client of the image.</summary>
    public NbdExport With(IImage other) => new(Name, other, IsReadOnly, Bitmap) { Seat = Seat };
}
