using System.Collections.Generic;
using System.IO;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Health's advice for a cluster that vstart runs. It has no units and no joined hosts, so 'journalctl',
/// 'join' and 'restart' would fail there.</summary>
internal sealed class VstartAdvice(string folder)
{
    private readonly string _logs = Path.Combine(folder, VstartFolder.Logs);
    private readonly string _start = $"fastblock vstart --detach --no-bench --dir {ShellText.Quote(folder)}";

    public void Apply(HealthResult result)
    {
        foreach (HealthItem item in result.Items)
        {
            item.Advice = Of(item.Code, item.Details[0]) ?? item.Advice;
        }
    }

    /// <returns>Null if the usual advice fits.</returns>
    public string? Of(string code, string firstDetail)
    {
        string gateway = firstDetail.Split(' ', ':', ',')[0];
        const string ThreeMonitors = "nothing to do in a trial on one machine; 'fastblock vstart --mons 3' with "
            + "another --dir makes a cluster with three monitors";
        Dictionary<string, string> advice = new()
        {
            [HealthCode.MonDown.Name] = $"read its log in {_logs}, and start it with '{_start}'; without a majority "
                + "commands stop, and running clients go on",
            [HealthCode.MonEven.Name] = "add a monitor with 'fastblock mon add', or remove one with 'fastblock mon rm'",
            [HealthCode.MonCouldBeSafer.Name] = ThreeMonitors,
            [HealthCode.NoTieBreaker.Name] = ThreeMonitors,
            [HealthCode.OsdDown.Name] = $"read their logs in {_logs}, and start them with '{_start}'; 'fastblock osd "
                + "ls' shows their devices",
            [HealthCode.OsdDeviceReplaced.Name] = "make it a new OSD with 'fastblock osd mkfs'. An emptied device does "
                + "not become an old OSD again",
            [HealthCode.NoWorker.Name] = $"read the worker's log in {_logs}, and start it with '{_start}'. Until then "
                + "no backup is written and no mirror follows",
            [HealthCode.GatewayDown.Name] = $"read its log in {_logs}, and start it with '{_start}'; one that does "
                + $"not come back is forgotten by 'fastblock subsystem forget {gateway}'",
            [HealthCode.VersionOld.Name] = $"run 'fastblock vstart stop --dir {ShellText.Quote(folder)}', then "
                + $"'{_start}' with the new executable; 'fastblock versions' lists all",
        };
        return advice.GetValueOrDefault(code);
    }
}
