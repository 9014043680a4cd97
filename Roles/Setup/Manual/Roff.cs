using System.Text;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Setup.Manual;

/// <summary>One man page in the making. All texts are plain: no character in them is a request to the
/// formatter.</summary>
internal sealed class Roff
{
    private readonly StringBuilder _page = new();

    /// <param name="summary">The line that 'apropos' shows.</param>
    public Roff(string name, int section, string summary)
    {
        string title = Escape(name.ToUpperInvariant());
        Line($".TH {title} {section} \"\" \"fastblock {ThisAssembly.Version}\" \"fastblock manual\"");
        Line(".nh"); // an option must not be hyphenated
        Line(".ad l");
        Section("NAME");
        Line($"{Escape(name)} \\- {Escape(summary)}");
    }

    public void Section(string title) => Line($".SH {Escape(title)}");

    public void Subsection(string title) => Line($".SS {Escape(title)}");

    public void Paragraph(string text) => Line($".PP\n{Escape(text)}");

    /// <summary>Adds an entry of a list: a bold term, an optional value in italics, and the text below them.</summary>
    public void Item(string term, string value, string text) =>
        Line($".TP\n\\fB{Escape(term)}\\fR{(value.Length > 0 ? $" \\fI{Escape(value)}\\fR" : "")}\n{Escape(text)}");

    /// <summary>Adds a line of a shell or of a file. A long one continues indented.</summary>
    public void Code(string line) => Line($".PP\n.in +4n\n.ti -4n\n{Escape(line)}\n.in");

    public override string ToString() => _page.ToString();

    /// <summary>Keeps hyphens and quotes as they are typed, so that they can be pasted into a shell.</summary>
    internal static string Escape(string text)
    {
        StringBuilder escaped = new(text.StartsWith('.') ? "\\&" : "");
        foreach (char letter in text)
        {
            _ = letter switch
            {
                '\\' => escaped.Append("\\e"),
                '-' => escaped.Append("\\-"),
                '\'' => escaped.Append("\\(aq"),
                '"' => escaped.Append("\\(dq"),
                '`' => escaped.Append("\\(ga"),
                '~' => escaped.Append("\\(ti"),
                '^' => escaped.Append("\\(ha"),
                '\n' => escaped.Append(' '),
                _ => escaped.Append(letter),
            };
        }
        return escaped.ToString();
    }

    private void Line(string text) => _page.Append(text).Append('\n');
}
