using System.IO;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>The names by which a server recognises the folder of a vstart cluster.</summary>
internal static class VstartFolder
{
    public const string Settings = "vstart.toml", Logs = "logs";

    /// <returns>The absolute path of the vstart cluster that has this device; null if there is none.</returns>
    public static string? Around(string device)
    {
        string folder = Path.GetDirectoryName(Path.GetFullPath(device)) ?? "/";
        return File.Exists(Path.Combine(folder, Settings)) ? folder : null;
    }
}
