using System;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e;

[Collection(E2eCollection.Name)]
public sealed class BinaryTests
{
    [Fact]
    public void The_executable_is_small_and_needs_no_runtime()
    {
        // The limit is to catch an accident, such as a large library that is linked in, and not each feature.
        Assert.InRange(new FileInfo(Binary.Path).Length, 1, 48L << 20);
        CommandResult libraries = Shell.Run("ldd", Binary.Path).Ok();
        Assert.DoesNotContain("coreclr", libraries.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("not found", libraries.Output, StringComparison.Ordinal);
    }

    /// <summary>One switch removes marks and deliberate defects. Only the marks have texts to look for.</summary>
    [Fact]
    public void The_executable_has_no_test_hooks()
    {
        string[] marks = [.. Directory.GetFiles(RepositoryFiles.PathOf("Raft"), "*.cs")
            .SelectMany(file => Regex.Matches(File.ReadAllText(file), @"Reached\.Mark\(""([^""]+)""\)"))
            .Select(call => call.Groups[1].Value)];
        Assert.NotEmpty(marks);
        byte[] executable = File.ReadAllBytes(Binary.Path);
        Assert.True(Has("this command needs the program "), "the search finds no text at all");
        Assert.DoesNotContain(marks, Has);

        // The executable packs runs of zeros, and so the last byte of a text.
        bool Has(string text) => executable.AsSpan().IndexOf(Encoding.Unicode.GetBytes(text).AsSpan(..^1)) >= 0;
    }

    [Fact]
    public void Version_is_printed_at_once()
    {
        Assert.Matches(@"^fastblock \d+\.\d+\.\d+\n$", Shell.Fastblock("--version").Ok().Output);
        System.Text.Json.JsonElement version = Shell.Fastblock("--version", "--json").Json();
        Assert.Matches(@"^\d+\.\d+\.\d+$", version.GetProperty("version").GetString());
        Assert.Matches("^[0-9a-f]{40}$", version.GetProperty("commit").GetString() ?? new string('0', 40));
        Assert.StartsWith(".NET", version.GetProperty("framework").GetString(), StringComparison.Ordinal);
        Assert.True(version.GetProperty("native").GetBoolean());
        // Promised are 50 ms. What it computes is the same on a busy machine too; the best of five,
        // for others share its caches.
        double best = double.MaxValue;
        for (int run = 0; run < 5; run++) { best = Math.Min(best, ProcessorMillis("--version")); }
        Assert.InRange(best, 0, 50);
    }

    /// <summary>User and system time of one run, as the shell's <c>times</c> has it for its
    /// children: in the second line.</summary>
    private static double ProcessorMillis(string argument)
    {
        string times = Shell.Run("sh", "-c", "\"$0\" \"$1\" > /dev/null && times", Binary.Path, argument).Ok().Output;
        MatchCollection parts = Regex.Matches(times.Split('\n')[1], @"(\d+)m([\d.]+)s");
        Assert.Equal(2, parts.Count);
        double seconds = 0;
        foreach (Match part in parts)
        {
            seconds += (60 * double.Parse(part.Groups[1].Value, CultureInfo.InvariantCulture))
                + double.Parse(part.Groups[2].Value, CultureInfo.InvariantCulture);
        }
        return 1000 * seconds;
    }

    [Fact]
    public void Help_names_every_role()
    {
        string help = Shell.Fastblock("--help").Ok().Output;
        foreach (string role in (string[])["vstart", "mon", "osd", "nbd", "bench", "status", "health",
            "df", "pool", "image", "session", "pg", "config", "log", "inspect", "fsck"])
        {
            Assert.Matches($@"\n  {role}\b", help);
        }
    }
}
