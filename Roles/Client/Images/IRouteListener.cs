using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Client.Images.Ownership;

namespace Fastblock.Roles.Client.Images;

/// <summary>Listener for changes of the map that an <see cref="IImageAuthority"/> keeps.</summary>
internal interface IRouteListener
{
    /// <param name="pgs">The PGs that have changed; null = OSDs or pools may have, too.</param>
    void OnRoutesChanged(IReadOnlyList<PgId>? pgs);
}
