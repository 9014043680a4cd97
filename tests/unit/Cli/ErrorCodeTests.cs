using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>Goal: programs get only codes that the manual lists.</summary>
public sealed class ErrorCodeTests
{
    internal static string[] Listed { get; } = [.. Regex
        .Matches(File.ReadAllText(RepositoryFiles.PathOf("docs/operate/programs.md")), @"(?m)^\| `(\w+)` \| \d")
        .Select(row => row.Groups[1].Value)];

    [Fact]
    public void The_manual_lists_exactly_the_codes() =>
        Assert.Equal(Enum.GetValues<ErrorCode>().Skip(1), Listed.Select(ErrorCodes.Parse));

    [Fact]
    public void Each_exit_code_has_a_general_code_of_its_name() => Assert.All(Enum.GetValues<ExitCode>().Skip(1),
        exit => Assert.Equal($"{exit}", $"{new OperatorException(exit, "").Reason}"));

    [Theory]
    [InlineData(3, 33, "no_image")]
    [InlineData(3, 999, "not_found")]
    [InlineData(99, 999, "failed")]
    public void Unknown_numbers_of_a_newer_monitor_become_general_codes(int status, int code, string text) =>
        Assert.Equal(text, ErrorCodes.TextOf(
            OperatorException.FromReply(new() { Status = (ControlStatus)status, Code = (ErrorCode)code }, "").Reason));
}
