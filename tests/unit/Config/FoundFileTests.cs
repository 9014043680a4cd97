using System;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Xunit;

namespace Fastblock.Tests.Unit.Config;

/// <summary>Goal: no file takes all memory, and a file that was only found must come from a trusted user.</summary>
public sealed class FoundFileTests
{
    [Theory]
    [InlineData(0u, 1000u, null, true)]
    [InlineData(1000u, 1000u, null, true)]
    [InlineData(1000u, 0u, "1000", true)]
    [InlineData(1000u, 0u, null, false)]
    [InlineData(1001u, 0u, "1000", false)]
    [InlineData(1001u, 1000u, null, false)]
    public void The_user_root_and_the_caller_of_sudo_are_trusted(uint owner, uint user, string? caller, bool holds) =>
        Assert.Equal(holds, FileOwner.IsTrusted(owner, user, caller));

    [Fact]
    public void A_configuration_without_an_end_is_refused()
    {
        OperatorException refused = Assert.Throws<OperatorException>(() => ConfigReader.Load("/dev/zero"));
        Assert.Equal(ExitCode.Usage, refused.Code);
        Assert.Contains("more than 1048576 bytes", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_file_may_fill_its_limit()
    {
        string path = Path.GetTempFileName();
        File.WriteAllText(path, new string('a', 5000) + "\nend\n");
        Assert.Equal(5005, SmallFile.ReadBytes(path, 5005, wasFound: true).Length);
        _ = Assert.Throws<IOException>(() => SmallFile.ReadBytes(path, 5004));
        Assert.Equal("end", SmallFile.ReadEnd(path, 100));
        File.Delete(path);
    }
}
