using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.Decisions.Access;

/// <summary>An image or a pool that a command concerns.</summary>
/// <param name="Doing">Verb for refusals, as in "resize".</param>
/// <param name="Pool">Null = any pool, but a whole one.</param>
/// <param name="Image">Null = all images of the pool.</param>
/// <param name="Name">As an operator names it: POOL/IMAGE or POOL.</param>
internal readonly record struct CommandTarget(string Doing, PoolId? Pool, ImageId? Image, string Name)
{
    /// <summary>True if the caller has given a number, and may not know the name.</summary>
    public bool IsById { get; init; }
}
