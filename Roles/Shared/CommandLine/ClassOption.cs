using System.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>The option --class of the commands that make OSDs.</summary>
internal static class ClassOption
{
    public static Option<string?> Option { get; } = new("--class")
    {
        Description = "Device class of each new OSD: nvme, ssd, hdd, or a name of your own. Default: as detected.",
        HelpName = "NAME",
    };

    /// <returns>Empty if the OSD detects its class.</returns>
    public static string Of(ParseResult parsed) => parsed.GetValue(Option) switch
    {
        null or "" => "",
        "any" => throw new OperatorException(ExitCode.Usage,
            "--class any: pools use this word for all classes, so choose another name"),
        { } name => ImageSpec.ParseName(name, "class"),
    };
}
