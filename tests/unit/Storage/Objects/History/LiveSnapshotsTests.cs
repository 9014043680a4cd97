using System.Linq;
using Fastblock.Storage.Objects.History;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects.History;

/// <summary>A scrub compares the histories of replicas whose lists have the same digest.</summary>
public sealed class LiveSnapshotsTests
{
    [Fact]
    public void Different_lists_have_different_digests() => Assert.Distinct(
        from newest in Enumerable.Range(1, 12)
        from bits in Enumerable.Range(0, 1 << newest)
        let ids = Enumerable.Range(0, newest).Where(bit => (bits >> bit & 1) != 0).Select(bit => (ulong)bit + 1)
        select new LiveSnapshots(0, (ulong)newest, [.. ids]).Digest());
}
