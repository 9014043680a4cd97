using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Management;
using Xunit;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>A `fastblock vhost` of the test's own, in a folder of its own.</summary>
internal sealed class VhostProcess : IDisposable
{
    private readonly VstartCluster _cluster;
    private readonly string _starter;
    private readonly string _options;
    private readonly string _folder = Directory.CreateTempSubdirectory("fbv").FullName;
    private Process _process;

    public VhostProcess(VstartCluster cluster, params string[] options)
        : this("", cluster, options)
    {
    }

    private VhostProcess(string starter, VstartCluster cluster, string[] options)
    {
        (_starter, _cluster, _options) = (starter, cluster, string.Join(' ', options));
        _process = Start();
    }

    /// <summary>Starts the server through another program, which must replace itself with the server.</summary>
    public static VhostProcess By(string starter, VstartCluster cluster, params string[] options) =>
        new(starter, cluster, options);

    /// <summary>What its logs say, those of killed ones too.</summary>
    public string Log => File.ReadAllText(Path.Combine(_folder, "log"));

    /// <summary>Its /metrics page.</summary>
    public Uri Metrics => new(Regex.Matches(Log, "metrics at (\\S+)")[^1].Groups[1].Value);

    public int Pid => _process.Id;

    public string SocketOf(string disk) => Path.Combine(_folder, disk);

    public CommandResult Disk(params string[] arguments) =>
        _cluster.Cli(["vhost", "disk", .. arguments, "--socket-dir", _folder]);

    /// <summary>A call of its management socket, as programs make it.</summary>
    /// <returns>The result; a refusal is an OperatorException.</returns>
    public JsonElement Call(string method, Action<Utf8JsonWriter>? parameters = null)
    {
        using RpcClient client = new(Path.Combine(_folder, "rpc.sock"), TimeSpan.FromMinutes(1));
        using JsonDocument answer = client.Call(method, parameters ?? (_ => { }));
        return answer.RootElement.GetProperty("result").Clone();
    }

    /// <summary>Sends any text to the management socket.</summary>
    /// <returns>The first answer.</returns>
    public JsonDocument Ask(string text)
    {
        using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Connect(new UnixDomainSocketEndPoint(Path.Combine(_folder, "rpc.sock")));
        _ = socket.Send(Encoding.UTF8.GetBytes(text));
        List<byte> answer = [];
        byte[] buffer = new byte[4096];
        while (true)
        {
            int count = socket.Receive(buffer);
            Assert.True(count > 0, "it has closed the connection");
            answer.AddRange(buffer.AsSpan(0, count));
            Utf8JsonReader reader = new(answer.ToArray(), isFinalBlock: false, state: default);
            if (JsonDocument.TryParseValue(ref reader, out JsonDocument? document)) { return document; }
        }
    }

    /// <summary>kill -9, and the same command again.</summary>
    public void KillAndStartAgain()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _process = Start();
    }

    /// <summary>Lets it end in good order.</summary>
    public void Stop()
    {
        if (_process.HasExited) { return; }
        _ = Libc.kill(_process.Id, ChildProcess.SIGTERM);
        if (!_process.WaitForExit(20_000)) { _process.Kill(); }
    }

    public void Dispose()
    {
        Stop();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private Process Start()
    {
        // Its stderr goes to a file: nobody has to read it while the test does other things.
        Process process = Shell.Start("sh", "-c",
            $"exec {_starter} '{Binary.Path}' vhost --socket-dir '{_folder}' --metrics 127.0.0.1:0 {_options} --config "
                + $"'{Path.Combine(_cluster.Root, "fastblock.toml")}' 2>> '{_folder}/log'");
        Shell.Until("vhost to answer", () => process.HasExited || Disk("ls").Code == 0);
        return process.HasExited ? throw new InvalidOperationException(Log) : process;
    }
}
