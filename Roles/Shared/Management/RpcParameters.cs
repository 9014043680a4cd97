using System;
using System.Collections.Generic;
using System.Text.Json;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Management;

/// <summary>The parameters of a call by name. A wrong or unknown one refuses the call: a caller that misspells
/// "readonly" would get a writable disk.</summary>
internal sealed class RpcParameters
{
    /// <summary>Stands beside "params", where older servers do not look.</summary>
    public const string TimeoutMember = "timeout_ms";

    private readonly Dictionary<string, JsonElement> _given = new(StringComparer.Ordinal);
    private readonly TcpStream _caller;

    /// <param name="parameters">An object, or nothing.</param>
    public RpcParameters(JsonElement? parameters, TcpStream caller)
    {
        _caller = caller;
        if (parameters is not { } given) { return; }
        if (given.ValueKind != JsonValueKind.Object) { throw Wrong("'params' must be an object"); }
        foreach (JsonProperty property in given.EnumerateObject())
        {
            // null: the caller of rpc.py did not set it
            if (property.Value.ValueKind != JsonValueKind.Null) { _given[property.Name] = property.Value; }
        }
    }

    /// <summary>Time for the call: most of what its caller waits, so that a refusal still reaches it. Null = the caller
    /// has not told.</summary>
    public long? TimeoutNanos { get; init; }

    /// <summary>True if the caller is still connected.</summary>
    public bool IsAwaited => _caller.IsOpen;

    public string? Text(string name) => _given.Remove(name, out JsonElement value) ? TextOf(name, value) : null;

    public IReadOnlyList<string>? Texts(string name)
    {
        if (!_given.Remove(name, out JsonElement list)) { return null; }
        if (list.ValueKind != JsonValueKind.Array) { throw Wrong($"'{name}' must be a list"); }
        List<string> texts = [];
        foreach (JsonElement value in list.EnumerateArray()) { texts.Add(TextOf(name, value)); }
        return texts;
    }

    /// <summary>Takes a group of parameters. The caller ends it, too.</summary>
    public RpcParameters Group(string name) => new(_given.Remove(name, out JsonElement value) ? value
        : throw Wrong($"'{name}' is missing"), _caller);

    /// <summary>Drops parameters that have no meaning here.</summary>
    public void Ignore(params ReadOnlySpan<string> names)
    {
        foreach (string name in names) { _ = _given.Remove(name); }
    }

    public string RequiredText(string name) => Text(name) ?? throw Wrong($"'{name}' is missing");

    public bool Flag(string name) =>
        _given.Remove(name, out JsonElement value) && (value.ValueKind is JsonValueKind.True or JsonValueKind.False
        ? value.GetBoolean() : throw Wrong($"'{name}' must be true or false"));

    public long? Number(string name) => !_given.Remove(name, out JsonElement value) ? null
        : value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out long number) && number >= 0 ? number
            : throw Wrong($"'{name}' must be a whole number");

    /// <summary>Refuses parameters that the method did not read. Call it after reading all known ones.</summary>
    public void End()
    {
        foreach (string name in _given.Keys) { throw Wrong($"there is no parameter '{name}'"); }
    }

    private static string TextOf(string name, JsonElement value) =>
        value.ValueKind == JsonValueKind.String ? value.GetString()! : throw Wrong($"'{name}' must be a string");

    private static OperatorException Wrong(string text) => new(ExitCode.Usage, text);
}
