using System;
using System.Buffers;
using Tomlyn.Syntax;

namespace Fastblock.Roles.Shared.Settings.Toml;

/// <summary>Describes the mistakes of a text, in words for people who write settings.</summary>
internal sealed partial class TomlReader
{
    private const string TooLarge = "the number does not fit into a 64-bit integer";
    private const string NoEndOfString = "the string does not end: a quote is missing";
    private const string UnknownEscape = "unknown escape; a backslash itself is written \\\\";

    /// <summary>U+FFFD stands where an editor lost a letter. Tomlyn refuses it and gets another character.</summary>
    private const char LostLetter = '\uFFFD', StandIn = '\uFDD0';

    private static readonly SearchValues<char> WordEnds = SearchValues.Create(" \t\r\n,]}#");

    /// <summary>Parts of Tomlyn's messages, each with the text that replaces it.</summary>
    private static readonly (string Part, string Told)[] Words =
    [
        ("while expecting token `newline`", "only a comment may follow here on this line"),
        ("while expecting a value", "a value was expected"),
        ("Expecting `=` after a key", "'=' after a key was expected"),
        ("while expecting `]", "']' at the end of a section name was expected"),
        ("for a base key", "a key was expected"),
        ("Unexpected token [", "a key was expected"),
        ("to separate items in an array", "',' or ']' in a list was expected"),
        ("Expecting a closing `]` for an array", "',' or ']' in a list was expected"),
        ("Invalid newline in a string", NoEndOfString),
        ("Unexpected escape character", UnknownEscape),
    ];

    private static string WithStandIns(string text) => text.Replace(LostLetter, StandIn);

    private static string WithoutStandIns(string text) => text.Replace(StandIn, LostLetter);

    /// <summary>Refuses control characters other than tabs and line ends, and a second byte order mark.</summary>
    private void RefuseForbiddenCharacters()
    {
        if (_text.StartsWith('\uFEFF')) { throw Fail(0, "a key was expected"); }
        for (int i = 0; i < _text.Length; i++)
        {
            bool isLineEnd = _text[i] == '\n' || (_text[i] == '\r' && i + 1 < _text.Length && _text[i + 1] == '\n');
            if (_text[i] is (< ' ' and not '\t') or '\u007f' && !isLineEnd)
            {
                throw Fail(i, "a control character is not allowed; in a string write \\uXXXX");
            }
        }
    }

    /// <summary>Picks the first in the text, or none. Tomlyn lists those of its lexer last.</summary>
    private ReaderException? FirstMistake(DocumentSyntax document)
    {
        DiagnosticMessage? first = null;
        foreach (DiagnosticMessage other in document.Diagnostics)
        {
            // Tomlyn overlooks some line ends behind a backslash. TextOf checks all escapes again.
            if (other.Message.StartsWith("Invalid escape `\\`", StringComparison.Ordinal)) { continue; }
            // Tomlyn gives the end of the text the place 0 when it reaches it a second time.
            first ??= other;
            if (other.Span.Offset > 0 && other.Span.Offset < first.Span.Offset) { first = other; }
        }
        if (first is null) { return null; }
        int at = Math.Min(first.Span.Offset, _text.Length);
        if (first.Message.Contains("Unable to parse integer", StringComparison.Ordinal)
            || first.Message.Contains("greater than the maximum 64-bit", StringComparison.Ordinal))
        {
            return Fail(at, TooLarge);
        }
        if (TryNoValue(BeginOfValue(document, at), at) is { } noValue) { return noValue; }
        foreach ((string part, string told) in Words)
        {
            if (first.Message.Contains(part, StringComparison.Ordinal)) { return Fail(at, told); }
        }
        return Fail(at, first.Message);
    }

    /// <summary>Finds where the value of the last key before <paramref name="at"/> begins; -1 without one.</summary>
    private int BeginOfValue(DocumentSyntax document, int at)
    {
        int begin = -1;
        foreach (KeyValueSyntax item in document.KeyValues) { Look(item); }
        foreach (TableSyntaxBase section in document.Tables)
        {
            foreach (KeyValueSyntax item in section.Items) { Look(item); }
        }
        while (begin >= 0 && begin < at && _text[begin] is ' ' or '\t') { begin++; }
        return begin;

        void Look(KeyValueSyntax item)
        {
            if (item.EqualToken is { } equal && equal.Span.Offset < at) { begin = equal.Span.Offset + 1; }
        }
    }

    /// <summary>Explains a missing value, or a path, name or address without quotes. Null for other mistakes.</summary>
    private ReaderException? TryNoValue(int begin, int at)
    {
        if (begin < 0) { return null; }
        int start = at;
        while (start > begin && !WordEnds.Contains(_text[start - 1]) && _text[start - 1] != '[') { start--; }
        bool isInList = begin < at && _text[begin] == '[';
        if (start != begin && !isInList) { return null; }
        ReadOnlySpan<char> rest = _text.AsSpan(start);
        int length = rest.IndexOfAny(WordEnds);
        rest = rest[..Math.Min(length < 0 ? rest.Length : length, 60)];
        if (rest.Length == 0) { return isInList ? null : Fail(start, "a value was expected"); }
        if (char.IsWhiteSpace(rest[0]))
        {
            string code = $"U+{(int)rest[0]:X4}";
            return Fail(start, $"a special space ({code}) stands where the value begins: type a plain one");
        }
        bool isBehind = at == start + rest.Length;
        if (isBehind || rest.IndexOfAny("\"'{[=") >= 0) { return null; }
        return Fail(start, $"'{rest}' is not a value (texts need quotes: \"...\")");
    }
}
