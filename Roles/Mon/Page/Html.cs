using System;
using System.Globalization;
using System.Text;

namespace Fastblock.Roles.Mon.Page;

/// <summary>Turns names and messages into HTML. All results are ASCII, so their lengths are bytes.</summary>
internal static class Html
{
    /// <summary>Escapes a text for an element, or for an attribute in double quotes. A longer text is cut.</summary>
    public static string Of(string text, int charsMax = 400)
    {
        StringBuilder html = new();
        foreach (Rune rune in text.EnumerateRunes())
        {
            if (charsMax-- == 0) { return html.Append("&#8230;").ToString(); }
            _ = rune.Value is < ' ' or (> '~' and < 0xA0) ? html.Append(' ')
                : rune.Value is '<' or '>' or '&' or '"' or > '~'
                    ? html.Append(CultureInfo.InvariantCulture, $"&#{rune.Value};")
                : html.Append((char)rune.Value);
        }
        return html.ToString();
    }

    /// <summary>Escapes a message, and shows each 'fastblock ...' in it as a command.</summary>
    public static string WithCommands(string text)
    {
        string html = Of(text, charsMax: 600);
        int from, to;
        while ((from = html.IndexOf("'fastblock ", StringComparison.Ordinal)) >= 0
            && (to = html.IndexOf('\'', from + 1)) >= 0)
        {
            html = $"{html[..from]}<code>{html[(from + 1)..to]}</code>{html[(to + 1)..]}";
        }
        return html;
    }
}
