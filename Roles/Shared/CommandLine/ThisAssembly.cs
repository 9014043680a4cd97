using System.Reflection;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Version of this build.</summary>
internal static class ThisAssembly
{
    /// <summary>The version of fastblock.csproj, or the one that the build has named with -p:Version=.</summary>
    public static string Version { get; } = Whole.Split('+')[0];

    /// <summary>The commit that was built; null if the build did not come from a repository.</summary>
    public static string? Commit => Whole.Split('+') is [_, string commit] ? commit : null;

    /// <summary>The version, and the commit after a plus sign.</summary>
    private static string Whole =>
        typeof(ThisAssembly).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
            ?? "unknown";
}
