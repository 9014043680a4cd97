using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Objects;

/// <summary>Fetches an object's checksums from another replica. Used when the local
/// checksum page is damaged.</summary>
internal interface IChecksumSource
{
    /// <summary>False while replicas may run the previous release, which would take
    /// <see cref="Tables.CrcPageFormat.Unproven"/> for a checksum.</summary>
    bool MayMarkUnproven => true;

    /// <summary>Fills <paramref name="page"/> with another replica's checksum of every block of the object. A hole has
    /// the CRC of zeros. The call may take a while, but gives up after a bounded time.</summary>
    /// <returns>Object version that the checksums belong to; 0 = none could be fetched. It is at least the local
    /// version at the time of the call, and at most the local version on return.</returns>
    ReactorTask<ulong> FetchChecksumsAsync(PgId group, ObjectId obj, uint[] page);
}
