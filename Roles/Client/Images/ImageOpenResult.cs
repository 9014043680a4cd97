using Fastblock.Native.Base;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Client.Images;

/// <summary>The outcome of opening an image.</summary>
/// <param name="Status">None; NotFound; Busy = owned by a living client; TimedOut; NotConnected; Stale = taken over
/// while opening, or kept away by a fence.</param>
/// <param name="Text">For humans. After a failure: what went wrong and what to do. After
/// success: a note, usually empty.</param>
internal readonly record struct ImageOpenResult(Errno Status, string Text)
{
    /// <summary>The name belongs to another image than the caller knows. That one was not touched.</summary>
    public static ImageOpenResult Replaced => new(Errno.Busy, "another image has its name now");

    public bool IsOk => Status == Errno.None;

    /// <summary>True if a key program has failed or is late, or the place of keys hangs. That may pass.</summary>
    public bool MayPass { get; init; }

    /// <summary>Code of a refusal for programs, if it says more than the status.</summary>
    public ErrorCode Code { get; init; }
}
