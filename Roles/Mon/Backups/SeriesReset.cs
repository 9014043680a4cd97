using System;
using System.Linq;
using Fastblock.Net.Proto;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>Clears parts of a series' record. Each method changes the copy that it is given.</summary>
internal static class SeriesReset
{
    public static void ClearTrouble(SeriesRecord series)
    {
        series.Trouble = "";
        series.TroubleKind = JobKind.None;
        series.TroubleOfRepo = false;
        series.LacksRoom = false;
    }

    public static void DropWaiting(SeriesRecord series, Func<HeldSnapshots, bool> isMeant)
    {
        foreach (HeldSnapshots held in series.Waiting.Where(isMeant).ToList()) { _ = series.Waiting.Remove(held); }
    }

    /// <summary>Drops all that belongs to the folder. Lateness goes on counting from the last backup.</summary>
    public static void DropFolder(SeriesRecord series)
    {
        if (series.State.ProtectedMs != 0) { series.CreatedMs = series.State.ProtectedMs; }
        series.Folder = "";
        series.Base = null;
        series.State = new SeriesState();
        series.VerifyAsked = false;
        series.Removals.Clear();
        if (series.TroubleKind is not JobKind.Backup) { ClearTrouble(series); }
    }

    /// <summary>Ends the job. A series that writes backups also begins a new folder.</summary>
    public static void StartOver(SeriesRecord series)
    {
        series.Worker = ByteString.Empty;
        series.Accepted = 0;
        if (series.Role is not (SeriesRole.Primary or SeriesRole.Demoting)) { return; }
        DropFolder(series);
        series.Waiting.Clear();
    }
}
