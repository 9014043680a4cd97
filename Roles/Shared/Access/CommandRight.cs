namespace Fastblock.Roles.Shared.Access;

/// <summary>Right that an OSD demands for a control request. Monitors and administrators have each.</summary>
internal enum CommandRight
{
    /// <summary>Any key.</summary>
    None,

    /// <summary>To read the images that the request names.</summary>
    Read,

    /// <summary>AuthRight.Admin.</summary>
    Admin,
}
