using System;
using System.Text.Json;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Management;

/// <summary>Answer to a call.</summary>
/// <param name="Id">Id that the caller gave to the call; null = none.</param>
/// <param name="IsError">True if the call was refused.</param>
/// <param name="Write">Writes the result or the error.</param>
internal sealed record RpcAnswer(JsonElement? Id, bool IsError, Action<Utf8JsonWriter> Write)
{
    /// <summary>False for an answer that a batch leaves out: that of a successful call without an id (JSON-RPC 2.0
    /// §4.1). Failures are always answered, as in SPDK.</summary>
    public bool IsWanted => IsError || Id is { ValueKind: not JsonValueKind.Null };

    /// <param name="cause">Gives the codes with which a command would fail.</param>
    public static RpcAnswer Refuse(JsonElement? id, int code, string text, OperatorException? cause = null) =>
        new(id, IsError: true, json =>
        {
            json.WriteStartObject("error");
            json.WriteNumber("code", code);
            json.WriteString("message", text);
            if (cause is not null)
            {
                json.WriteStartObject("data");
                json.WriteString("code", ErrorCodes.TextOf(cause.Reason));
                json.WriteNumber("exit", (int)cause.Code);
                json.WriteEndObject();
            }
            json.WriteEndObject();
        });

    public void WriteTo(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("jsonrpc", "2.0");
        json.WritePropertyName("id");
        if (Id is { } id) { id.WriteTo(json); } else { json.WriteNullValue(); }
        Write(json);
        json.WriteEndObject();
    }
}
