using System;
using System.Diagnostics;
using System.IO;
using System.Net.Sockets;
using Xunit;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>A `fastblock nbd` of the test's own, on a unix socket.</summary>
internal sealed class NbdServerProcess : IDisposable
{
    private readonly Process _process;
    private readonly string _folder;
    private readonly System.Threading.Tasks.Task<string> _error;

    private readonly string[] _command;
    private readonly string _image;
    private bool _hasHeir;

    private NbdServerProcess(string[] command, string folder, string image)
    {
        (_command, _folder, _image) = (command, folder, image);
        Process process = Shell.Start(command[0], command[1..]);
        _process = process;
        _error = process.StandardError.ReadToEndAsync();
        Uri = $"nbd+unix:///{image}?socket={folder}/s";
    }

    public string Uri { get; }
    public string Socket => Path.Combine(_folder, "s");
    public Process Process => _process;

    /// <summary>What it has written to stderr; once it has ended.</summary>
    public string Said => _error.Result;

    public static NbdServerProcess Start(VstartCluster cluster, string image, params string[] options)
    {
        string folder = Directory.CreateTempSubdirectory("fbn").FullName;
        string[] command = cluster.At("client",
            [Binary.Path, "nbd", image, "--listen", Path.Combine(folder, "s"), "--config",
                Path.Combine(cluster.Root, "fastblock.toml"), .. options]);
        return Begin(command, folder, image);
    }

    /// <summary>Starts a server of all images.</summary>
    public static NbdServerProcess StartAll(VstartCluster cluster, params string[] options)
    {
        string folder = Directory.CreateTempSubdirectory("fbn").FullName;
        return Begin([Binary.Path, "nbd", "--all", "--socket", Path.Combine(folder, "s"), "--timeout", "120",
            "--config", Path.Combine(cluster.Root, "fastblock.toml"), .. options], folder, "");
    }

    /// <summary>kill -9, and as soon as it is gone the same command again: what a service manager does.</summary>
    public NbdServerProcess KillAndStartAgain()
    {
        _process.Kill();
        _process.WaitForExit();
        _hasHeir = true;
        return Begin(_command, _folder, _image);
    }

    /// <summary>sha256 of the whole export.</summary>
    public string Digest()
    {
        CommandResult result = Shell.Run("sh", "-c", $"nbdcopy '{Uri}' - | sha256sum").Ok();
        return result.Output.Split(' ')[0];
    }

    /// <summary>Connects, and waits for the greeting.</summary>
    public Socket Connect()
    {
        Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Connect(new UnixDomainSocketEndPoint(Socket));
        Assert.True(socket.Receive(new byte[1]) == 1);
        return socket;
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _ = Native.Linux.Libc.kill(_process.Id, Native.Linux.ChildProcess.SIGTERM);
            if (!_process.WaitForExit(10_000)) { _process.Kill(); }
        }
        _process.Dispose();
        if (!_hasHeir) { Directory.Delete(_folder, recursive: true); }
    }

    private static NbdServerProcess Begin(string[] command, string folder, string image)
    {
        NbdServerProcess server = new(command, folder, image);
        Process process = server.Process;
        Shell.Until($"the export of {image}", () => process.HasExited || IsServing(server.Socket));
        Assert.False(process.HasExited, process.HasExited ? server.Said : "");
        return server;
    }

    /// <summary>It greets clients once the image is open. The socket is there before, and one that
    /// was killed leaves it behind.</summary>
    private static bool IsServing(string path)
    {
        using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(path));
            return socket.Receive(new byte[1]) == 1;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
