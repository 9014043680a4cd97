using System;
using System.Collections.Generic;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Makes one diff with the effect of two that follow each other. It merges them in one pass.</summary>
internal sealed class DiffMerger
{
    private readonly InputFile _firstFile, _secondFile;
    private readonly DiffRecords _first, _second;
    private readonly bool _firstHasSum, _secondHasSum;
    private readonly byte[] _data = new byte[CopyBatch.MaxBytes];

    public DiffMerger(InputFile first, InputFile second)
    {
        (_firstFile, _secondFile) = (first, second);
        bool isRenamed = IsRenamedBetween(first, second);
        (_first, _second) = (new DiffRecords(first, readsAll: true), new DiffRecords(second, readsAll: true));
        if (_first.Header.To.Length == 0 || (_first.Header.To != _second.Header.From && !isRenamed))
        {
            throw new OperatorException(ExitCode.WrongState, $"the diffs do not follow each other: {first.Name} ends "
                + $"at {Words(_first.Header.To)}, and {second.Name} "
                + (_second.Header.From is "" ? "holds a whole disk" : $"begins at {Words(_second.Header.From)}"));
        }
        Header = _second.Header with { From = _first.Header.From };
        (_firstHasSum, _secondHasSum) = (SumFile.Verify(first), SumFile.Verify(second));

        static string Words(string name) => name.Length == 0 ? "no snapshot" : $"snapshot '{name}'";
    }

    public DiffHeader Header { get; }

    /// <summary>Offset in the disk below which all is written.</summary>
    public long Reached { get; set; }

    /// <summary>Bytes of data that were written.</summary>
    public long DataBytes { get; private set; }

    /// <summary>Writes at most one record.</summary>
    /// <returns>False when both diffs were read to their ends.</returns>
    public bool Step(DiskWriter writer)
    {
        bool isOver = Reached >= Header.SizeBytes;
        SkipTo(_first, _firstFile, isOver ? long.MaxValue : Reached);
        SkipTo(_second, _secondFile, isOver ? long.MaxValue : Reached);
        if (isOver) { return false; }
        long gapEnd = Math.Min(_second.Offset, Header.SizeBytes), between = _first.Header.SizeBytes;
        if (_second.Offset == Reached) { Take(_second, _second.End, writer); }
        else if (_first.Offset == Reached) { Take(_first, Math.Min(_first.End, gapEnd), writer); }
        else if (Reached < between) { Reached = Math.Min(gapEnd, Math.Min(_first.Offset, between)); }
        else
        {
            // The first diff may have cut data off here, which the merged one no longer does by its size.
            writer.WriteZeros(Reached, gapEnd - Reached);
            Reached = gapEnd;
        }
        return true;
    }

    /// <summary>Returns the seal of the result, after the last step. Throws if the two seals do not fit.</summary>
    /// <param name="trustsBase">True to go by the names where ids are missing.</param>
    public DiffSeal? JoinSeals(bool trustsBase)
    {
        if (DiffSeal.WhyApart(_first.Seal, _second.Seal) is { } why)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"the diffs {_firstFile.Name} and {_secondFile.Name} do not follow each other: {why}");
        }
        if (!trustsBase) { DiffSeal.RequireMeeting(_first.Seal, _second.Seal, _firstFile.Name, _secondFile.Name); }
        return DiffSeal.Join(_first.Seal, _second.Seal);
    }

    /// <summary>Names the diffs without a checksum, after the last step.</summary>
    public IEnumerable<string> ListUnchecked()
    {
        if (!_firstHasSum && _first.Seal is null) { yield return _firstFile.Name; }
        if (!_secondHasSum && _second.Seal is null) { yield return _secondFile.Name; }
    }

    private static bool IsRenamedBetween(InputFile first, InputFile second)
    {
        if (first.IsPipe || second.IsPipe) { return false; }
        (DiffReader one, DiffReader next) = (new(first), new(second));
        if (one.Header.To == next.Header.From) { return false; }
        (_, _) = (one.Scan(), next.Scan());
        return DiffSeal.Meet(one.Seal, next.Seal);
    }

    private static void SkipTo(DiffRecords records, InputFile file, long offset)
    {
        records.SkipTo(offset);
        if (!records.IsInOrder) { throw file.Refusal("has records out of order: it can be imported, but not merged"); }
    }

    private void Take(DiffRecords records, long end, DiskWriter writer)
    {
        long length = records.IsZero ? end - Reached : Math.Min(end - Reached, _data.Length);
        if (records.IsZero) { writer.WriteZeros(Reached, length); }
        else
        {
            records.Read(_data.AsSpan(0, (int)length));
            writer.WriteData(Reached, _data.AsSpan(0, (int)length));
            DataBytes += length;
        }
        Reached += length;
    }
}
