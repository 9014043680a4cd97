using System;
using System.Collections.Generic;
using System.Text;

namespace Fastblock.Roles.Shared.Errors;

/// <summary>Keeps keys out of errors. An error repeats the word that was wrong, and that word may be a key in the place
/// of a file or a name. Errors end up in journals, tickets and chats.</summary>
internal static class SecretWords
{
    public const string Hidden = "(hidden)";

    /// <summary>Shorter runs of base64 digits are ordinary words.</summary>
    private const int MinChars = 24;

    /// <summary>Beginnings of client keys, tokens, image keys and the secrets of NVMe.</summary>
    private static readonly string[] Marks =
        ["fastblock-key-1:", "PRIVATE KEY-", "fastblock-image-key", "fastblock-data-key", "DHHC-1:", "NVMeTLSkey-1:"];

    /// <summary>Replaces each long word that follows the mark of a key, in the text or in an argument.</summary>
    /// <param name="arguments">Of the command. The text may have only a part of one.</param>
    public static string Hide(string text, IReadOnlyList<string> arguments)
    {
        List<string> secrets = [];
        foreach (string source in (IEnumerable<string>)[text, .. arguments])
        {
            foreach (string mark in Marks)
            {
                int at = source.IndexOf(mark, StringComparison.Ordinal);
                if (at >= 0) { secrets.Add(source[(at + mark.Length)..]); }
            }
        }
        if (secrets.Count == 0) { return text; }
        StringBuilder safe = new();
        for (int at = 0; at < text.Length;)
        {
            int end = at;
            while (end < text.Length && IsDigit(text[end])) { end++; }
            string word = text[at..Math.Max(end, at + 1)];
            bool isSecret = word.Length >= MinChars
                && secrets.Exists(secret => secret.Contains(word[^MinChars..], StringComparison.Ordinal));
            _ = safe.Append(isSecret ? Hidden : word);
            at += word.Length;
        }
        return safe.ToString();
    }

    private static bool IsDigit(char c) => char.IsAsciiLetterOrDigit(c) || c is '+' or '/' or '=' or '-' or '_';
}
