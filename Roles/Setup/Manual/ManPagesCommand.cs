using System.CommandLine;
using System.IO;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup.Manual;

/// <summary><c>fastblock manual</c>: writes the man pages of this executable.</summary>
internal static class ManPagesCommand
{
    public static Command Create()
    {
        Argument<string> folder = new("DIR") { Description = "Gets the folders man1 and man5; pages are replaced." };
        ManualCommand manual = new("manual", "Write a man page for each command, and fastblock.toml(5).",
            "fastblock manual /usr/local/share/man");
        manual.Arguments.Add(folder);
        return manual.Does(parsed =>
        {
            string top = parsed.GetRequiredValue(folder);
            if (top.Length == 0) { throw new OperatorException(ExitCode.Usage, "manual: name a folder"); }
            int pages = 0;
            foreach ((string name, string text) in ManPages.All(parsed.RootCommandResult.Command))
            {
                string section = Directory.CreateDirectory(Path.Combine(top, $"man{name[^1]}")).FullName;
                File.WriteAllText(Path.Combine(section, name), text);
                pages++;
            }
            CommandOutput.Print(parsed.GetValue(CommonOptions.Json), writer =>
            {
                writer.WriteStartObject();
                writer.WriteString("folder", top);
                writer.WriteNumber("pages", pages);
                writer.WriteEndObject();
            }, output => output.WriteLine($"{pages} pages in {top}"));
            return ExitCode.Ok;
        });
    }
}
