using Fastblock.Native.Base;
using Fastblock.Net.Transport;

namespace Fastblock.Roles.Mon.State;

/// <summary>Texts for the operator when a monitor does not start, or cannot serve yet.</summary>
internal static class MonNotes
{
    public const string LacksMapText = "this monitor replaces lost ones, and no OSD has brought the cluster's map: "
        + "restart the OSDs once with --new-monitors, then run 'fastblock mon recover --force'; if they are all "
        + "lost, make a new cluster";

    public static string CannotListen(NetAddress address, Errno status) =>
        $"cannot listen on {address}: {ErrnoText.Of(status)}{(status is Errno.AddressNotAvailable
        ? "; the others know this monitor by an address that this machine does not have: give --listen ADDR:PORT if they reach it there all the same, "
            + "else the new one with 'fastblock join' or 'fastblock mon move'" : "")}";
}
