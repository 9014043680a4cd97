using System;
using Xunit;

namespace Fastblock.Tests.Unit.Config;

/// <summary>A test on the TOML project's conformance suite; skipped unless an environment variable names it.</summary>
internal sealed class TomlSuiteFactAttribute : FactAttribute
{
    private const string Variable = "FASTBLOCK_TOML_SUITE";

    public TomlSuiteFactAttribute()
    {
        if (Folder.Length == 0) { Skip = $"{Variable} does not name the folder of toml-test's cases"; }
    }

    /// <summary>The folder that has the list files-toml-1.0.0; empty if none is named.</summary>
    public static string Folder => Environment.GetEnvironmentVariable(Variable) ?? "";
}
