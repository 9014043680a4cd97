using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Cli.Access;

/// <summary><c>fastblock auth enable|require|optional</c>: how the cluster treats peers without a key. The
/// first two make an administrator if there is none.</summary>
internal static class AuthModeSubcommands
{
    private const long AskAgainNanos = 50 * Units.NanosPerMilli;

    /// <summary>Maximum time in which new nodes get their certificates.</summary>
    private const long NodesNanos = 15 * Units.NanosPerSecond;

    public static IEnumerable<Command> Create()
    {
        yield return CreateWithAdmin("enable", AuthMode.AuthOptional,
            "Introduce keys in a cluster that has none. Clients without a key go on as before.");
        yield return CreateWithAdmin("require", AuthMode.AuthRequired,
            "Refuse whoever comes without a key, and encrypt all connections. Makes the administrator's key if there "
                + "is none yet.");
        yield return CreatePlain("optional", AuthMode.AuthOptional,
            "Let clients without a key in again, and let them do everything.");
    }

    private static ManualCommand CreateWithAdmin(string name, AuthMode mode, string description)
    {
        Option<string?> file = NewKey.OutOption($"{KeyPlaces.SystemFile} for root, ./{KeyPlaces.FileName} for others");
        Option<string> admin = new("--name")
        {
            Description = "Name of the new administrator.",
            HelpName = "NAME",
            DefaultValueFactory = _ => "admin",
        };
        ManualCommand command = new(name, description, $"fastblock auth {name}",
            $"fastblock auth {name} --out admin.key");
        command.Options.Add(file);
        command.Options.Add(admin);
        Option<bool> force = new("--force")
        {
            Description = "Although nodes or clients come without a key, which are shut out then.",
        };
        if (mode is AuthMode.AuthRequired) { command.Options.Add(force); }
        return command.Does(parsed =>
        {
            bool isForced = mode is AuthMode.AuthRequired && parsed.GetValue(force);
            Plan plan = new(mode, $"auth {name}", parsed.GetValue(file) ?? UsualFile(),
                NewKey.CheckName(parsed.GetRequiredValue(admin)), isForced);
            FastblockConfig config = CommonOptions.ConfigOf(parsed);
            bool asJson = parsed.GetValue(CommonOptions.Json);
            Result result = new();
            _ = ClusterSession.Run(config, asJson, CommonOptions.TimeoutOf(parsed),
                session => PrepareAsync(session, plan, result));
            // The new key is used at once: if it did not work, nobody could change anything any more.
            if (result.Key is { } key) { config = With(config, key); }
            try
            {
                return ClusterSession.Run(config, asJson, CommonOptions.TimeoutOf(parsed),
                    session => SetAsync(session, plan.Mode, plan.Force, plan.Doing, result.Made));
            }
            catch (OperatorException) when (result.Made is { } made)
            {
                if (made.Path == NewKey.Output)
                {
                    AuthAddCommand.Print(asJson, made, ""); // nobody else has it
                    throw;
                }
                Console.Error.WriteLine($"fastblock: {made.Path} written (mode 0600): the key of {made.Name}, who may "
                    + "do everything. The next attempt uses it");
                throw;
            }
        });
    }

    private static ManualCommand CreatePlain(string name, AuthMode mode, string description) =>
        new ManualCommand(name, description, $"fastblock auth {name}").Does(parsed =>
            ClusterSession.Run(parsed, session => SetAsync(session, mode, force: false, $"auth {name}", null)));

    private static string UsualFile() =>
        Environment.IsPrivilegedProcess && Directory.Exists(Path.GetDirectoryName(KeyPlaces.SystemFile))
            ? KeyPlaces.SystemFile : KeyPlaces.FileName;

    /// <summary>Sees to it that there is an administrator whose key this process has.</summary>
    private static async ReactorTask<ExitCode> PrepareAsync(ClusterSession session, Plan plan, Result result)
    {
        AuthStatusResult status = await AuthStatusCommand.AskAsync(session, plan.Doing);
        if (status.Mode is AuthMode.AuthOff)
        {
            ControlRequest begin = new() { AuthMode = new AuthModeRequest { Mode = AuthMode.AuthOptional } };
            _ = await session.AskAsync(begin, plan.Doing);
        }
        List<AuthClient> admins = [.. (await AuthListCommand.AskAsync(session, plan.Doing))
            .Where(client => (client.May & (ulong)AuthRight.Admin) != 0)];
        PublicKey own = session.Keys.Own?.Certificate.Key ?? default;
        if (admins.Exists(admin => Has(admin, own)))
        {
            return plan.Mode is not AuthMode.AuthOptional || status.Mode is not AuthMode.AuthRequired ? ExitCode.Ok
                : throw new OperatorException(ExitCode.WrongState, $"{plan.Doing}: keys are required already; "
                    + "'fastblock auth optional' lets clients without one in");
        }
        KeyFile? there = plan.File != NewKey.Output && File.Exists(plan.File) ? KeyReader.Read(plan.File, out _) : null;
        if (there is not null && there.Cluster != (await session.LayoutAsync()).Cluster!.Uuid)
        {
            throw KeyReader.Exists(plan.File);
        }
        if (there is not null && admins.Exists(admin => Has(admin, new SigningKey(there.Secret).Public)))
        {
            result.Key = new FoundKey(there, plan.File, IsNamed: true);
        }
        else if (admins.Count == 0) { await MakeAdminAsync(session, plan, there, result); }
        else if (!plan.Force)
        {
            throw new OperatorException(ExitCode.WrongState, $"{plan.Doing}: an administrator has to do this, so that "
                + $"somebody can still change things afterwards: --key FILE, with the key of "
                + $"{string.Join(" or ", admins.Select(admin => admin.Name))}. 'fastblock auth add NAME --may admin' makes "
                + "another one. --force goes on without");
        }
        await WaitForNodesAsync(session, plan.Doing);
        return ExitCode.Ok;
    }

