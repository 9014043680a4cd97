using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Work;

/// <summary>The arguments and options that several copying commands have.</summary>
internal static class CopyOptions
{
    public static readonly Option<string?> Rate = new("--rate")
    {
        Description = "Copy at most this much data a second, for example 200M.",
        HelpName = "SIZE",
    };

    /// <summary>That of a plan or a mirror, which a later command can lift.</summary>
    public static readonly Option<string?> StoredRate = new("--rate")
    {
        Description = "Copy at most this much data a second, for example 200M. 0 removes the limit.",
        HelpName = "SIZE",
    };

    public static readonly Option<bool> NoProgress = new("--no-progress")
    {
        Description = "Show no progress on a terminal.",
    };

    public static readonly Option<bool> Force = new("--force")
    {
        Description = "Replace a file that exists, or overwrite a block device.",
    };

    public static readonly Option<bool> WithoutRoom = new("--force")
    {
        Description = "Begin although the pool seems to lack free space. The work may be left unfinished.",
    };

    public static readonly Option<string?> Format = new Option<string?>("--format")
    {
        Description = "Format of the file. Without it: qcow2 if the name ends with .qcow2, else raw.",
        HelpName = "raw|qcow2",
    }.AcceptOnlyFromAmong(DiskFormats.Raw, DiskFormats.Qcow2);

    public static readonly Option<string?> FromSnap = new("--from-snap")
    {
        Description = "Only the changes since this earlier snapshot. Without it: all data.",
        HelpName = "SNAP",
    };

    public static readonly Option<bool> TrustBase = new("--trust-base")
    {
        Description = "Accept a base for which only its name vouches, as with diffs of rbd. A wrong one gives a "
            + "corrupt disk.",
    };

    public static readonly Option<bool> Plain = new("--plain")
    {
        Description = "For an encrypted image: the file or the copy is plain text.",
    };

    public static readonly Option<bool> Encrypt = new("--encrypt")
    {
        Description = "The new image is encrypted, with a key that --image-key opens.",
    };

    public static readonly Option<string?> DataKeyFile = new("--data-key")
    {
        Description = "The file is ciphertext: decrypt it with this key from 'image key export'.",
        HelpName = "FILE",
    };

    public static Argument<string> Named(string name, string description) => new(name) { Description = description };

    public static Argument<string> Source() => Named("POOL/IMAGE[@SNAP]", "A snapshot, or an image without a writer.");

    public static ManualCommand With(this ManualCommand command, Argument[] arguments, params Option[] options)
    {
        foreach (Argument argument in arguments) { command.Arguments.Add(argument); }
        foreach (Option option in options) { command.Options.Add(option); }
        return command;
    }

    /// <returns>Bytes a second; 0 = no limit.</returns>
    public static long RateOf(ParseResult parsed) => parsed.GetValue(Rate) is { } text ? ParseRate(text) : 0;

    /// <summary>Returns the rate for a plan or a mirror; 0 = no limit, null = it stays as it is.</summary>
    public static long? StoredRateOf(ParseResult parsed) =>
        parsed.GetValue(StoredRate) switch { null => null, "0" => 0, string text => ParseRate(text) };

    private static long ParseRate(string text) => SizeText.Parse(text, Rate.Name) is >= Units.MiB and long rate ? rate
        : throw new OperatorException(ExitCode.Usage, $"--rate {text}: must be at least 1M");

    public static string? FromSnapOf(ParseResult parsed) =>
        parsed.GetValue(FromSnap) is { } name ? ImageSpec.ParseSnapshotName(name) : null;

    public static void RefuseBoth(ParseResult parsed, Option one, Option other)
    {
        if (parsed.GetResult(one) is { Implicit: false } && parsed.GetResult(other) is { Implicit: false })
        {
            throw new OperatorException(ExitCode.Usage, $"give {one.Name} or {other.Name}, not both");
        }
    }
}
