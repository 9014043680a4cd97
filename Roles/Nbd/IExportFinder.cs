using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Nbd;

/// <summary>Finds exports for one connection, and keeps the last one open. One call at a time; none throws.</summary>
internal interface IExportFinder
{
    ReactorTask<ExportAnswer> AskAsync(ExportQuestion question);

    /// <summary>Gives the export back. Called last, when no I/O is in flight.</summary>
    ReactorTask LeaveAsync();
}