    /// <param name="there">Key that an earlier attempt has left in the file.</param>
    private static async ReactorTask MakeAdminAsync(ClusterSession session, Plan plan, KeyFile? there, Result result)
    {
        string path = there is null ? plan.File : NewKey.Output;
        NewKey key = await NewKey.MakeAsync(session, there?.Name ?? plan.Name, path, isLine: false, there?.Secret);
        AuthModeRequest request = new()
        {
            Mode = AuthMode.AuthOptional,
            Name = key.Name,
            PublicKey = KeyBytes.Of(key.Public),
        };
        try
        {
            _ = await session.AskAsync(new ControlRequest { AuthMode = request }, plan.Doing);
        }
        catch (OperatorException failure)
        {
            key.OnFailure(failure);
            throw;
        }
        result.Key = key.Found;
        result.Made = there is null ? key : null;
    }

    /// <summary>Waits until all nodes have certificates, or for as long as new ones may take.</summary>
    private static async ReactorTask WaitForNodesAsync(ClusterSession session, string doing)
    {
        long end = session.Reactor.NowNanos + Math.Min(NodesNanos, session.LeftNanos / 2);
        while (session.Reactor.NowNanos < end
            && (await AuthStatusCommand.AskAsync(session, doing)).WithoutKey.Count > 0)
        {
            await session.Reactor.Delay(AskAgainNanos);
        }
    }

    private static async ReactorTask<ExitCode> SetAsync(ClusterSession session, AuthMode mode, bool force, string doing,
        NewKey? made)
    {
        // Asked first: afterwards this client may be shut out.
        ControlReply? health = mode is not AuthMode.AuthRequired ? null
            : await session.Calls.TryAsync(new ControlRequest { Health = new HealthRequest() });
        AuthModeRequest request = new() { Mode = mode, Force = force };
        _ = await session.AskAsync(new ControlRequest { AuthMode = request }, doing);
        foreach (HealthItem item in health?.HealthResult?.Items ?? [])
        {
            if (item.Code != "METRICS_OPEN") { continue; }
            Console.Error.WriteLine("fastblock: these show no metrics until they have a metrics_token_file: "
                + $"{string.Join(", ", item.Details)}. The same holds for nbd, vhost and nvmf, unless their metrics "
                + "are at a loopback address");
        }
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("mode", AuthStatusCommand.NameOf(mode));
            if (made is not null)
            {
                json.WriteString("name", made.Name);
                json.WriteString(made.Path == NewKey.Output ? "text" : "file",
                    made.Path == NewKey.Output ? made.Text : made.Path);
            }
            json.WriteEndObject();
        }, output =>
        {
            if (made is { Path: NewKey.Output }) { output.Write(made.Text); }
            else if (made is not null)
            {
                output.WriteLine($"{made.Path} written (mode 0600): the key of {made.Name}, who may do everything. "
                    + "Keep a copy in a safe place.");
            }
            if (made is { Path: NewKey.Output }) { return; }
            output.WriteLine(mode is AuthMode.AuthRequired ? "keys are required from now on"
                : "keys are optional: who comes without one may do everything");
        });
        return ExitCode.Ok;
    }

    private static FastblockConfig With(FastblockConfig config, FoundKey key) => config with
    {
        Cluster = config.Cluster with { KeyPlaces = config.Cluster.KeyPlaces!.With(key) },
    };

    private static bool Has(AuthClient client, PublicKey key) =>
        client.Keys.Any(known => known.Span.SequenceEqual(key.ToBytes()));

    private sealed record Plan(AuthMode Mode, string Doing, string File, string Name, bool Force);

    private sealed class Result
    {
        /// <summary>Key of an administrator, with which the rest is done; null = that of the command.</summary>
        public FoundKey? Key { get; set; }

        /// <summary>The key that was made now.</summary>
        public NewKey? Made { get; set; }
    }
}
