using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary>The options that choose a part of a list of images or snapshots.</summary>
internal static class ListOptions
{
    public static readonly Option<string[]> Label = new("--label")
    {
        Description = "Only those with this label. May be repeated: all must fit.",
        HelpName = "KEY[=VALUE]",
        Arity = ArgumentArity.OneOrMore,
    };

    public static readonly Option<string?> Prefix = new("--prefix")
    {
        Description = "Only names that begin with this text, after the pool or the image that is listed.",
        HelpName = "TEXT",
    };

    public static readonly Option<string?> After = new("--after")
    {
        Description = "Sort by name, and begin after this one: the last of the page before.",
        HelpName = "NAME",
    };

    public static readonly Option<int?> Limit = new("--limit")
    {
        Description = "Sort by name, and list at most N.",
        HelpName = "N",
    };

    /// <summary>Returns the search that the options describe.</summary>
    /// <param name="scope">Begins each full name of the list: "", "POOL/" or "POOL/IMAGE@".</param>
    /// <param name="withRemoved">True with --all. Names may then repeat, so there are no pages.</param>
    public static FindRequest Of(ParseResult parsed, string scope, bool withRemoved)
    {
        (string after, string[] labels) = (parsed.GetValue(After) ?? "", parsed.GetValue(Label) ?? []);
        if (after.Length > 0 && !HasPool(after)) { after = scope + after; }
        FindRequest search = new()
        {
            Labels = { LabelText.Parse(labels.Where(HasValue)) },
            Keys = { labels.Where(word => !HasValue(word)).Select(LabelText.ParseKey) },
            Prefix = parsed.GetValue(Prefix) ?? "",
            After = after,
            Limit = (uint)Math.Max(0, parsed.GetValue(Limit) ?? 0),
        };
        string? wrong = parsed.GetValue(Limit) < 1 ? "--limit: must be more than 0"
            : after.Length > 0 && !(HasPool(after) && after.StartsWith(scope, StringComparison.Ordinal))
                ? $"--after '{after}': write {(scope.Length == 0 ? "POOL/" : scope)}NAME"
            : HasPool(search.Prefix) ? "--prefix: leave the pool out"
            : withRemoved && IsPaged(search) ? "--all does not go with --after or --limit" : null;
        return wrong is null ? search : throw new OperatorException(ExitCode.Usage, wrong);

        static bool HasPool(string name) => name.Contains('/', StringComparison.Ordinal);

        static bool HasValue(string label) => label.Contains('=', StringComparison.Ordinal);
    }

    /// <summary>Applies --prefix and --after. Pages are sorted by name, and other lists keep their order.</summary>
    public static IEnumerable<T> ByName<T>(FindRequest search, IEnumerable<T> all, Func<T, string> name,
        Func<T, string> fullName)
    {
        all = all.Where(one => name(one).StartsWith(search.Prefix, StringComparison.Ordinal));
        return !IsPaged(search) ? all : all.Where(one => string.CompareOrdinal(fullName(one), search.After) > 0)
            .OrderBy(fullName, StringComparer.Ordinal);
    }

    public static int LimitOf(FindRequest search) => search.Limit == 0 ? int.MaxValue : (int)search.Limit;

    private static bool IsPaged(FindRequest search) => search.Limit > 0 || search.After.Length > 0;
}
