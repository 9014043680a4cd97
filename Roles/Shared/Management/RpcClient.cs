using System;
using System.Buffers;
using System.Net.Sockets;
using System.Text.Json;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Management;

/// <summary>Calls an <see cref="RpcServer"/>. Blocks. A refusal becomes
/// an <see cref="OperatorException"/> with the server's text.</summary>
internal sealed class RpcClient : IDisposable
{
    private const int MaxAnswerBytes = 64 << 20;

    private readonly Socket _socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly string _peer;
    private readonly int _timeoutMillis;
    private int _id;

    /// <param name="server">The command that listens, for messages.</param>
    /// <param name="option">Its option that sets the path.</param>
    public RpcClient(string path, TimeSpan timeout, string server = "vhost", string option = "--socket-dir")
    {
        _peer = $"'fastblock {server}' at {path}";
        _socket.ReceiveTimeout = _timeoutMillis = (int)Math.Clamp(timeout.TotalMilliseconds, 1, int.MaxValue);
        try
        {
            _socket.Connect(new UnixDomainSocketEndPoint(path));
        }
        catch (SocketException refused)
        {
            _socket.Dispose();
            if (refused.SocketErrorCode == SocketError.AccessDenied)
            {
                throw new OperatorException(ExitCode.Permission,
                    $"{path} is not for this user: run the command as the user of 'fastblock {server}', or as root");
            }
            throw new OperatorException(ExitCode.NoConnection,
                $"no server listens on {path} ({refused.SocketErrorCode}): is 'fastblock {server}' running, and with "
                    + $"this {option}?")
            { Reason = ErrorCode.NoService };
        }
    }

    /// <returns>The result, which the caller disposes of.</returns>
    public JsonDocument Call(string method, Action<Utf8JsonWriter> parameters)
    {
        ArrayBufferWriter<byte> request = new();
        using (Utf8JsonWriter json = new(request))
        {
            json.WriteStartObject();
            json.WriteString("jsonrpc", "2.0");
            json.WriteNumber("id", ++_id);
            json.WriteString("method", method);
            json.WriteNumber(RpcParameters.TimeoutMember, _timeoutMillis);
            json.WriteStartObject("params");
            parameters(json);
            json.WriteEndObject();
            json.WriteEndObject();
        }
        try
        {
            _ = _socket.Send(request.WrittenSpan);
            return Receive();
        }
        catch (SocketException failure)
        {
            bool isLate = failure.SocketErrorCode is SocketError.TimedOut or SocketError.WouldBlock;
            throw new OperatorException(isLate ? ExitCode.Timeout : ExitCode.NoConnection,
                $"{_peer} did not answer ({failure.SocketErrorCode}); the change may have been made");
        }
    }

    public void Dispose() => _socket.Dispose();

    private JsonDocument Receive()
    {
        ArrayBufferWriter<byte> answer = new();
        JsonDocument? document;
        while (true)
        {
            int count = _socket.Receive(answer.GetSpan(4096));
            if (count == 0)
            {
                throw new OperatorException(ExitCode.NoConnection, $"{_peer} has closed the connection");
            }
            answer.Advance(count);
            Utf8JsonReader reader = new(answer.WrittenSpan, isFinalBlock: false, state: default);
            if (JsonDocument.TryParseValue(ref reader, out document)) { break; }
            if (answer.WrittenCount > MaxAnswerBytes) { throw new JsonException("the answer has no end"); }
        }
        if (!document.RootElement.TryGetProperty("error", out JsonElement error)) { return document; }
        using (document)
        {
            string text = error.GetProperty("message").GetString()!;
            throw error.TryGetProperty("data", out JsonElement data)
                ? new OperatorException((ExitCode)data.GetProperty("exit").GetInt32(), text)
                { Reason = ErrorCodes.Parse(data.GetProperty("code").GetString()) }
                : new OperatorException(RpcServer.CodeOf(error.GetProperty("code").GetInt32()), text);
        }
    }
}
