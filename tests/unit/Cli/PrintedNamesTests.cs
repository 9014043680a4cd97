using System;
using System.Linq;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary><c>inspect</c> and <c>fsck</c> print the names of these enums, so a rename would break scripts.</summary>
public sealed class PrintedNamesTests
{
    [Theory]
    [InlineData(typeof(BlockState), "NotThere Damaged Misdirected Valid")]
    [InlineData(typeof(LogCorruptionKind), "LostBatches BadPayload GroupGap")]
    [InlineData(typeof(LogPayloadKind), "None Inline Placed")]
    [InlineData(typeof(LogRecordFlags), "None Copy BadPayload Known")]
    [InlineData(typeof(LogRecordKind), "None Entry Kv GroupReset SnapshotMetadata GroupRemove LostBatches")]
    [InlineData(typeof(ObjectDamage), "BadRecord DoubleReference BadCrcPage BadBlock Leak Unreadable")]
    [InlineData(typeof(PgOpKind),
        "None OpenSession CloseSession Write Discard WriteZeroes PurgeImage CutImage ScrubMark Rewrite")]
    [InlineData(typeof(SuperblockFlags), "None CleanEnd LogDamaged")]
    public void The_names_of_the_last_release_stay(Type kind, string released) =>
        Assert.Empty(released.Split(' ').Except(Enum.GetNames(kind)));
}
