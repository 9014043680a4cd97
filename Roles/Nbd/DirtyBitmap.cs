using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nbd;

/// <summary>The blocks of an export that have changed since a snapshot, as a metadata context of QEMU.</summary>
/// <param name="Name">Name of that snapshot.</param>
/// <param name="Snapshot">Its id.</param>
/// <param name="SizeBytes">Its size. All beyond counts as changed: a backup that has grown may hold anything
/// there.</param>
internal sealed record DirtyBitmap(string Name, ulong Snapshot, long SizeBytes)
{
    /// <summary>Flag of an extent that has changed.</summary>
    public const uint Dirty = 1;

    public const string Prefix = "qemu:dirty-bitmap:";

    public string Context => Prefix + Name;

    public OperatorException Replaced() =>
        new(ExitCode.WrongState, $"snapshot '{Name}' was replaced while it was being opened");

    /// <summary>Finds the snapshot, and throws unless a backup can rely on the changes since.</summary>
    public static async ReactorTask<DirtyBitmap> FindAsync(ClusterSession session, ImageSpec export, string name)
    {
        string doing = $"--changed-since {name}";
        SnapshotStatus since = await NamedSnapshot.FindAsync(session, export with { Snapshot = name }, doing);
        if (since.UnsafeBase)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"{doing}: a recovery may have changed that snapshot; make a full backup once");
        }
        if (export.Snapshot is not null && since.Record.Id
            > (await NamedSnapshot.FindAsync(session, export, $"image '{export}' cannot be opened")).Record.Id)
        {
            throw new OperatorException(ExitCode.Usage, $"{doing}: that snapshot is newer than '{export}'");
        }
        return new DirtyBitmap(name, since.Record.Id, since.Record.SizeBytes);
    }
}
