namespace Fastblock.Roles.Osd.Sharing;

/// <summary>What follows when an OSD has ended without an error of its own.</summary>
internal enum OsdEnd
{
    Exit,

    /// <summary>It starts again, and takes the room that was added to its device.</summary>
    Grow,

    /// <summary>Its shared process has died, and it starts again alone. If all went back to a shared one, the OSD at
    /// fault would end the others again and again.</summary>
    RunAlone,
}
