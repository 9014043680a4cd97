using System.CommandLine;
using System.Globalization;
using System.IO;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Limits;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock pool set</c>: changes the placement of a pool, its PGs, its grace time, its longest
/// lock or its quotas.</summary>
internal static class PoolSetCommand
{
    public static Command Create()
    {
        Argument<string> name = new("POOL") { Description = "Name of the pool." };
        Option<uint?> replicas =
            new("--replicas") { Description = "Copies of everything: 1, 2, 3 or 5.", HelpName = "N" };
        Option<string?> domain = new("--failure-domain")
        {
            Description = "What may fail as a whole: rack, host or osd.",
            HelpName = "rack|host|osd",
        };
        Option<string?> deviceClass = PoolCommand.NewClassOption();
        Option<bool> lessSafety = new("--allow-less-safety")
        {
            Description = "Confirm fewer replicas, 2 without a tie-breaker, or a narrower failure domain.",
        };
        Option<string?> pgs = new("--pgs")
        {
            Description = "Split the PGs up to this power of two, for good; auto = whenever the pool needs more.",
            HelpName = "N|auto",
        };
        Option<string?> bands = PoolCommand.NewBandsOption();
        Option<bool> check = new("--check") { Description = "Only show how much would be copied." };
        Option<string?> grace = PeriodText.Option("--grace",
            "Time for which 'image rm' keeps images in the trash, such as 7d; 0 = it frees them at once.");
        Option<string?> maxLock = PeriodText.Option("--max-lock",
            "Longest lock that a snapshot may get, such as 90d; 0 = none. Present locks stay.");
        ManualCommand set = new("set", "Change a pool while it is in use. Its data move as needed.",
            "fastblock pool set vol --replicas 3 --failure-domain host", "fastblock pool set vol --class nvme --check",
            "fastblock pool set vol --grace 7d --max-lock 90d", "fastblock pool set vol --max-used 2T",
            "fastblock pool set vol --pgs auto", "fastblock pool set vol --tenant 2% --max-used 500G");
        set.Arguments.Add(name);
        foreach (Option option in
            (Option[])[replicas, domain, deviceClass, lessSafety, pgs, bands, check, grace, maxLock])
        {
            set.Options.Add(option);
        }
        QuotaOptions quotas = new(set);
        Option<string?> tenant = TenantOptions.NewOption();
        set.Options.Add(tenant);
        return set.Does(parsed =>
        {
            PoolSetRequest request = new()
            {
                Name = ImageSpec.ParseName(parsed.GetRequiredValue(name), "pool"),
                Replicas = parsed.GetValue(replicas) is { } count ? PoolCommand.CheckReplicas(count) : 0,
                SetDomain = parsed.GetValue(domain) is not null,
                FailureDomain = PoolCommand.ParseDomain(parsed.GetValue(domain)),
                SetClass = parsed.GetValue(deviceClass) is not null,
                DeviceClass = PoolCommand.ParseClass(parsed.GetValue(deviceClass)),
                AllowLessSafety = parsed.GetValue(lessSafety),
                CheckOnly = parsed.GetValue(check),
                Pgs = ParsePgs(parsed.GetValue(pgs)),
                AutoPgs = parsed.GetValue(pgs) == "auto",
            };
            if (parsed.GetValue(bands) is { } choice) { request.Bands = PoolCommand.ParseBands(choice); }
            PoolKeepRequest keep = new() { Name = request.Name };
            if (PeriodText.Of(parsed, grace) is { } graceMillis) { keep.GraceMs = graceMillis; }
            if (PeriodText.Of(parsed, maxLock) is { } lockMillis) { keep.MaxLockMs = lockMillis; }
            PoolQuotaRequest? quota = quotas.Parse(parsed, request.Name);
            uint? part = parsed.GetValue(tenant) is { } text ? TenantOptions.ParsePart(text) : null;
            if (!Moves(request) && request is { Pgs: 0, AutoPgs: false } && quota is null && part is null
                && !request.HasBands && !keep.HasGraceMs && !keep.HasMaxLockMs)
            {
                throw new OperatorException(ExitCode.Usage, "pool set: give --replicas, --failure-domain, --class, "
                    + "--pgs, --bands, --grace, --max-lock, --tenant, --max-provisioned or --max-used");
            }
            return ClusterSession.Run(parsed, async session =>
            {
                if (part is not null) { await TenantOptions.CheckAsync(session, request.Name, part.Value, quota); }
                PoolSetResult result = (await session.AskAsync(new ControlRequest { PoolSet = request },
                    $"pool '{request.Name}' was not changed")).PoolSetResult;
                if ((keep.HasGraceMs || keep.HasMaxLockMs) && !request.CheckOnly)
                {
                    _ = await session.AskAsync(new ControlRequest { PoolKeep = keep },
                        $"grace time and longest lock of pool '{request.Name}' were not changed");
                }
                // A tenant's pool has a quota at all times.
                if (part == 0 && !request.CheckOnly) { await TenantOptions.SetAsync(session, request.Name, 0); }
                if (quota is not null && !request.CheckOnly) { await QuotaOptions.SetAsync(session, quota); }
                if (part > 0 && !request.CheckOnly) { await TenantOptions.SetAsync(session, request.Name, part.Value); }
                CommandOutput.Print(session.Json, json =>
                {
                    json.WriteStartObject();
                    json.WriteString("name", request.Name);
                    json.WriteBoolean("done", !request.CheckOnly);
                    json.WriteNumber("copy_bytes", result.CopyBytes);
                    CommandOutput.WriteStrings(json, "waits_for", result.WaitsFor);
                    json.WriteEndObject();
                }, output => WriteText(output, request, result));
                return ExitCode.Ok;
            });
        });
    }

    private static uint ParsePgs(string? text) => text is null or "auto" ? 0
        : uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint pgs) && uint.IsPow2(pgs) ? pgs
        : throw WrongPgs(text);

    public static OperatorException WrongPgs(string text) =>
        new(ExitCode.Usage, $"--pgs '{text}': must be a power of two, or auto");

    private static bool Moves(PoolSetRequest request) =>
        request is not { Replicas: 0, SetDomain: false, SetClass: false };

    private static void WriteText(TextWriter output, PoolSetRequest request, PoolSetResult result)
    {
        string bytes = SizeText.Format(result.CopyBytes), set = $"pool '{request.Name}' is set";
        string copy = result.WaitsFor.Count == 0 ? "will be copied" : "are to be copied";
        output.WriteLine(request.CheckOnly ? $"{bytes} would be copied; nothing was changed"
            : Moves(request) ? $"{set}; {bytes} {copy}, as 'fastblock status' shows"
            : request.Pgs > 0 ? $"{set} to {request.Pgs} PGs; 'fastblock pool ls' shows how many it has"
            : request.AutoPgs ? $"{set} to get PGs as it needs them" : set);
        foreach (string wait in result.WaitsFor) { output.WriteLine($"some replicas wait for {wait}"); }
    }
}
