using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings.Toml;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>The settings that the monitors keep for running servers (docs/design/monitors.md,
/// "Settings at run time").</summary>
internal static class RunTimeSettings
{
    /// <summary>Sources of a value, from the weakest to the strongest.</summary>
    public const string Default = "default", Cluster = "cluster", File = "file", Option = "option", Command = "command";

    public static readonly string[] Roles = ["mon", "osd", "nbd", "vhost", "nvmf", "map", "worker"];

    public static readonly string[] OfMonitors =
        ["mon.down_after_ms", "mon.out_after_s", "mon.min_in_percent", "mon.max_recoveries"];

    public static readonly string[] OfOsds =
    [
        "osd.spin_us", "osd.scrub_interval_h", "osd.scrub_mib_per_s", "osd.max_recoveries",
        "osd.recovery_min_mib_per_s", "osd.recovery_slowdown_percent", "osd.slow_op_ms", "osd.outlier_ms",
        "osd.share_delay_us",
    ];

    private static readonly string[] All =
        ["log.level", .. OfMonitors, "osd.poll", .. OfOsds, "vhost.poll", "nvmf.poll", "map.poll", "client.when_full"];

    /// <summary>True if the monitors can keep a setting such as "osd.poll".</summary>
    public static bool Has(string name) => Array.IndexOf(All, name) >= 0;

    /// <summary>Returns "osd" for "osd.3" and for "osd".</summary>
    public static string RoleOf(string target) => target.Split('.', 2)[0];

    /// <summary>Returns the sections of the file that a role reads.</summary>
    public static string[] SectionsOf(string role) => role switch
    {
        "mon" => ["cluster", "log", role],
        "osd" => ["cluster", "log", "net", role],
        _ => ["cluster", "log", "net", "client", role],
    };

    /// <summary>Finds a setting of a role, named with or without its section.</summary>
    /// <param name="whyNot">Reason why the monitors cannot keep the setting.</param>
    public static ConfigKey? Find(string role, string name, out string whyNot)
    {
        string[] sections = SectionsOf(role);
        List<string> possible = [];
        ConfigKey? found = null;
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            if (Array.IndexOf(sections, key.Section) < 0) { continue; }
            if (Has(key.FullName)) { possible.Add(key.Section == role ? key.Name : key.FullName); }
            if (key.FullName == name || key.Name == name) { found = key; }
        }
        string others = $"at run time {role} takes {string.Join(", ", possible)}";
        whyNot = found is null ? $"{role} has no setting '{name}'{NearestName.Hint(name, possible)}; {others}"
            : Has(found.FullName) ? ""
            : found.FullName is "cluster.mons" or "nbd.tls_clients"
                ? $"a server needs {found.FullName} before it reaches the monitors: change its file, then send SIGHUP"
            : $"{found.FullName} counts only when a server starts: change its file, then restart it; {others}";
        whyNot = whyNot.Replace("?;", "?", StringComparison.Ordinal);
        return whyNot.Length == 0 ? found : null;
    }

    /// <summary>Applies a value as an operator types it: a number, or a word with or without quotes.</summary>
    public static (FastblockConfig Config, string? WhyNot) TrySet(ConfigKey key, FastblockConfig config, string value)
    {
        bool isNumber = long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long n);
        return key.TrySet(config,
            isNumber ? new TomlScalar(n, 0, 0) : new TomlScalar(TomlKind.Text, value.Trim('"'), 0, 0));
    }

    /// <summary>Returns a checksum by which monitors and servers see that they have the same settings.</summary>
    public static uint StampOf(IEnumerable<Setting> settings)
    {
        uint crc = 0;
        foreach (Setting setting in settings)
        {
            crc = Crc32C.Append(crc, Encoding.UTF8.GetBytes($"{setting.Name}\n{setting.Value}\n{setting.Source}\n"));
        }
        return crc;
    }

    /// <summary>Returns a source as people read it.</summary>
    public static string Describe(string source) => source switch
    {
        File => "its file",
        Option => "its command line",
        Command => "'fastblock log level'",
        _ => source.StartsWith(Cluster, StringComparison.Ordinal) ? $"'fastblock config set{source[Cluster.Length..]}'"
            : source,
    };
}
