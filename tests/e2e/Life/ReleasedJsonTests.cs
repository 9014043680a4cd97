using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Cli;
using Xunit;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Goal: scripts find every field of --json where a release has put it, and of the same type. Method: the
/// lines "json COMMAND: PATH=TYPE..." of the released list run in their order on one cluster.</summary>
[Collection(E2eCollection.Name)]
public sealed class ReleasedJsonTests
{
    [Fact]
    public void Every_released_field_is_in_its_place()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4", "--nvmf");
        cluster.UntilClean();
        foreach ((string command, string[] fields) in ReleasedNames.Of("json"))
        {
            JsonElement output = cluster.Cli([.. command.Replace("DIR", cluster.Root, StringComparison.Ordinal)
                .Split(' '), "--json", "--timeout", "120"]).Json();
            Assert.All(fields.Select(field => field.Split('=')), field => Assert.True(
                Has(output, field[0].Split('/'), field[1]), $"'{command}' has no {field[1]} at {field[0]}: {output}"));
        }
    }

    /// <summary>True if the path leads to a value of the type. Null and an empty list stand for any value.</summary>
    /// <param name="path">Names of fields; * stands for the elements of a list, + for at least one.</param>
    private static bool Has(JsonElement at, string[] path, string type)
    {
        if (at.ValueKind is JsonValueKind.Null) { return !path.Contains("+"); }
        if (path.Length == 0) { return type == "any" || type == TypeOf(at); }
        if (path[0] is not ("*" or "+"))
        {
            return at.ValueKind is JsonValueKind.Object && at.TryGetProperty(path[0], out JsonElement field)
                && Has(field, path[1..], type);
        }
        if (at.ValueKind is not JsonValueKind.Array) { return false; }
        List<JsonElement> elements = [.. at.EnumerateArray()];
        return (elements.Count == 0 && path[0] == "*") || elements.Exists(element => Has(element, path[1..], type));
    }

    private static string TypeOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Number => "number",
        JsonValueKind.String => "text",
        JsonValueKind.Array => "list",
        JsonValueKind.Object => "object",
        _ => "flag",
    };
}
