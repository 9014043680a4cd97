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
    public void A_folder_needs_an_absolute_path(string path)
    {
        Assert.Null(StandIn.TryConnect(SharedPlace.Of(0, "mem:1G", path), out string whyNot));
        Assert.Equal($"'{path}' is not the absolute path of a folder", whyNot);
    }

    [Theory]
    [InlineData("/dev/null")]
    [InlineData("/dev/null/shared")]
    public void A_file_in_the_way_is_named(string path)
    {
        Assert.Null(StandIn.TryConnect(SharedPlace.Of(0, "mem:1G", path), out string whyNot));
        Assert.Equal($"the folder {path} cannot be made: a part of its path is not a folder", whyNot);
    }
}
