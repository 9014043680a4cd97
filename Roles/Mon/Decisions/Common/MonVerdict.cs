using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Snapshots;
using Fastblock.Roles.Mon.Store;

namespace Fastblock.Roles.Mon.Decisions.Common;

/// <summary>Outcome of a command: an answer, and the changes that must be committed before it may be sent (null =
/// none).</summary>
internal readonly record struct MonVerdict(ControlReply Reply, MonChanges? Changes)
{
    /// <summary>A job whose end brings a better answer: the command should be decided again then.</summary>
    public SnapshotJob? Awaits { get; init; }

    /// <summary>Gives a refusal the code by which programs know it.</summary>
    public MonVerdict With(ErrorCode code)
    {
        Reply.Code = code;
        return this;
    }

    public static MonVerdict Answer(ControlReply reply) => new(reply, null);

    public static MonVerdict Do(MonChanges changes, ControlReply? reply = null) =>
        new(reply ?? new ControlReply(), changes);

    public static MonVerdict Refuse(ControlStatus status, string text) => new(ControlCodec.Reply(status, text), null);

    public static MonVerdict Forbid(string text) => Refuse(ControlStatus.StatusPermission, text);

    public static MonVerdict Invalid(string text) => Refuse(ControlStatus.StatusInvalid, text);

    public static MonVerdict WrongState(string text) => Refuse(ControlStatus.StatusWrongState, text);

    public static MonVerdict OtherId(string name, ulong id, ulong expected) =>
        WrongState($"{name} has id {id}, not {expected}").With(ErrorCode.OtherId);

    public static MonVerdict Differs(string text) => Refuse(ControlStatus.StatusExists, text).With(ErrorCode.Differs);

    public static MonVerdict NoSuchImage(ulong id) =>
        Refuse(ControlStatus.StatusNotFound, $"there is no image with id {id} any more").With(ErrorCode.NoImage);

    public static MonVerdict NoSuchGroup(string name) =>
        Refuse(ControlStatus.StatusNotFound, $"there is no group {name}: 'fastblock group ls' lists them");

    public static MonVerdict NoSuchOsd(uint id) =>
        Refuse(ControlStatus.StatusNotFound, $"there is no osd.{id}: 'fastblock osd ls' lists them");

    public static MonVerdict NoSuchPool(string name) => Refuse(ControlStatus.StatusNotFound,
        $"there is no pool '{name}': 'fastblock pool ls' lists them").With(ErrorCode.NoPool);
}
