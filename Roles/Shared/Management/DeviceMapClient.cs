using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Text.Json;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Management;

/// <summary>Calls `fastblock map serve`, from any thread. Each call has its own connection, blocks, and may be
/// repeated. Every failure is an <see cref="OperatorException"/>.</summary>
/// <param name="timeout">For each call.</param>
internal sealed class DeviceMapClient(string socket, TimeSpan timeout)
{
    /// <summary>Returns the checked path of the service's socket.</summary>
    /// <param name="named">Value of an option; null = none was given.</param>
    public static string SocketOf(string? named)
    {
        string path = named ?? (Environment.GetEnvironmentVariable("FASTBLOCK_MAP_SOCKET") is { Length: > 0 } set ? set
            : "/run/fastblock-map/map.sock");
        return Encoding.UTF8.GetByteCount(path) is > 0 and <= SocketAddress.MaxUnixPathBytes ? path
            : throw new OperatorException(ExitCode.Usage,
                $"socket path '{path}': must have 1 to {SocketAddress.MaxUnixPathBytes} bytes");
    }

    /// <summary>Maps an image, and returns when its device can be used.</summary>
    public DeviceMapRow Add(DeviceMapRequest request) => Call("map_add", request.WriteFields, DeviceMapRow.Read);

    /// <summary>Unmaps an image. Succeeds also if it is not mapped.</summary>
    /// <param name="cluster">Uuid of the cluster that the caller means; null = any.</param>
    public void Remove(string image, bool force = false, string? cluster = null) => _ = Call("map_remove", json =>
    {
        json.WriteString("image", image);
        json.WriteBoolean("force", force);
        if (cluster is not null) { json.WriteString("cluster", cluster); }
    }, _ => true);

    public List<DeviceMapRow> List() =>
        Call("map_list", _ => { }, rows => rows.EnumerateArray().Select(DeviceMapRow.Read).ToList());

    public DeviceMapHost Host() => Call("map_host", _ => { }, DeviceMapHost.Read);

    public T Call<T>(string method, Action<Utf8JsonWriter> parameters, Func<JsonElement, T> read)
    {
        using RpcClient client = new(SocketOf(socket), timeout, "map serve", "--socket");
        try
        {
            using JsonDocument answer = client.Call(method, parameters);
            return read(answer.RootElement.GetProperty("result"));
        }
        catch (Exception wrong) when (wrong is JsonException or KeyNotFoundException or InvalidOperationException
            or FormatException)
        {
            throw new OperatorException(ExitCode.Failed, $"{socket} does not answer as a map service: {wrong.Message}");
        }
    }
}
