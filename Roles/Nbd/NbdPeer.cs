using System;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport.Tcp;

namespace Fastblock.Roles.Nbd;

/// <summary>The process at the other end of a unix socket.</summary>
/// <param name="Pid">0 = it runs outside of the server's container.</param>
/// <param name="StartTicks">Tells it from an earlier process with that number; 0 = unknown.</param>
/// <param name="IsProxy">True if it may carry the connections of several tools.</param>
internal readonly record struct NbdPeer(int Pid, long StartTicks = 0, bool IsProxy = false)
{
    /// <summary>True if all connections of this peer come from one tool.</summary>
    public bool IsOneTool => Pid != 0 && !IsProxy;

    /// <param name="isProxied">True if the operator has said that a proxy connects.</param>
    public static NbdPeer Of(int socket, bool isProxied)
    {
        int pid = LocalPeer.PidOf(socket);
        long start = pid != 0 && ChildProcess.TryReadStat(pid, out _, out long ticks) ? ticks : 0;
        return new NbdPeer(pid, start, isProxied || (pid != 0 && HasNameOfProxy(pid)));
    }

    /// <summary>The kernel keeps the first 15 bytes of a name.</summary>
    private static bool HasNameOfProxy(int pid)
    {
        try
        {
            return File.ReadAllText($"/proc/{pid}/comm").TrimEnd() is "ssh" or "sshd" or "sshd-session" or "dropbear"
                or "socat" or "stunnel" or "stunnel4" or "haproxy" or "nginx" or "systemd-socket-";
        }
        catch (Exception hidden) when (hidden is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
