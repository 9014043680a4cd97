using System;
using System.Collections.Generic;
using System.Reflection;
using System.Text;
using Fastblock.Roles.Cli;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

public sealed class HealthCodeTests
{
    [Fact]
    public void The_manual_explains_every_health_code()
    {
        StringBuilder list = new("\n");
        foreach (HealthCode code in HealthCode.All)
        {
            string meaning = code.Summary.Replace("{0}", "N", StringComparison.Ordinal)
                .Replace("{1}", "M", StringComparison.Ordinal);
            string level = HealthCommand.NameOf(code.Level);
            string advice = code.Advice.Replace(HealthCode.RoomPage,
                $"[{HealthCode.RoomPage}](../{HealthCode.RoomPage["docs/".Length..]})", StringComparison.Ordinal);
            list.Append(Markdown.Item($"`{code.Name}` ({level}): {meaning}. Advice: {advice}."));
        }
        GeneratedParts.CheckPart(RepositoryFiles.PathOf("docs", "reference", "health.md"), "health", $"{list}\n");
    }

    [Fact]
    public void The_list_has_every_code_once_and_each_says_what_to_do()
    {
        HashSet<string> names = [];
        foreach (HealthCode code in HealthCode.All)
        {
            Assert.True(names.Add(code.Name), code.Name);
            Assert.Matches("^[A-Z]+(_[A-Z]+)+$", code.Name);
            Assert.NotEmpty(code.Advice);
            Assert.True(code.Advice.Split([". ", "; "], StringSplitOptions.None).Length <= 3,
                $"the advice of {code.Name} has over three sentences: further cases belong in its guide");
        }
        int fields = 0;
        foreach (FieldInfo field in typeof(HealthCode).GetFields(BindingFlags.Public | BindingFlags.Static))
        {
            fields += field.FieldType == typeof(HealthCode) ? 1 : 0;
        }
        Assert.Equal(fields, names.Count);
    }
}
