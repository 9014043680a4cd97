namespace Fastblock.Roles.Nbd;

/// <summary>The decision about a command that uses blocks of an export (<see cref="NbdLine.Admit"/>).</summary>
internal enum NbdTurn : byte
{
    Start,

    /// <summary>An earlier write to its blocks is in flight on a connection whose client may be dead.</summary>
    WaitForWrite,

    /// <summary>Another connection has used the blocks of this write, and its own client may be dead.</summary>
    WaitForClient,

    /// <summary>Another connection has used the blocks of this write, and its own client has left.</summary>
    Refuse,
}
