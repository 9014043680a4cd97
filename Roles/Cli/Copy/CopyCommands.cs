using System.CommandLine;

namespace Fastblock.Roles.Cli.Copy;

/// <summary>The commands that copy the contents of images, by their parent commands.</summary>
internal static class CopyCommands
{
    public static Command[] OfImage() => [];

    public static Command[] OfSnap() => [];

    public static Command[] OfGroupSnap() => [];
}
