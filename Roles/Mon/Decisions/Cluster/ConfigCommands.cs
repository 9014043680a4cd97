using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Google.Protobuf;
using Google.Protobuf.Collections;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Cluster;

/// <summary>Keeps settings for running servers, and hands them out with the answers to their reports
/// (docs/design/monitors.md, "Settings at run time").</summary>
internal sealed class ConfigCommands(MonFacts facts)
{
    /// <summary>Longest name of a server: nbd.POOL/IMAGE.</summary>
    private const int MaxNameChars = 5 + (2 * ClusterLimits.MaxNameChars);

    /// <summary>Takes a server's report. Changes nothing that is replicated.</summary>
    /// <param name="keyName">Name of the caller's key. Any key may run a front end, and claim any name for it.</param>
    public MonVerdict Report(ServerReport report, Caller caller, string keyName, long nowNanos)
    {
        bool isClient = caller.Role is PeerRole.Client;
        bool isOwn = isClient ? IsFrontEnd(report.Name)
            : report.Name == NodeKeys.NameOf(caller.Role, caller.NodeId) && IsKnownNode(report.Name);
        if (!isOwn || WhyNoTarget(report.Name) is not null || !IsPrintable(report))
        {
            return Invalid($"a server reports under its own name, in at most {MonLimits.ReportBytes} printable bytes");
        }
        report.Version = ServersSeen.Clean(report.Version);
        report.KeyName = isClient ? keyName : "";
        SettingList answer = StoredSettings.For(facts.Store, report.Name);
        answer.WantSettings = !facts.Servers.Take(report, isClient ? caller.Instance : null, nowNanos);
        answer.KnowsWriteOnce = Previous.Knows;
        answer.NextMs = facts.Servers.IntervalMillis;
        return Answer(new ControlReply { SettingList = answer });
    }

    public async ReactorTask<MonVerdict> SetAsync(ConfigSetRequest request)
    {
        string target = request.Target;
        if (WhyNoTarget(target) is { } wrong) { return Invalid(wrong); }
        if (!RequestChecks.IsText(request.Name) || !RequestChecks.IsText(request.Value))
        {
            return Invalid($"names and values are printable, with at most {ClusterLimits.MaxTextChars} characters");
        }
        SettingList list = StoredSettings.Of(facts.Store, target);
        ConfigKey? key = RunTimeSettings.Find(RunTimeSettings.RoleOf(target), request.Name, out string whyNot);
        string asked = request.Name.Contains('.', StringComparison.Ordinal) ? request.Name
            : $"{RunTimeSettings.RoleOf(target)}.{request.Name}";
        Setting setting = new() { Name = key?.FullName ?? asked, Source = target };
        int place = IndexOf(list.Settings, setting.Name);
        // a setting that only another release knows can be unset
        if (key is null && !(request.Unset && place >= 0)) { return Invalid(whyNot); }
        if (place < 0 && target.Contains('.', StringComparison.Ordinal) && !IsFrontEnd(target) && !IsKnownNode(target))
        {
            return Refuse(ControlStatus.StatusNotFound,
                $"there is no {target}: 'fastblock versions' lists the servers");
        }
        SettingList before = list.Clone();
        if (!request.Unset)
        {
            (FastblockConfig config, string? why) = RunTimeSettings.TrySet(key!, new FastblockConfig(), request.Value);
            if (why is not null) { return Invalid($"{setting.Name} {why}"); }
            if (list.Settings.Count == 0 && (await TargetsAsync()).Count >= MonLimits.ConfigTargets)
            {
                return Refuse(ControlStatus.StatusFailed, "the monitors keep settings for at most "
                    + $"{MonLimits.ConfigTargets} roles and servers: unset some, and set them for the role");
            }
            setting.Value = key!.Show(config);
            if (place < 0) { list.Settings.Add(setting); } else { list.Settings[place] = setting; }
        }
        else if (place >= 0) { list.Settings.RemoveAt(place); }
        ControlReply reply = new() { ConfigListResult = new ConfigListResult { Stored = { setting } } };
        if (list.Equals(before)) { return Answer(reply); }
        MonChanges changes = new(facts.Store);
        if (list.Settings.Count == 0) { changes.Delete(StoreKeys.Config + target); }
        else { changes.Put(StoreKeys.Config + target, list.ToByteArray()); }
        return Do(changes, reply);
    }

    public async ReactorTask<MonVerdict> ListAsync(ConfigListRequest request, long nowNanos)
    {
        if (request.Target.Length > 0 && WhyNoTarget(request.Target) is { } wrong) { return Invalid(wrong); }
        // Front ends are known only from their reports.
        if (IsFrontEnd(request.Target)
            && nowNanos - facts.SinceNanos < 2 * facts.Servers.IntervalMillis * Units.NanosPerMilli)
        {
            return Refuse(ControlStatus.StatusAgain, "the leading monitor is new, and has not heard all servers yet");
        }
        List<ServerList.Row> rows =
            (await ServerList.OfAsync(facts, nowNanos)).FindAll(row => Covers(request.Target, row.Server.Name));
        if (request.OfServer) { return Show(request.Target, rows); }
        ConfigListResult result = new();
        foreach (string target in await TargetsAsync())
        {
            if (!Covers(request.Target, target) && !Covers(target, request.Target)) { continue; }
            result.Stored.AddRange(StoredSettings.Of(facts.Store, target).Settings);
        }
        List<string> exceptions = [], pending = [];
        foreach (ServerList.Row row in rows)
        {
            if (facts.Steps.IsDue(items: 8)) { await facts.Steps.RestAsync(); }
            if (!row.Server.Running || row.Server.Name == "client") { continue; }
            result.Servers++;
            Compare(row, request, exceptions, pending);
        }
        AddSome(result.Exceptions, exceptions);
        AddSome(result.Pending, pending);
        return Answer(new ControlReply { ConfigListResult = result });
    }

