using System;
using System.Buffers;
using System.Collections.Generic;
using System.IO;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Prints a command's result to stdout: one JSON document with --json, else text. Everything else (progress,
/// warnings, errors) goes to stderr, so that stdout can be piped.</summary>
internal static class CommandOutput
{
    // The output goes to programs and terminals, never into a web page: quotes and letters are not escaped for HTML.
    private static readonly JsonWriterOptions JsonOptions = new()
    {
        Indented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Prints the result in the requested form. JSON appears when the command ends.</summary>
    public static void Print(bool asJson, Action<Utf8JsonWriter> json, Action<TextWriter> text)
    {
        if (asJson) { JsonResult.Hold(Encode(json, JsonOptions)); }
        else { text(Console.Out); }
        Console.Out.Flush();
    }

    /// <summary>Prints a result that is one object, or one line.</summary>
    public static void PrintObject(bool asJson, Action<Utf8JsonWriter> fields, string line) =>
        Print(asJson, json => WriteObject(json, fields), output => output.WriteLine(line));

    /// <summary>Prints a list of objects, or a table with a row for each.</summary>
    public static void PrintList<T>(bool asJson, IEnumerable<T> items, Action<Utf8JsonWriter, T> fields,
        TextTable table, Func<T, string[]> row) => Print(asJson, json =>
        {
            json.WriteStartArray();
            foreach (T item in items) { WriteObject(json, _ => fields(json, item)); }
            json.WriteEndArray();
        }, output =>
        {
            foreach (T item in items) { table.Add(row(item)); }
            table.WriteTo(output);
        });

    public static void WriteStrings(Utf8JsonWriter json, string name, IEnumerable<string> values)
    {
        json.WriteStartArray(name);
        foreach (string value in values) { json.WriteStringValue(value); }
        json.WriteEndArray();
    }

    private static void WriteObject(Utf8JsonWriter json, Action<Utf8JsonWriter> fields)
    {
        json.WriteStartObject();
        fields(json);
        json.WriteEndObject();
    }

    /// <summary>Prints one JSON document of a stream, on one line.</summary>
    public static void PrintJsonLine(Action<Utf8JsonWriter> json)
    {
        JsonResult.Hold(Encode(json, JsonOptions with { Indented = false }));
        JsonResult.Print();
    }

    private static ReadOnlyMemory<byte> Encode(Action<Utf8JsonWriter> write, JsonWriterOptions options)
    {
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter writer = new(buffer, options)) { write(writer); }
        return buffer.WrittenMemory;
    }
}
