using System;
using System.Globalization;
using System.IO;
using System.Text.Encodings.Web;
using System.Text.Json;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Storage.Inspect;

namespace Fastblock.Roles.Cli.Fsck;

/// <summary>Prints the rows of offline readers as they arrive: a log may have millions. As text, each row is a line; as
/// JSON, all are one list.</summary>
internal sealed class RowPrinter : IDisposable
{
    private const int FlushBytes = 64 << 10;

    private readonly Stream _stdout = Console.OpenStandardOutput();
    private readonly Utf8JsonWriter? _json;
    private readonly StreamWriter? _text;

    public RowPrinter(bool asJson)
    {
        if (!asJson)
        {
            _text = new StreamWriter(_stdout) { NewLine = "\n" };
            return;
        }
        // As in all other output, quotes and letters are not escaped for HTML.
        _json = new Utf8JsonWriter(_stdout,
            new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        _json.WriteStartArray();
    }

    /// <summary>Number of rows of kind "problem" so far.</summary>
    public int Problems { get; private set; }

    public void Print(InspectRow row)
    {
        if (row.Kind == "problem") { Problems++; }
        _text?.WriteLine(row.ToString());
        if (_json is null) { return; }
        _json.WriteStartObject();
        _json.WriteString("kind", row.Kind);
        for (int i = 0; i < row.Fields.Count; i++)
        {
            (string name, string value) = row.Fields[i];
            _json.WritePropertyName(name);
            if (row.IsNumber(i))
            {
                _json.WriteRawValue(value, skipInputValidation: true);
            }
            else
            {
                _json.WriteStringValue(value);
            }
        }
        _json.WriteEndObject();
        if (_json.BytesPending > FlushBytes) { _json.Flush(); }
    }

    /// <summary>Prints a row for a reader that formats its own text. In JSON, each NAME=VALUE of the text is also a
    /// field.</summary>
    public void Print(string kind, string text)
    {
        InspectRow row = new InspectRow(kind).With("text", text);
        foreach (string word in _json is null ? [] : text.Split(' '))
        {
            if (word.Split('=') is not [{ } name, { } value]) { continue; }
            _ = ulong.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)
                ? row.With(name, number) : row.With(name, value);
        }
        Print(row);
    }

    public void Dispose()
    {
        _text?.Dispose();
        if (_json is null) { return; }
        _json.Flush();
        JsonResult.HoldEndOfList(isEmpty: _json.BytesCommitted == 1);
        _json.Dispose();
    }
}
