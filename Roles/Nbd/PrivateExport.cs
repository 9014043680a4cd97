using System;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.Restores;

namespace Fastblock.Roles.Nbd;

/// <summary>Serves a backup on a unix socket, for a program that another command runs.</summary>
internal static class PrivateExport
{
    /// <summary>Serves the image until <paramref name="work"/> has ended.</summary>
    public static async ReactorTask ServeAsync(BackupReading reading, BackupImage image, string socket,
        Func<ReactorTask> work)
    {
        NbdServer server = new(reading.Reactor, reading.Log);
        _ = await NbdService.ListenAsync(server, [StreamAddress.OfUnix(socket)]);
        server.Open(new NbdExport(image.Name, image, readOnly: true));
        try { await work(); }
        finally
        {
            await reading.StopAsync(server.QuiesceAsync);
            await server.EndAsync();
        }
    }
}
