using System;
using System.Buffers;
using System.Collections.Generic;
using System.IO;
using System.Text.Encodings.Web;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Management;

/// <summary>JSON-RPC 2.0 over a unix socket, as SPDK's rpc.py speaks it. Requests follow each other without
/// any framing but JSON's own.</summary>
internal sealed class RpcServer(TcpStreams streams, IRpcMethods methods) : IStreamListener
{
    private const int MaxRequestBytes = (int)Units.MiB;

    /// <summary>Maximum calls of one batch.</summary>
    private const int MaxCalls = 1024;

    // The codes of JSON-RPC 2.0 §5.1; others are negative error numbers, as SPDK gives them.
    private const int ParseError = -32700;
    private const int InvalidRequest = -32600;
    private const int MethodNotFound = -32601;
    private const int InvalidParameters = -32602;
    private const int InternalError = -32603;

    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private TcpListener? _listener;

    /// <summary>Listens on the socket. Every process that can connect can expose images, so only this process's user
    /// may connect.</summary>
    public Errno Listen(string path) =>
        streams.Listen(StreamAddress.OfUnix(path) with { IsPrivate = true }, this, out _listener);

    public void Close() => _listener?.Close();

    /// <summary>Returns the exit code of a command for an error of the server.</summary>
    public static ExitCode CodeOf(int error) => error switch
    {
        InvalidParameters or InvalidRequest or MethodNotFound or ParseError => ExitCode.Usage,
        > -1000 => OperatorException.CodeOf((Errno)(-error)),
        _ => ExitCode.Failed,
    };

    void IStreamListener.OnAccepted(int fd) => _ = streams.Adopt(fd, new Connection(methods));

    private static int CodeOf(ExitCode code) => code switch
    {
        ExitCode.Usage => InvalidParameters,
        ExitCode.NotFound => -(int)Errno.NoDevice,
        ExitCode.Exists => -(int)Errno.Exists,
        ExitCode.WrongState => -(int)Errno.Busy,
        ExitCode.Timeout => -(int)Errno.TimedOut,
        ExitCode.NoConnection => -(int)Errno.NotConnected,
        ExitCode.Permission => -(int)Errno.NotPermitted,
        _ => InternalError,
    };

    private sealed class Connection(IRpcMethods methods) : IStreamHandler
    {
        private readonly ArrayBufferWriter<byte> _input = new();

        public void OnConnected(TcpStream stream) { }

        public void OnFilled(TcpStream stream) { }

        public void OnClosed(TcpStream stream, Errno reason) { }

        public int OnReceived(TcpStream stream, ReadOnlySpan<byte> bytes)
        {
            _input.Write(bytes);
            int done = 0;
            try
            {
                while (TryParse(_input.WrittenSpan[done..], out JsonDocument? request, out int used))
                {
                    done += used;
                    AnswerAsync(stream, request!).Start();
                }
            }
            catch (JsonException wrong)
            {
                Send(stream, RpcAnswer.Refuse(null, ParseError, $"this is no JSON: {wrong.Message}").WriteTo);
                stream.CloseWhenSent(Errno.Protocol);
                return bytes.Length;
            }
            byte[] rest = _input.WrittenSpan[done..].ToArray();
            _input.ResetWrittenCount();
            _input.Write(rest);
            if (rest.Length > MaxRequestBytes) { stream.Close(Errno.Protocol); }
            return bytes.Length;
        }

        private static bool TryParse(ReadOnlySpan<byte> input, out JsonDocument? request, out int used)
        {
            Utf8JsonReader reader = new(input, isFinalBlock: false, state: default);
            bool isWhole = JsonDocument.TryParseValue(ref reader, out request);
            used = isWhole ? (int)reader.BytesConsumed : 0;
            return isWhole;
        }

        private async ReactorTask AnswerAsync(TcpStream stream, JsonDocument request)
        {
            using (request)
            {
                JsonElement root = request.RootElement;
                bool isBatch = root.ValueKind == JsonValueKind.Array && root.GetArrayLength() is > 0 and <= MaxCalls;
                if (isBatch) { await AnswerAllAsync(stream, root); }
                else { Send(stream, (await AnswerToAsync(stream, root)).WriteTo); }
            }
        }

        /// <summary>Runs a batch (JSON-RPC 2.0 §6) in its order: a call may need what the
        /// previous one has created.</summary>
        private async ReactorTask AnswerAllAsync(TcpStream stream, JsonElement calls)
        {
            List<RpcAnswer> answers = [];
            foreach (JsonElement call in calls.EnumerateArray())
            {
                RpcAnswer answer = await AnswerToAsync(stream, call);
                if (answer.IsWanted) { answers.Add(answer); }
            }
            if (answers.Count == 0) { return; }
            Send(stream, json =>
            {
                json.WriteStartArray();
                foreach (RpcAnswer answer in answers) { answer.WriteTo(json); }
                json.WriteEndArray();
            });
        }

        private async ReactorTask<RpcAnswer> AnswerToAsync(TcpStream stream, JsonElement call)
        {
            JsonElement? id = null;
            if (call.ValueKind == JsonValueKind.Object && call.TryGetProperty("id", out JsonElement given))
            {
                id = given;
            }
            try
            {
                return await RunAsync(stream, call, id);
            }
            catch (OperatorException refused)
            {
                return RpcAnswer.Refuse(id, CodeOf(refused.Code), refused.Message, refused);
            }
            catch (Exception wrong) when (wrong is InvalidOperationException or FormatException // invalid text
                or IOException or UnauthorizedAccessException) // a folder that is gone
            {
                return RpcAnswer.Refuse(id, InternalError, wrong.Message);
            }
        }

        private async ReactorTask<RpcAnswer> RunAsync(TcpStream stream, JsonElement call, JsonElement? id)
        {
            if (call.ValueKind != JsonValueKind.Object || !call.TryGetProperty("method", out JsonElement name)
                || name.ValueKind != JsonValueKind.String)
            {
                return RpcAnswer.Refuse(id, InvalidRequest,
                    $"a request is an object with a 'method', or a list of 1 to {MaxCalls} of them");
            }
            string method = name.GetString()!;
            JsonElement? parameters = call.TryGetProperty("params", out JsonElement given) ? given : null;
            long? nanos = call.TryGetProperty(RpcParameters.TimeoutMember, out JsonElement limit)
                && limit.ValueKind is JsonValueKind.Number && limit.TryGetInt32(out int millis) && millis > 0
                ? millis * Units.NanosPerMilli / 10 * 9 : null;
            if (await methods.CallAsync(method, new(parameters, stream) { TimeoutNanos = nanos }) is not { } result)
            {
                return RpcAnswer.Refuse(id, MethodNotFound,
                    $"there is no method '{method}': rpc_get_methods lists them");
            }
            return new RpcAnswer(id, IsError: false, json =>
            {
                json.WritePropertyName("result");
                result(json);
            });
        }

        private static void Send(TcpStream stream, Action<Utf8JsonWriter> write)
        {
            ArrayBufferWriter<byte> buffer = new();
            using (Utf8JsonWriter json = new(buffer, Options)) { write(json); }
            // The client does not read. If one answer were missing, the client would mistake the next one for it.
            if (stream.TrySend(buffer.WrittenSpan) == Errno.Again) { stream.Close(Errno.Again); }
        }
    }
}
