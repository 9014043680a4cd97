using System.CommandLine;
using System.IO;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Finds the device of this machine's monitor, for commands that work on it.</summary>
internal static class MonDevice
{
    /// <summary>Name of the store on hosts of init and join, beside cluster.mons_file.</summary>
    public const string FileName = "mon.img";

    public static Option<string?> NewOption(string description) => new("--device", "-d")
    {
        Description = $"{description} By default [mon] device, or the store of a host that 'init' or 'join' has made.",
        HelpName = "PATH",
    };

    public static string PathOf(ParseResult parsed, Option<string?> option)
    {
        if (parsed.GetValue(option) is { } named) { return named; }
        FastblockConfig config = CommonOptions.ConfigOf(parsed);
        return config.Mon.Device.Length > 0 ? config.Mon.Device
            : config.Cluster.MonsFile.Length > 0 ? Path.Combine(Path.GetDirectoryName(config.Cluster.MonsFile) ?? "",
                FileName)
            : throw new OperatorException(ExitCode.Usage, "name the monitor's device with --device PATH");
    }
}
