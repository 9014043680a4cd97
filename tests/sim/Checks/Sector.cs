using System.Collections.Generic;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>A <see cref="SectorHistory"/> that is only a value while no operations overlap. Large images have many
/// sectors, and overlaps are rare there.</summary>
internal struct Sector
{
    private enum Lone : byte { Untouched, Nothing, Read, Write }

    private long _value;
    private long _written;
    private Lone _lone;

    /// <summary>Null while the value is certain and at most one operation is under way, in slot 0.</summary>
    private SectorHistory? _history;

    public readonly bool IsTouched => _lone != Lone.Untouched;

    public readonly IEnumerable<long> PossibleValues => _history?.PossibleValues ?? [_value];

    /// <summary>Returns a sector that holds this value, whatever it held before.</summary>
    public static Sector Of(long value) => new() { _value = value, _lone = Lone.Nothing };

    public readonly bool IsSameAs(in Sector other) =>
        _history == other._history && _value == other._value && _written == other._written && _lone == other._lone;

    /// <summary>Returns a sector for some of those that share this one's history. The others keep theirs.</summary>
    public readonly Sector SplitOff(int sectors)
    {
        if (_history == null || _history.Sharers == sectors) { return this; }
        _history.Sharers -= sectors;
        return this with { _history = _history.Clone() };
    }

    /// <summary>Notes how many copies of this sector there will be.</summary>
    public readonly void ShareAmong(int sectors) => _history?.Sharers = sectors;

    /// <inheritdoc cref="SectorHistory.Begin"/>
    public int Begin(SectorOpKind kind, long value)
    {
        if (_history != null || _lone > Lone.Nothing || kind == SectorOpKind.MaybeZero)
        {
            return Widen().Begin(kind, value);
        }
        _lone = kind == SectorOpKind.Read ? Lone.Read : Lone.Write;
        _written = value;
        return 0;
    }

    /// <inheritdoc cref="SectorHistory.EndRead"/>
    public bool EndRead(int slot, long value)
    {
        if (_history != null) { return _history.EndRead(slot, value) && Narrow(); }
        _lone = Lone.Nothing;
        return value == _value;
    }

    /// <inheritdoc cref="SectorHistory.EndWrite"/>
    public bool EndWrite(int slot)
    {
        if (_history != null) { return _history.EndWrite(slot) && Narrow(); }
        this = Of(_written);
        return true;
    }

    /// <inheritdoc cref="SectorHistory.EndUnknown"/>
    public void EndUnknown(int slot) => Widen().EndUnknown(slot);

    private SectorHistory Widen()
    {
        if (_history != null) { return _history; }
        _history = SectorHistory.Of(_value);
        if (_lone > Lone.Nothing)
        {
            _ = _history.Begin(_lone == Lone.Read ? SectorOpKind.Read : SectorOpKind.Write, _written);
        }
        _lone = Lone.Nothing;
        return _history;
    }

    /// <summary>Drops the history if one value says as much. Always returns true.</summary>
    private bool Narrow()
    {
        if (_history!.CertainValue is { } value) { this = Of(value); }
        return true;
    }
}
