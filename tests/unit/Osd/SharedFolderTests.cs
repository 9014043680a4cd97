using Fastblock.Roles.Osd.Sharing;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>Goal: a wrong osd.shared_dir gives a reason, and the OSD can run alone.</summary>
public sealed class SharedFolderTests
{
    [Theory]
    [InlineData("~/shared")]
    [InlineData(" ")]
    [InlineData("/a\0b")]
    [InlineData("/dev/null")]
    public void A_folder_needs_an_absolute_path(string path)
    {
        Assert.Null(StandIn.TryConnect(SharedPlace.Of(0, "mem:1G", path), out string whyNot));
        Assert.Equal($"'{path}' is not the absolute path of a folder", whyNot);
    }
}
