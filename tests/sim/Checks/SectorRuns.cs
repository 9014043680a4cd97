using System;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>The sectors of an image. Neighbours with the same past share one history, so an operation is checked once
/// for each run of them. To change a run, take it, change the sector that stands for it, and put that back.</summary>
internal sealed class SectorRuns(long count)
{
    private readonly Sector[] _sectors = new Sector[count];

    public int Count => _sectors.Length;

    public bool IsTouched(long index) => _sectors[index].IsTouched;

    /// <param name="most">Maximum length of the run.</param>
    /// <param name="sector">A sector like those of the run, which shares nothing with others.</param>
    /// <returns>Length of the run.</returns>
    public int Take(long first, int most, out Sector sector)
    {
        ReadOnlySpan<Sector> range = _sectors.AsSpan((int)first, most);
        int length = 1;
        while (length < range.Length && range[length].IsSameAs(in range[0])) { length++; }
        sector = range[0].SplitOff(length);
        return length;
    }

    public void Put(long first, int length, in Sector sector)
    {
        sector.ShareAmong(length);
        _sectors.AsSpan((int)first, length).Fill(sector);
    }
}
