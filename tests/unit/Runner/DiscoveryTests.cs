using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;
using Xunit;
using Xunit.Runner.Common;
using Xunit.Sdk;
using Xunit.v3;

namespace Fastblock.Tests.Unit.Runner;

/// <summary>`dotnet test` discovers the tests in one process, and sends them as text to another. Xunit drops a test
/// without a word if another has the same id, or if it cannot read that text.</summary>
public sealed class DiscoveryTests
{
    [Fact]
    public async Task No_test_gets_lost_between_its_discovery_and_its_run()
    {
        List<ITestCase> found = [];
        await using XunitTestFramework framework = new();
        await framework.GetDiscoverer(typeof(DiscoveryTests).Assembly).Find(one =>
        {
            found.Add(one);
            return ValueTask.FromResult(true);
        }, TestFrameworkOptions.ForDiscovery(new TestAssemblyConfiguration { PreEnumerateTheories = true }));

        Assert.NotEmpty(found);
        Assert.Empty(found.GroupBy(one => one.UniqueID).SelectMany(same => same.Skip(1))
            .Select(twin => twin.TestCaseDisplayName));
        Assert.All(found, one =>
        {
            string text = SerializationHelper.Instance.Serialize(one);
            Assert.Equal(one.UniqueID, SerializationHelper.Instance.Deserialize<ITestCase>(text)?.UniqueID);
        });
    }
}
