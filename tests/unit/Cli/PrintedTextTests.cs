using System;
using System.Diagnostics;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.Unit.Tidy;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>Goal: printed commands run nothing that a name brings with it, and errors repeat no key.</summary>
public sealed partial class PrintedTextTests
{
    private const string Digits = "VRLbtnN9AQb2WXW3c9+wEf/DRLz0QuLdbYvEhwtdWwNf9LrZ";

    [Theory]
    [InlineData("nqn.2026-01.x:$(echo${IFS}ran)")]
    [InlineData("nqn.2026-01.x:`echo`;'a'\"b\"\\!&|<>#{c,d}")]
    [InlineData("two\nlines")]
    [InlineData("/my disks/*")]
    public void A_shell_gets_a_quoted_word_as_it_is(string word)
    {
        ProcessStartInfo start = new("bash", ["-c", $"printf %s {ShellText.Quote(word)}"])
        {
            RedirectStandardOutput = true,
        };
        using Process shell = Process.Start(start)!;
        Assert.Equal(word, shell.StandardOutput.ReadToEnd());
    }

    [Fact]
    public void A_word_that_could_run_something_ends_no_quotes_around_its_command() =>
        Assert.Equal(@"nqn.2026-01.x:\$\(id\)", ShellText.Quote("nqn.2026-01.x:$(id)"));

    /// <summary>Names of pools, images, hosts and clients have only safe characters. NQNs and paths do not.</summary>
    [Fact]
    public void Every_printed_command_quotes_its_free_words()
    {
        string[] open = [.. SourceFiles.Product().SelectMany(file => Command().Matches(Joint().Replace(file.Text, ""))
            .SelectMany(command => FreeWord().Matches(command.Value)).Select(word => $"{file.Path}: {word}"))];
        Assert.Empty(open);
    }

    [Theory]
    [InlineData("fastblock-key-1:" + Digits)]
    [InlineData("-----BEGIN PRIVATE KEY-----\n" + Digits + "\n-----END PRIVATE KEY-----")]
    [InlineData("fastblock-image-key " + Digits)]
    [InlineData("DHHC-1:00:" + Digits + ":")]
    [InlineData("NVMeTLSkey-1:01:" + Digits + ":")]
    public void An_error_hides_a_key_and_its_parts(string key)
    {
        const string Path = "/var/lib/fastblock/some/other/place";
        Assert.DoesNotContain(Digits[..12], SecretWords.Hide($"'{key}' does not exist", []), StringComparison.Ordinal);
        Assert.Equal($"{Path}: '{SecretWords.Hidden}' is no port",
            SecretWords.Hide($"{Path}: '{Digits}' is no port", ["--mon", key, Path]));
    }

    /// <summary>The seam between two parts of one text.</summary>
    [GeneratedRegex("\"\\s+\\+ \\$?\"")]
    private static partial Regex Joint();

    [GeneratedRegex("('fastblock|nvme connect) [^'\n]*")]
    private static partial Regex Command();

    [GeneratedRegex(@"\{(?!ShellText)[^{}]*(nqn|subsystem|path|device|file|folder|directory)[^{}]*\}",
        RegexOptions.IgnoreCase)]
    private static partial Regex FreeWord();
}
