using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>As <see cref="NeedsAttribute"/>, for a test that also needs the executable of a release. Without the
/// history of git it is skipped under another name. .ci/skips lists only that one, so any other skip fails.</summary>
internal sealed class NeedsReleaseAttribute : FactAttribute
{
    private const int NoHistory = 77;

    public NeedsReleaseAttribute(string version, params string[] programs)
    {
        CommandResult check =
            Shell.Run("bash", RepositoryFiles.PathOf("tests", "e2e", "guest", "released.sh"), version, "--check");
        Skip = check.Code == NoHistory ? check.Error.Trim() : NeedsAttribute.WhyNot(programs);
        if (check.Code == NoHistory) { DisplayName = $"Upgrade from {version} without the history of git"; }
    }
}
