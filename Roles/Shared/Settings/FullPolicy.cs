namespace Fastblock.Roles.Shared.Settings;

/// <summary>The fate of a write that finds no room, on an OSD or within its pool's quota.</summary>
internal enum FullPolicy
{
    Fail,

    /// <summary>The write is repeated each second.</summary>
    Wait,
}
