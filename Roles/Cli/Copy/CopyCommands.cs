using System.CommandLine;

namespace Fastblock.Roles.Cli.Copy;

/// <summary>The commands that copy the contents of images, by their parent commands.</summary>
internal static class CopyCommands
{
    public static Command[] OfImage() =>
    [
        FlattenCommand.Create(),
        ImportCommands.CreateImport(), ExportCommands.CreateExport(), ImportCommands.CreateCopy(),
        DiffCommand.Create(), ExportDiffCommand.Create(), ImportDiffCommand.Create(), MergeDiffCommand.Create(),
        CheckDiffCommand.Create(),
    ];

    public static Command[] OfSnap() => [RollbackCommands.CreateForImage()];

    public static Command[] OfGroupSnap() => [RollbackCommands.CreateForGroup()];
}
