using System;
using System.IO;
using System.Net.Sockets;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Csi;

/// <summary>Tells whether a driver answers, by the greeting of HTTP/2. A driver with too many calls, or without its
/// cluster, passes: a restart would not help it.</summary>
internal static class CsiProbe
{
    private const int FrameHeaderBytes = 9, TypeOffset = 3;
    private const byte Settings = 4;

    /// <summary>Throws unless the server sends its settings in time.</summary>
    public static void Run(string path, TimeSpan timeout)
    {
        byte[] header = new byte[FrameHeaderBytes];
        header[TypeOffset] = Settings;
        try
        {
            using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            socket.SendTimeout = socket.ReceiveTimeout = (int)Math.Clamp(timeout.TotalMilliseconds, 1, int.MaxValue);
            socket.Connect(new UnixDomainSocketEndPoint(path));
            using NetworkStream stream = new(socket);
            stream.Write([.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. header]);
            stream.ReadExactly(header);
        }
        catch (Exception error) when (error is IOException or SocketException or ArgumentException)
        {
            throw new OperatorException(ExitCode.NoConnection, $"no driver answers at {path}: {error.Message}");
        }
        if (header[TypeOffset] != Settings)
        {
            throw new OperatorException(ExitCode.Failed, $"the server at {path} is no CSI driver");
        }
    }
}
