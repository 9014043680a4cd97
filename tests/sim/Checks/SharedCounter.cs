using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>A number on an image that clients raise by Compare and Write. Each step belongs to exactly one client, and
/// no client that was told "differs" has made it.</summary>
internal sealed class SharedCounter(ulong image, long firstSector, int sectors)
{
    /// <summary>Attempts to reach one number.</summary>
    private sealed class Step
    {
        public int Begun { get; set; }
        public int Won { get; set; }
        public int Lost { get; set; }
    }

    private readonly List<Step> _steps = [new Step()];

    /// <summary>The number has been at least this.</summary>
    public long Known { get; private set; }

    public long FirstSector => firstSector;
    public int Bytes => sectors * Units.SectorBytes;

    /// <summary>What the range holds at a number.</summary>
    public void Fill(Span<byte> data, long number)
    {
        data[..Bytes].Clear();
        for (int i = 0; i < sectors && number > 0; i++)
        {
            Stamp.Fill(data.Slice(i * Units.SectorBytes, Units.SectorBytes), image, firstSector + i, number);
        }
    }

    /// <summary>A read has ended.</summary>
    /// <param name="known"><see cref="Known"/> when it began.</param>
    public long OnRead(ReadOnlySpan<byte> data, long known)
    {
        long number = 0;
        for (int i = 0; i < sectors; i++)
        {
            if (!Stamp.TryRead(data.Slice(i * Units.SectorBytes, Units.SectorBytes), image, firstSector + i,
                out long found) || (i > 0 && found != number))
            {
                throw new SimFailure($"{this}: torn or foreign bytes");
            }
            number = found;
        }
        OnRead(number, known);
        return number;
    }

    public void OnRead(long number, long known)
    {
        if (number < known) { throw new SimFailure($"{this}: back from {known} to {number}"); }
        RequireMade(number);
        Known = Math.Max(Known, number);
    }

    public void OnBegun(long to)
    {
        while (_steps.Count <= to) { _steps.Add(new Step()); }
        _steps[(int)to].Begun++;
    }

    /// <summary>A client was told that it has raised the number.</summary>
    public void OnWon(long to)
    {
        Known = Math.Max(Known, to);
        if (++_steps[(int)to].Won > 1) { throw new SimFailure($"{this}: two clients have counted to {to}"); }
    }

    /// <summary>A client was told that the number was another one.</summary>
    public void OnLost(long to)
    {
        Step step = _steps[(int)to];
        if (++step.Lost == step.Begun)
        {
            throw new SimFailure($"{this}: is not {to - 1} any more, but no client has counted to {to}");
        }
    }

    public override string ToString() => $"counter at sector {firstSector}";

    private void RequireMade(long number)
    {
        if (number >= _steps.Count || (number > 0 && _steps[(int)number].Lost == _steps[(int)number].Begun))
        {
            throw new SimFailure($"{this}: shows {number}, to which no client has counted");
        }
    }
}
