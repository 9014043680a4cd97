using System;
using Tomlyn.Syntax;

namespace Fastblock.Roles.Shared.Settings.Toml;

/// <summary>Reads values. Tomlyn reads TOML 1.1: syntax that TOML 1.0 does not allow is refused here.</summary>
internal sealed partial class TomlReader
{
    private TomlNode ReadValue(ValueSyntax value)
    {
        (int line, int column) = PlaceOf(value.Span.Offset);
        return value switch
        {
            StringValueSyntax text => new TomlScalar(TomlKind.Text, TextOf(text), line, column),
            IntegerValueSyntax integer => new TomlScalar(integer.Value, line, column),
            FloatValueSyntax number => new TomlScalar(number.Value, line, column),
            BooleanValueSyntax flag => new TomlScalar(flag.Value, line, column),
            DateTimeValueSyntax time => new TomlScalar(KindOf(time), TextOf(time), line, column),
            InlineTableSyntax table => ReadInlineTable(table, line, column),
            _ => ReadArray((ArraySyntax)value, line, column),
        };
    }

    private TomlArray ReadArray(ArraySyntax syntax, int line, int column)
    {
        TomlArray array = new(line, column, isTableArray: false);
        foreach (ArrayItemSyntax item in syntax.Items) { array.Items.Add(ReadValue(item.Value!)); }
        return array;
    }

    /// <summary>Reads { a = 1, b.c = 2 }: one line, no comma at the end.</summary>
    private TomlTable ReadInlineTable(InlineTableSyntax syntax, int line, int column)
    {
        // Dotted keys may fill the table up to the closing brace. Then the table and all tables
        // that they made are complete.
        TomlTable table = new(TomlTableOrigin.Header, line, column);
        SyntaxNode last = syntax.OpenBrace!;
        foreach (InlineTableItemSyntax item in syntax.Items)
        {
            RequireOneLine(last, item.KeyValue!);
            AddKeyValue(table, item.KeyValue!);
            last = item.KeyValue!;
            if (item.Comma is not null) { RequireOneLine(last, last = item.Comma); }
        }
        RequireOneLine(last, syntax.CloseBrace!);
        if (last is SyntaxToken { TokenKind: TokenKind.Comma })
        {
            throw Fail(last.Span.Offset, "an inline table must not end with a comma");
        }
        Close(table);
        return table;
    }

    private void RequireOneLine(SyntaxNode first, SyntaxNode next)
    {
        if (first.Span.End.Line == next.Span.Start.Line) { return; }
        throw Fail(next.Span.Offset, "an inline table must stay on one line");
    }

    private static void Close(TomlTable table)
    {
        table.Origin = TomlTableOrigin.Inline;
        foreach (string name in table.Names)
        {
            _ = table.TryGet(name, out TomlNode? node);
            if (node is TomlTable { Origin: TomlTableOrigin.Dotted } inner) { Close(inner); }
        }
    }

    private string TextOf(StringValueSyntax text)
    {
        ReadOnlySpan<char> written = text.Token!.Text;
        TokenKind kind = text.Token.TokenKind;
        if (kind == TokenKind.String && written.Contains('\n')) { throw Fail(text.Span.Offset, NoEndOfString); }
        for (int i = 0; i < written.Length && kind is TokenKind.String or TokenKind.StringMulti; i++)
        {
            if (written[i] != '\\') { continue; }
            if (!IsEscape(written[++i..])) { throw Fail(text.Span.Offset + i - 1, UnknownEscape); }
        }
        return WithoutStandIns(text.Value!);
    }

    /// <summary>True if TOML 1.0 has this escape. Only white space may stand before a line end.</summary>
    private static bool IsEscape(ReadOnlySpan<char> behind) =>
        behind[0] is not ('e' or 'x') && (behind[0] is not (' ' or '\t') || behind.TrimStart(" \t")[0] is '\r' or '\n');

    private static TomlKind KindOf(DateTimeValueSyntax time) => time.Kind switch
    {
        SyntaxKind.LocalDateTime => TomlKind.LocalDateTime,
        SyntaxKind.LocalDate => TomlKind.LocalDate,
        SyntaxKind.LocalTime => TomlKind.LocalTime,
        _ => TomlKind.OffsetDateTime,
    };

    /// <summary>Returns the RFC 3339 form with upper-case T and Z; a time must have seconds.</summary>
    private string TextOf(DateTimeValueSyntax time)
    {
        string written = time.Token!.Text!;
        int colon = written.IndexOf(':', StringComparison.Ordinal);
        bool isComplete = colon < 0 || written.AsSpan(colon + 3).StartsWith(":");
        if (!isComplete) { throw Fail(time.Span.Offset, $"'{written}' has no seconds (write 07:32:00)"); }
        return written.ToUpperInvariant().Replace(' ', 'T');
    }
}
