using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Restores;

/// <summary>Lets a worker record the damage that a command has met in a repository, or its end. The series would
/// otherwise count as sound until its next verification.</summary>
internal static class DamageReport
{
    /// <summary>Never throws, since a failure must not hide the command's findings.</summary>
    /// <returns>A line for the operator; null if the cluster does not write that folder.</returns>
    public static async ReactorTask<string?> SendAsync(ClusterSession cluster, SeriesFolder folder)
    {
        MonCalls calls = new(cluster.Mon, cluster.TimeoutNanos);
        try
        {
            ControlReply found = await calls.AskAsync(new() { SeriesList = new() { Folder = $"{folder}" } }, "backups");
            if (found.SeriesListResult.Series is not [{ Record.Role: SeriesRole.Primary } own]) { return null; }
            SeriesChangeRequest verify = new() { Change = SeriesChange.Verify, Series = own.Record.Id };
            _ = await calls.AskAsync(new() { SeriesChange = verify }, "verification");
            return $"a worker will verify '{own.Name}', too; the next backup after that is whole";
        }
        catch (OperatorException error) { return $"no worker was told about series {folder.IdText}: {error.Message}"; }
    }
}
