using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Finds the chain among the files *.diff of a folder. Their snapshots give the order, not their names.
/// Blocks.</summary>
internal sealed class DiffFolder(string path) : IDisposable
{
    /// <summary>Each diff stays open, with a buffer of 64 KiB.</summary>
    private const int MaxDiffs = 4000;

    private readonly List<InputFile> _files = [];
    private readonly List<DiffReader> _diffs = [];
    private OperatorException? _damage;

    /// <summary>Finds the chain that a command means. A folder that has lost its newest diffs looks complete, so the
    /// user must name the end. Only a diff that ends at no snapshot can have no successor.</summary>
    public DiffChain FindNamedChain(string? to, bool trustsBases)
    {
        DiffChain chain = FindChain(to, trustsBases);
        if (to is not null || chain.Header.To.Length == 0) { return chain; }
        throw new OperatorException(ExitCode.Usage, $"the diffs in {path} end at snapshot "
            + $"'{InputFile.Printable(chain.Header.To)}', but newer ones may be lost: name the snapshot that you "
            + "expect with --to");
    }

    /// <param name="to">The snapshot at which the chain ends; null = the only one at which no diff begins.</param>
    /// <param name="trustsBases">True to link diffs by names where ids are missing.</param>
    public DiffChain FindChain(string? to, bool trustsBases)
    {
        foreach (string name in ListNames()) { Add(name); }
        if (to is null && _damage is not null) { throw _damage; } // that file may be the newest
        List<DiffReader> ends = _diffs.FindAll(one =>
            to is null ? !_diffs.Exists(next => Follows(one, next)) : one.Header.To == to);
        if (ends.Count == 0)
        {
            throw _damage ?? (to is null ? Refusal("each diff is followed by another: name the last snapshot with --to")
                : new OperatorException(ExitCode.NotFound, $"no diff in {path} ends at snapshot '{to}'"));
        }
        if (to is null && ends.Exists(one => one.Header.To != ends[0].Header.To))
        {
            // A lost diff leaves two ends. The walk from the later one names the gap.
            foreach (DiffReader end in ends.Take(2)) { _ = ChainTo(end); }
        }
        DiffChain chain = new(ChainTo(OneOf(ends, to is null ? "the last: give --to, or" : "the last:")));
        if (!trustsBases) { chain.RequireProvenBases(); }
        if (_damage is not null) { Console.Error.WriteLine($"fastblock: outside of this chain, {_damage.Message}"); }
        return chain;
    }

    public void Dispose() => _files.ForEach(file => file.Dispose());

    private static bool HasNameFor(DiffReader one, DiffReader next) =>
        one != next && one.Header.To.Length > 0 && one.Header.To == next.Header.From;

    private static bool HasIdFor(DiffReader one, DiffReader next) => one != next && DiffSeal.Meet(one.Seal, next.Seal);

    /// <summary>A snapshot may have been renamed between two diffs.</summary>
    private static bool Follows(DiffReader one, DiffReader next) =>
        (HasNameFor(one, next) || HasIdFor(one, next)) && DiffSeal.WhyApart(one.Seal, next.Seal) is null;

    private string[] ListNames()
    {
        string[] names;
        try { names = [.. Directory.EnumerateFiles(path, "*.diff").Take(MaxDiffs + 1).Order(StringComparer.Ordinal)]; }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new OperatorException(ExitCode.Failed, error.Message);
        }
        return names.Length == 0 ? throw new OperatorException(ExitCode.NotFound, $"{path} has no file *.diff")
            : names.Length <= MaxDiffs ? names
            : throw Refusal($"there are more than {MaxDiffs} diffs: join some with 'fastblock image merge-diff'");
    }

    private void Add(string name)
    {
        try
        {
            if (Libc.stat(name, out FileStatus status) == 0 && !status.IsRegularFile) // the open of a pipe would wait
            {
                throw new OperatorException(ExitCode.Failed, $"{name} is no regular file");
            }
            _files.Add(InputFile.Open(name));
            DiffReader diff = new(_files[^1]);
            _ = diff.Scan();
            _diffs.Add(diff);
        }
        catch (OperatorException error) { _damage ??= error; }
    }

    /// <returns>The diffs, the newest first.</returns>
    private List<DiffReader> ChainTo(DiffReader last)
    {
        List<DiffReader> chain = [last];
        while (chain[^1] is { Header.From.Length: > 0 } next)
        {
            List<DiffReader> before = _diffs.FindAll(one => Follows(one, next) && !chain.Contains(one));
            if (before.Count == 0) { throw _damage ?? Gap(next); }
            chain.Add(OneOf(before, $"the one before {next.File.Name}:"));
        }
        return chain;
    }

    private OperatorException Gap(DiffReader next) =>
        Refusal((_diffs.Find(one => HasNameFor(one, next) && !Follows(one, next)) is { } like
            ? $"{next.File.Name} does not follow {like.File.Name}, since {DiffSeal.WhyApart(like.Seal, next.Seal)}"
            : $"{next.File.Name} begins at snapshot '{next.Header.From}', and the diff that ends there is missing")
            + ": bring the right diff back"
            + (_diffs.Exists(one => one.Header.From.Length == 0) ? ", or name an earlier snapshot with --to" : ""));

    /// <summary>Chooses among diffs only if all lead to the same disk. The one that begins earliest needs the fewest
    /// others.</summary>
    private DiffReader OneOf(List<DiffReader> diffs, string role)
    {
        SnapshotOrigin end = diffs[0].Seal?.To ?? default;
        return diffs.Skip(1).FirstOrDefault(one => !end.IsKnown || one.Seal?.To != end) is not { } other
            ? diffs.MinBy(one => one.Seal?.From.Snapshot)!
            : throw Refusal($"{diffs[0].File.Name} or {other.File.Name} may be {role} move one of them away");
    }

    private OperatorException Refusal(string why) => new(ExitCode.WrongState, $"{path} holds no clear chain: {why}");
}
