using System.Collections.Generic;
using System.IO;
using System.Text.Json;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary>Result of all checks. A code with neither a finding nor a gap has passed.</summary>
internal sealed class DoctorReport
{
    public const string Kernel = "KERNEL", Idle = "IDLE", Governor = "GOVERNOR", Cores = "CORES",
        DiskSync = "DISK_SYNC", DiskHealth = "DISK_HEALTH", Reach = "REACH", PathMtu = "PATH_MTU",
        RoundTrip = "ROUND_TRIP", Limits = "LIMITS", GuestPages = "GUEST_PAGES", Iommu = "IOMMU", Clock = "CLOCK",
        Map = "MAP";

    /// <summary>Findings of one code that the text lists. JSON lists all.</summary>
    private const int LinesPerCode = 16;

    /// <summary>All codes, in the order of the output. They are permanent: scripts read them.</summary>
    public static IReadOnlyList<string> Codes { get; } =
    [
        Kernel, Idle, Governor, Cores, DiskSync, DiskHealth, Reach, PathMtu, RoundTrip, Limits, GuestPages, Iommu,
        Clock, Map,
    ];

    /// <summary>Something that is wrong, and what to do.</summary>
    internal sealed record Finding(string Code, string Found, string Advice);

    /// <summary>Something that could not be checked, and the reason.</summary>
    internal sealed record Gap(string Code, string Why);

    public List<Finding> Findings { get; } = [];
    public List<Gap> Gaps { get; } = [];

    public void Add(string code, string found, string advice)
    {
        Finding finding = new(code, found, advice);
        if (!Findings.Contains(finding)) { Findings.Add(finding); }
    }

    public void Skip(string code, string why)
    {
        if (!Gaps.Contains(new Gap(code, why))) { Gaps.Add(new Gap(code, why)); }
    }

    public List<string> Passed()
    {
        List<string> passed = [.. Codes];
        foreach (Finding finding in Findings) { _ = passed.Remove(finding.Code); }
        foreach (Gap gap in Gaps) { _ = passed.Remove(gap.Code); }
        return passed;
    }

    /// <summary>Writes one line for each finding, and nothing else.</summary>
    public void WriteFindings(TextWriter output)
    {
        foreach (string code in Codes)
        {
            List<Finding> found = Findings.FindAll(finding => finding.Code == code);
            for (int i = 0; i < found.Count && i < LinesPerCode; i++)
            {
                output.WriteLine($"{code}: {found[i].Found}: {found[i].Advice}");
            }
            if (found.Count > LinesPerCode)
            {
                output.WriteLine($"{code}: {found.Count - LinesPerCode} more: 'fastblock doctor --json' lists all");
            }
        }
    }

    public void WriteText(TextWriter output)
    {
        WriteFindings(output);
        HashSet<string> said = [];
        foreach (Gap gap in Gaps)
        {
            if (!said.Add(gap.Why)) { continue; }
            List<string> codes = Gaps.FindAll(other => other.Why == gap.Why).ConvertAll(other => other.Code);
            output.WriteLine($"not checked ({string.Join(", ", codes)}): {gap.Why}");
        }
        List<string> passed = Passed();
        output.WriteLine((Findings.Count == 1 ? "1 finding" : $"{Findings.Count} findings")
            + (passed.Count > 0 ? $"; passed: {string.Join(", ", passed)}" : ""));
    }

    public void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteStartArray("findings");
        foreach (Finding finding in Findings)
        {
            json.WriteStartObject();
            json.WriteString("code", finding.Code);
            json.WriteString("found", finding.Found);
            json.WriteString("advice", finding.Advice);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteStartArray("not_checked");
        foreach (Gap gap in Gaps)
        {
            json.WriteStartObject();
            json.WriteString("code", gap.Code);
            json.WriteString("why", gap.Why);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteStartArray("passed");
        foreach (string code in Passed()) { json.WriteStringValue(code); }
        json.WriteEndArray();
        json.WriteEndObject();
    }
}