    /// <summary>Notes where a running server does not use what is stored for it.</summary>
    private void Compare(ServerList.Row row, ConfigListRequest request, List<string> exceptions, List<string> pending)
    {
        string name = row.Server.Name + (row.Server.KeyName.Length > 0 ? $" (key {row.Server.KeyName})" : "");
        RepeatedField<Setting> stored = StoredSettings.For(facts.Store, row.Server.Name).Settings;
        if (row.Report is not { } report || report.Taken != RunTimeSettings.StampOf(stored))
        {
            pending.Add(name);
            return;
        }
        foreach (Setting used in report.Settings)
        {
            bool isAsked = request.Name.Length > 0;
            if (IndexOf(stored, used.Name) < 0 || (isAsked && used.Name != request.Name)) { continue; }
            bool isAsSet = isAsked ? used.Source == $"{RunTimeSettings.Cluster} {request.Target}"
                : used.Source.StartsWith(RunTimeSettings.Cluster, StringComparison.Ordinal);
            if (isAsSet) { continue; }
            exceptions.Add($"{name} uses {used.Name} = {used.Value}, from {RunTimeSettings.Describe(used.Source)}");
        }
    }

    private static MonVerdict Show(string target, List<ServerList.Row> rows)
    {
        if (rows.Count == 0)
        {
            return Refuse(ControlStatus.StatusNotFound,
                $"{(target.Contains('.', StringComparison.Ordinal) ? $"there is no {target}" : $"no {target} runs")}: "
                    + "'fastblock versions' lists the servers");
        }
        (ServerVersion server, ServerReport? report) = rows[0];
        if (server.Name != rows[^1].Server.Name)
        {
            return Invalid($"name one server, such as {server.Name}: 'fastblock versions' lists them");
        }
        if (rows.Exists(row => row.Server.KeyName != server.KeyName))
        {
            return Refuse(ControlStatus.StatusWrongState, $"processes with different keys report as {server.Name}: "
                + "'fastblock versions' lists their keys; stop those that are not meant to run");
        }
        if (report is not null)
        {
            return Answer(new ControlReply { ConfigListResult = new ConfigListResult { Server = report } });
        }
        return server.Running
            ? Refuse(ControlStatus.StatusAgain, $"{server.Name} has not reported its settings yet")
            : Refuse(ControlStatus.StatusWrongState,
                $"{server.Name} is down: 'fastblock config show' on its host prints its file");
    }

    /// <summary>True if the target is the server itself, its role, or empty.</summary>
    private static bool Covers(string target, string server) =>
        target.Length == 0 || target == server || target == RunTimeSettings.RoleOf(server);

    private static bool IsFrontEnd(string target) =>
        RunTimeSettings.RoleOf(target) is "nbd" or "vhost" or "nvmf" or "map" or "worker";

    private static string? WhyNoTarget(string target)
    {
        // It becomes part of a key of the store, whose limit is in bytes.
        if (target.Length > MaxNameChars || target.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            return $"the name of the server is not valid: it has at most {MaxNameChars} printable ASCII characters";
        }
        string role = RunTimeSettings.RoleOf(target);
        return Array.IndexOf(RunTimeSettings.Roles, role) >= 0 && target != $"{role}." ? null
            : $"'{target}' is no role ({string.Join(", ", RunTimeSettings.Roles)}) and no server, such as osd.3"
                + NearestName.Hint(role, RunTimeSettings.Roles);
    }

    private bool IsKnownNode(string name)
    {
        if (!NodeKeys.TryParseName(name, out PeerRole role, out uint id) || name != NodeKeys.NameOf(role, id))
        {
            return false;
        }
        if (role is PeerRole.Osd) { return facts.Map.TryGetOsd(new OsdId(id), out _); }
        foreach (MonInfo mon in facts.Map.Cluster!.Mons)
        {
            if (mon.Id.Value == id) { return true; }
        }
        return false;
    }

    private async ReactorTask<List<string>> TargetsAsync()
    {
        List<string> targets = [];
        foreach ((string key, _) in facts.Store.Values)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (key.StartsWith(StoreKeys.Config, StringComparison.Ordinal))
            {
                targets.Add(key[StoreKeys.Config.Length..]);
            }
            else if (string.CompareOrdinal(key, StoreKeys.Config) > 0) { break; }
        }
        return targets;
    }

    private static bool IsPrintable(ServerReport report)
    {
        if (report.CalculateSize() > MonLimits.ReportBytes || !RequestChecks.IsText(report.Host)) { return false; }
        foreach (Setting setting in report.Settings)
        {
            if (!RequestChecks.IsPrintable(setting.Name) || !RequestChecks.IsPrintable(setting.Value)
                || !RequestChecks.IsPrintable(setting.Source))
            {
                return false;
            }
        }
        return true;
    }

    private static int IndexOf(RepeatedField<Setting> settings, string name)
    {
        for (int i = 0; i < settings.Count; i++)
        {
            if (settings[i].Name == name) { return i; }
        }
        return -1;
    }

    private static void AddSome(RepeatedField<string> to, List<string> lines)
    {
        const int Most = MonLimits.DetailsListed;
        for (int i = 0; i < Math.Min(lines.Count, Most); i++) { to.Add(lines[i]); }
        if (lines.Count > Most) { to.Add($"and {lines.Count - Most} more"); }
    }
}
