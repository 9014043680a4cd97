using Fastblock.Native.Base;
using Fastblock.Net.Transport;

namespace Fastblock.Roles.Mon.State;

/// <summary>Texts for the operator when a monitor does not start.</summary>
internal static class MonNotes
{
    public static string CannotListen(NetAddress address, Errno status) =>
        $"cannot listen on {address}: {ErrnoText.Of(status)}{(status is Errno.AddressNotAvailable
        ? "; the others know this monitor by an address that this machine does not have: give --listen ADDR:PORT if they reach it there all the same, "
            + "else the new one with 'fastblock join' or 'fastblock mon move'" : "")}";
}
