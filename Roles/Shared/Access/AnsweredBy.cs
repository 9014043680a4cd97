namespace Fastblock.Roles.Shared.Access;

/// <summary>The server that answers a control request.</summary>
internal enum AnsweredBy
{
    /// <summary>The leading monitor. Other monitors name it, or pass the request on.</summary>
    Leader,

    /// <summary>The monitor that is asked.</summary>
    Monitor,

    /// <summary>The OSD that is asked.</summary>
    Osd,

    /// <summary>The monitor or OSD that is asked.</summary>
    Any,
}
