using System;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Osd.Sharing;

/// <summary>Starts shared processes for one stand-in.</summary>
/// <param name="socketPath">Where the service manager starts one for each connection; empty = start a child.</param>
internal sealed class SharedStarter(SharedFolder folder, string socketPath) : IDisposable
{
    private const int SendMillis = 3000;

    /// <summary>The standard input of the process. It closes when the process ends.</summary>
    private Socket? _request;
    private Thread? _reaper;

    /// <summary>True while the last process runs. On a slow host, further ones would only delay its start.</summary>
    public bool IsUnderWay => _reaper is { IsAlive: true } || _request?.Poll(0, SelectMode.SelectRead) is false;

    public void Start()
    {
        if (socketPath.Length > 0) { Ask(); } else { Spawn(); }
    }

    public void Dispose() => _request?.Dispose();

    private void Ask()
    {
        _request?.Dispose();
        _request = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        _request.SendTimeout = SendMillis;
        _request.Connect(new UnixDomainSocketEndPoint(socketPath));
        _ = _request.Send(Encoding.UTF8.GetBytes($"{folder.Place}\n"));
    }

    private void Spawn()
    {
        Errno error = ChildProcess.TryStart(OwnExecutable.Path, ["osd", "shared", $"{folder.Place}"],
            folder.LogFile, out ProcessId child);
        if (error is not Errno.None) { throw OperatorException.FromErrno(error, "no shared process can be started"); }
        _reaper = new Thread(() => _ = Libc.waitpid(child.Pid, out _, 0)) { Name = "reaper", IsBackground = true };
        _reaper.Start();
    }
}
