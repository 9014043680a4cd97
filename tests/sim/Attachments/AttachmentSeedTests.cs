using System.Collections.Generic;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Attachments;

/// <summary>Goal: no write of a detached or superseded host lands, and no other host is harmed. Method: see
/// <see cref="AttachmentScenario"/>.</summary>
public sealed class AttachmentSeedTests
{
    public static IEnumerable<object[]> Seeds() => FixedSeeds.For("attachments");

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Only_attached_hosts_write(ulong seed) => FixedSeeds.Check("attachments", seed);
}
