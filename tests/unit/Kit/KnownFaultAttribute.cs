using System;
using System.Collections.Generic;
using Xunit.v3;

namespace Fastblock.Tests.Unit.Kit;

/// <summary>This test passes because it expects a fault of docs/operate/known-issues.md. .ci/run counts such tests,
/// and the filter KnownFault=yes runs them.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class KnownFaultAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("KnownFault", "yes")];
}
