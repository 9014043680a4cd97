using Fastblock.Native.Linux;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>Receives the connections of a listening socket.</summary>
internal interface IStreamListener
{
    /// <summary>False while new connections must wait in the kernel.</summary>
    bool IsReady => true;

    /// <summary>Closes the listening socket, with the connections that still wait in it.</summary>
    void CloseSocket(int fd) => _ = Libc.close(fd);

    /// <summary>Takes a new connection and owns its descriptor. The callee passes it to <see cref="TcpStreams.Adopt"/>
    /// of any reactor (on that reactor's thread), or closes it.</summary>
    void OnAccepted(int fd);
}
