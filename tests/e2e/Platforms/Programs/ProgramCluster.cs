using System;
using System.Text.Json.Nodes;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Cli;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms.Programs;

/// <summary>A small cluster, called as a program calls it.</summary>
public sealed class ProgramCluster : IDisposable
{
    internal VstartCluster Cluster { get; } = VstartCluster.Start("--osds", "1", "--size", "512M", "--pgs", "2");

    /// <summary>Returns the words of a command with --json. DIR stands for the cluster's folder.</summary>
    internal string[] Words(string line) => Array.ConvertAll($"{line} --json -c DIR/fastblock.toml".Split(' '),
        word => word.Replace("DIR", Cluster.Root, StringComparison.Ordinal));

    internal CommandResult Run(string line) => Shell.Fastblock(Words(line));

    internal JsonNode Ok(string line) => JsonNode.Parse(Run(line).Ok().Output)!;

    internal JsonNode Fails(string line, int exit, string code)
    {
        CommandResult result = Run(line);
        Assert.True((result.Code, CodeOf(result)) == (exit, code), $"{exit} and {code} were expected: {result}");
        return JsonNode.Parse(result.Output)!;
    }

    /// <summary>Requires one document, with a message and a code that the manual lists; "" = success.</summary>
    internal static string CodeOf(CommandResult result)
    {
        Assert.True(result.Output.Length > 0, $"no JSON: {result}");
        JsonNode document = JsonNode.Parse(result.Output)!;
        if (result.Code == 0) { return ""; }
        JsonNode? error = (document is JsonArray list ? list[^1]! : document)["error"];
        Assert.True(error?["message"]?.ToString() is { Length: > 0 }, $"no error: {result}");
        Assert.Contains($"{error["code"]}", ErrorCodeTests.Listed);
        return $"{error["code"]}";
    }

    public void Dispose() => Cluster.Dispose();
}
