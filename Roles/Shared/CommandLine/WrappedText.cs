using System;
using System.Collections.Generic;
using System.Text;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>A page of text whose lines break at spaces. Only a word that is too long exceeds the width.</summary>
internal sealed class WrappedText(int width)
{
    private const string Indent = "  ";
    private const int GapColumns = 2;

    private readonly StringBuilder _text = new();

    /// <summary>Begins a section, after an empty line.</summary>
    public void Heading(string title) => _text.Append('\n').Append(title).Append(":\n");

    /// <summary>Adds a paragraph, after an empty line unless it is the first.</summary>
    public void Paragraph(string text)
    {
        if (_text.Length > 0) { _ = _text.Append('\n'); }
        Fill("", "", text.Split(' '));
    }

    /// <summary>Adds words to a section. A line never breaks within one of them.</summary>
    public void Words(IEnumerable<string> words) => Fill(Indent, Indent, words);

    /// <summary>Returns the column at which the texts of these terms begin. A term that takes more than a third of the
    /// width does not count: its text begins on the next line.</summary>
    public int ColumnFor(IEnumerable<string> terms)
    {
        int column = 3 * Indent.Length;
        foreach (string term in terms)
        {
            if (term.Length <= width / 3) { column = Math.Max(column, Indent.Length + term.Length + GapColumns); }
        }
        return column;
    }

    /// <summary>Adds a term, and its text from <paramref name="column"/> on.</summary>
    public void Item(string term, string text, int column)
    {
        string head = Indent + term, margin = new(' ', column);
        bool fits = head.Length + GapColumns <= column;
        if (!fits) { Words(term.Split(' ')); }
        Fill(fits ? head.PadRight(column) : margin, margin, text.Split(' '));
    }

    /// <summary>Adds a line of a shell that can still be pasted: it continues after a backslash, never within quotes.
    /// A comment that does not fit gets lines of its own, before the command.</summary>
    public void ShellLine(string line)
    {
        if (Indent.Length + line.Length <= width)
        {
            _ = _text.Append(Indent).Append(line).Append('\n');
            return;
        }
        List<string> words = ShellWords(line, out string comment);
        if (comment.Length > 0) { Fill(Indent + "# ", Indent + "# ", comment.Split(' ')); }
        Fill(Indent, Indent + Indent + Indent, words, continuation: " \\");
    }

    public override string ToString() => _text.ToString();

    /// <summary>Splits a line at spaces outside of quotes. An option stays with the word after it, if that is no
    /// option and both are short.</summary>
    private List<string> ShellWords(string line, out string comment)
    {
        List<string> words = [];
        char quote = '\0';
        int begin = 0;
        comment = "";
        for (int at = 0; at <= line.Length; at++)
        {
            char letter = at < line.Length ? line[at] : ' ';
            if (quote != '\0' && at < line.Length) { quote = letter == quote ? '\0' : quote; }
            else if (letter is '\'' or '"') { quote = letter; }
            else if (letter == '#' && at == begin)
            {
                comment = line[(at + 1)..].Trim();
                break;
            }
            else if (letter == ' ')
            {
                string word = line[begin..at];
                begin = at + 1;
                if (word.Length == 0) { continue; }
                bool isValue = words is [.., ['-', '-', ..] last] && !last.Contains(' ', StringComparison.Ordinal)
                    && word[0] is not ('-' or '|') && last.Length + word.Length < width / 2;
                if (isValue) { words[^1] += " " + word; } else { words.Add(word); }
            }
        }
        return words;
    }

    /// <param name="first">Begins the first line.</param>
    /// <param name="margin">Begins each further line.</param>
    /// <param name="continuation">Ends each line but the last.</param>
    private void Fill(string first, string margin, IEnumerable<string> words, string continuation = "")
    {
        string line = first;
        bool isEmpty = true;
        foreach (string word in words)
        {
            if (!isEmpty && line.Length + 1 + word.Length + continuation.Length > width)
            {
                _ = _text.Append(line).Append(continuation).Append('\n');
                (line, isEmpty) = (margin, true);
            }
            line += isEmpty ? word : " " + word;
            isEmpty = false;
        }
        _ = _text.Append(line.TrimEnd()).Append('\n');
    }
}
