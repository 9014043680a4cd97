using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Xunit;
using static Fastblock.Tests.Unit.Storage.Objects.PagedWorlds;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>A salvage applies entries again, even if there was no room to move their objects home first.</summary>
public sealed class RepeatedEntryTests
{
    [Theory]
    [InlineData("write")]
    [InlineData("discard")]
    [InlineData("lost write")]
    public void An_older_entry_does_not_replace_a_block_that_is_still_in_the_log(string kind)
    {
        using ObjectWorld world = New(1);
        Assert.True(world.TryWrite(Group, Obj(0), 3, 1));
        (ulong index, BlockSource old) = (world.Index, world.Store.Locator.Locate(Group, Obj(0), 3));
        Assert.True(world.TryWrite(Group, Obj(0), 3, 1));
        switch (kind)
        {
            case "discard": world.Store.ApplyDiscard(new ObjectChange(Group, Obj(0), index, 3, 1)); break;
            case "lost write": world.Store.ApplyLostWrite(new ObjectChange(Group, Obj(0), index, 3, 1)); break;
            default:
                world.Store.ApplyWrite(
                    new ObjectChange(Group, Obj(0), index, 3, 1), new LogLocation(old.Address), [old.Crc]);
                break;
        }
        world.CleanEverything();
        world.Crash();
        world.CheckAll();
    }

    [Fact]
    public void One_entry_may_change_an_object_in_several_steps()
    {
        using ObjectWorld world = New(1);
        Assert.True(world.TryWrite(Group, Obj(0), 3, 2));
        world.Store.ApplyDiscard(new ObjectChange(Group, Obj(0), world.Index, 4, 1));
        Assert.Equal(ObjectRead.Source.Hole, world.Store.Locator.Locate(Group, Obj(0), 4).Source);
    }
}
