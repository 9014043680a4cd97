using System;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Unit.Packages;

/// <summary>The packages of NuGet name their licences, but do not have the texts. So the file "copyright" has them.
/// </summary>
public sealed class LicenceTests
{
    /// <summary>Tools of the build, and the integration with HttpClient that prometheus-net asks for.</summary>
    private const string NotLinked = @"^(Grpc\.Tools|Microsoft\.(NET\.ILLink|DotNet\.ILCompiler)|runtime\."
        + @"|Microsoft\.Extensions\.(?!ObjectPool))";

    [Fact]
    public void Every_library_in_the_executable_has_its_holder_and_its_terms()
    {
        string[] sections = File.ReadAllText(RepositoryFiles.PathOf("Roles", "Setup", "Package", "copyright"))
            .Split("\n== ");
        using JsonDocument assets = JsonDocument.Parse(
            File.ReadAllText(RepositoryFiles.PathOf("artifacts", "obj", "fastblock", "project.assets.json")));
        JsonProperty[] linked = [.. assets.RootElement.GetProperty("libraries").EnumerateObject()
            .Where(library => !Regex.IsMatch(library.Name, NotLinked))];
        Assert.NotEmpty(linked);
        foreach (JsonProperty library in linked)
        {
            string folder = assets.RootElement.GetProperty("packageFolders").EnumerateObject()
                .Select(root => Path.Combine(root.Name, library.Value.GetProperty("path").GetString()!))
                .First(Directory.Exists);
            string spec = File.ReadAllText(Directory.GetFiles(folder, "*.nuspec")[0]);
            string licence = Regex.Match(spec, "<license [^>]*>([^<]+)").Groups[1].Value;
            string holder = Regex.Match(spec, "<copyright>([^<]+)").Groups[1].Value;
            string section = Assert.Single(sections, one => one.StartsWith($"{licence} ==", StringComparison.Ordinal));
            Assert.Matches($"\n{Regex.Escape(library.Name.Split('/')[0])}, .*\n.*{Regex.Escape(holder)}", section);
            Assert.Contains("\"AS IS\"", section, StringComparison.Ordinal);
        }
    }
}
