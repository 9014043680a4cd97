using System;
using System.CommandLine;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Limits;

/// <summary>The options that set and unset limits: one for each <see cref="LimitKind"/>.</summary>
internal sealed class LimitOptions
{
    private const string All = "all";

    private readonly Option<string?>[] _values = Array.ConvertAll(LimitText.Kinds, kind =>
        new Option<string?>($"--{LimitText.NameOf(kind)}")
        {
            Description = HelpOf(kind),
            HelpName = LimitText.CountsBytes(kind) ? "SIZE" : "N",
        });

    private readonly Option<string?> _unset = new("--unset")
    {
        Description = $"Values to remove, as iops,burst-iops; or {All}. An image then has those of its pool.",
        HelpName = "NAMES",
    };

    public LimitOptions(Command command)
    {
        _unset.CompletionSources.Add([All, .. LimitText.Kinds.Select(LimitText.NameOf)]);
        foreach (Option option in _values.Append(_unset)) { command.Options.Add(option); }
    }

    public LimitRequest Parse(ParseResult parsed, string pool, string image)
    {
        LimitRequest request = new() { Pool = pool, Image = image };
        foreach ((LimitKind kind, Option<string?> option) in LimitText.Kinds.Zip(_values))
        {
            if (parsed.GetValue(option) is not { } text) { continue; }
            request.Set.Add(new LimitRecord { Kind = kind, Value = LimitText.Parse(kind, option.Name, text) });
        }
        foreach (string name in parsed.GetValue(_unset)?.Split(',') ?? [])
        {
            LimitKind[] kinds = Array.FindAll(LimitText.Kinds, kind => name == All || name == LimitText.NameOf(kind));
            request.Unset.AddRange(kinds.Length > 0 ? kinds : throw new OperatorException(ExitCode.Usage,
                $"--unset: '{name}' is none of {All}, {string.Join(", ", LimitText.Kinds.Select(LimitText.NameOf))}"));
        }
        return request;
    }

    private static string HelpOf(LimitKind kind) => kind switch
    {
        LimitKind.Iops => "Reads and writes per second, one for each 256K begun; 0 = no limit.",
        LimitKind.ReadIops => "Reads per second.",
        LimitKind.WriteIops => "Writes and discards per second.",
        LimitKind.Bytes => "Bytes read and written per second, with K, M or G; 0 = no limit.",
        LimitKind.ReadBytes => "Bytes read per second.",
        LimitKind.WriteBytes => "Bytes written per second.",
        LimitKind.BurstSeconds => "Length of a burst after a quiet time (default 1).",
        LimitKind.Weight => $"Share of a busy OSD beside other images, 1 to {IoLimits.MaxWeight} (default 1).",
        _ => $"Rate that replaces --{LimitText.NameOf(kind - IoLimits.Rates)} during a burst.",
    };
}
