using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Bounds what workers report. Parts of it come from the files of a repository.</summary>
internal static class WorkerInput
{
    /// <summary>The end of the year 9999.</summary>
    private const long LastMillis = 253_402_300_799_000;

    public static bool IsName(string text) => text.Length <= BackupLimits.TextChars && RequestChecks.IsPrintable(text);

    /// <summary>Makes one short line of a text for people.</summary>
    public static string Cut(string text, int chars = BackupLimits.TextChars) =>
        string.Concat(text.Take(chars).Select(c => char.IsControl(c) || char.IsSurrogate(c) ? ' ' : c));

    /// <returns>A copy that may be stored; null if there is none.</returns>
    public static SeriesState? Fit(SeriesState? given)
    {
        if (given?.Clone() is not { } state) { return null; }
        state.Damage = Cut(state.Damage);
        state.Differs = Cut(state.Differs);
        state.Warning = Cut(state.Warning);
        state.Split = Cut(state.Split);
        state.Backup = Cut(state.Backup);
        state.ProtectedMs = Date(state.ProtectedMs);
        state.VerifiedMs = Date(state.VerifiedMs);
        state.TidyMs = Date(state.TidyMs);
        state.StoredBytes = Math.Clamp(state.StoredBytes, 0, long.MaxValue / 2);
        state.UndeletedBytes = Math.Clamp(state.UndeletedBytes, 0, state.StoredBytes);
        if (state.Rules is { EveryMs: <= 0 or > ClusterLimits.MaxKeepMillis }) { state.Rules = null; }
        state.Standbys.Clear();
        state.Standbys.AddRange(given.Standbys.Take(BackupLimits.Standbys).Select(Fit));
        return IsName(state.Catalog) && IsName(state.Manifest) && state.CalculateSize() <= BackupLimits.StateBytes
            ? state : null;
    }

    private static SiteName Fit(SiteName site) => new(site)
    {
        Name = Cut(site.Name, ClusterLimits.MaxTextChars),
        AppliedMs = Date(site.AppliedMs),
        SinceMs = Date(site.SinceMs),
        // All standbys together must fit into the state.
        Trouble = string.Concat(Cut(site.Trouble, 200).Select(letter => char.IsAscii(letter) ? letter : '?')),
    };

    private static long Date(long millis) => Math.Clamp(millis, 0, LastMillis);
}
