namespace Fastblock.Roles.Osd.Sharing;

/// <summary>Kind of a message on a <see cref="StandInLink"/>. Both ends run the same executable.</summary>
internal enum NoticeKind : byte
{
    /// <summary>No message has come in time.</summary>
    None,

    /// <summary>The other end is gone.</summary>
    Closed,

    /// <summary>Run an OSD. The text has its arguments, separated by zeros.</summary>
    Run,
    Reload,
    Stop,

    /// <summary>The shared process has room for an OSD. The text is its process id.</summary>
    Taken,

    /// <summary>The shared process has no room. The text is its process id.</summary>
    Full,

    /// <summary>A piece of the OSD's log.</summary>
    Log,

    /// <summary>A sign of life of all shared threads, every second. The text is the OSD's line of /health; empty while
    /// it starts.</summary>
    Health,

    /// <summary>The OSD has stopped in order to grow.</summary>
    Grow,

    /// <summary>The OSD has ended. The text has the exit code, the error's code and its text, separated by blanks.
    /// </summary>
    Ended,
}
