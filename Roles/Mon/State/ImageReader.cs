using System;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.State;

/// <summary>A client that has an image open for reading only.</summary>
/// <param name="Instance">Uuid of the client process.</param>
/// <param name="Description">Host, pid and front end, for people.</param>
/// <param name="Snapshot">0 = it reads the image itself.</param>
/// <param name="IsGuest">True if a tenant reads another pool's image, whose owner it must not hold up.</param>
internal sealed record ImageReader(ImageId Image, Guid Instance, string Description, long HeardNanos, ulong Snapshot,
    bool IsGuest);
