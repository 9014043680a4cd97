using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Prints <c>fastblock --version</c>, with <c>--json</c> for scripts.</summary>
internal static class VersionOutput
{
    /// <returns>False if the arguments ask for something else.</returns>
    public static bool TryPrint(string[] args)
    {
        bool isAsked = false, json = false;
        foreach (string arg in args)
        {
            switch (arg)
            {
                case "--version": isAsked = true; break;
                case "--json": json = true; break;
                default: return false;
            }
        }
        if (!isAsked) { return false; }
        CommandOutput.Print(json, writer =>
        {
            writer.WriteStartObject();
            writer.WriteString("version", ThisAssembly.Version);
            writer.WriteString("commit", ThisAssembly.Commit);
            writer.WriteString("framework", RuntimeInformation.FrameworkDescription);
            writer.WriteString("architecture", RuntimeInformation.ProcessArchitecture.ToString().ToLowerInvariant());
            writer.WriteBoolean("native", !RuntimeFeature.IsDynamicCodeSupported);
            writer.WriteEndObject();
        }, output => output.WriteLine($"fastblock {ThisAssembly.Version}"));
        JsonResult.Print();
        return true;
    }
}
