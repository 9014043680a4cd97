using System.CommandLine;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Limits;
using Fastblock.Roles.Cli.Snapshots;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock pool set</c>: changes the placement of a pool, its grace time, its longest lock or its
/// quotas.</summary>
internal static class PoolSetCommand
{
    public static Command Create()
    {
        Argument<string> name = new("POOL") { Description = "Name of the pool." };
        Option<uint?> replicas = new("--replicas") { Description = "Copies of everything: 1, 3 or 5.", HelpName = "N" };
        Option<string?> domain = new("--failure-domain")
        {
            Description = "What may fail as a whole: rack, host or osd.",
            HelpName = "rack|host|osd",
        };
        Option<string?> deviceClass = PoolCommand.NewClassOption();
        Option<bool> lessSafety = new("--allow-less-safety")
        {
            Description = "Confirm fewer replicas, or a narrower failure domain.",
        };
        Option<bool> check = new("--check") { Description = "Only show how much would be copied." };
        Option<string?> grace = PeriodText.Option("--grace",
            "Time for which 'image rm' keeps images in the trash, such as 7d; 0 = it frees them at once.");
        Option<string?> maxLock = PeriodText.Option("--max-lock",
            "Longest lock that a snapshot may get, such as 90d; 0 = none. Present locks stay.");
        ManualCommand set = new("set", "Change a pool while it is in use. Its data move as needed.",
            "fastblock pool set vol --replicas 3 --failure-domain host", "fastblock pool set vol --class nvme --check",
            "fastblock pool set vol --grace 7d --max-lock 90d", "fastblock pool set vol --max-used 2T");
        set.Arguments.Add(name);
        foreach (Option option in (Option[])[replicas, domain, deviceClass, lessSafety, check, grace, maxLock])
        {
            set.Options.Add(option);
        }
        QuotaOptions quotas = new(set);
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
            };
            PoolKeepRequest keep = new() { Name = request.Name };
            if (PeriodText.Of(parsed, grace) is { } graceMillis) { keep.GraceMs = graceMillis; }
            if (PeriodText.Of(parsed, maxLock) is { } lockMillis) { keep.MaxLockMs = lockMillis; }
            bool moves = request is not { Replicas: 0, SetDomain: false, SetClass: false };
            PoolQuotaRequest? quota = quotas.Parse(parsed, request.Name);
            if (!moves && quota is null && !keep.HasGraceMs && !keep.HasMaxLockMs)
            {
                throw new OperatorException(ExitCode.Usage, "pool set: give --replicas, --failure-domain, --class, "
                    + "--grace, --max-lock, --max-provisioned or --max-used");
            }
            return ClusterSession.Run(parsed, async session =>
            {
                long bytes = (await session.AskAsync(new ControlRequest { PoolSet = request },
                    $"pool '{request.Name}' was not changed")).PoolSetResult.CopyBytes;
                if ((keep.HasGraceMs || keep.HasMaxLockMs) && !request.CheckOnly)
                {
                    _ = await new SnapSession(session).AskAsync(new ControlRequest { PoolKeep = keep },
                        $"grace time and longest lock of pool '{request.Name}' were not changed");
                }
                if (quota is not null && !request.CheckOnly) { await QuotaOptions.SetAsync(session, quota); }
                CommandOutput.Print(session.Json, json =>
                {
                    json.WriteStartObject();
                    json.WriteString("name", request.Name);
                    json.WriteBoolean("done", !request.CheckOnly);
                    json.WriteNumber("copy_bytes", bytes);
                    json.WriteEndObject();
                }, output => output.WriteLine(request.CheckOnly
                    ? $"{SizeText.Format(bytes)} would be copied; nothing was changed"
                    : !moves ? $"pool '{request.Name}' is set"
                    : $"pool '{request.Name}' is set; {SizeText.Format(bytes)} will be copied, as 'fastblock status' "
                        + "shows"));
                return ExitCode.Ok;
            });
        });
    }
}
