using System.Text;

namespace Fastblock.Roles.Shared.Errors;

/// <summary>Quotes words of commands that are printed to be copied into a shell.</summary>
internal static class ShellText
{
    /// <summary>Returns the word as a shell must get it. Messages put commands in single quotes, and people copy those,
    /// too. So a word that could run something gets backslashes, which also hold there.</summary>
    public static string Quote(string word)
    {
        bool isSafe = word.Length > 0, isHarmless = true;
        foreach (char c in word)
        {
            isSafe &= IsSafe(c);
            isHarmless &= IsSafe(c) || c is ' ' or '?' or '*' or '=' or '~' or '[' or ']' or > '\u009f';
        }
        if (isSafe) { return word; }
        if (isHarmless) { return $"'{word}'"; }
        StringBuilder text = new();
        foreach (char c in word)
        {
            _ = IsSafe(c) || c > '\u009f' ? text.Append(c)
                : char.IsControl(c) ? text.Append($"$'\\u{(int)c:x4}'") : text.Append('\\').Append(c);
        }
        return text.ToString();
    }

    private static bool IsSafe(char c) =>
        char.IsAsciiLetterOrDigit(c) || c is '/' or '.' or '-' or '_' or ':' or ',' or '+' or '@' or '%';
}
