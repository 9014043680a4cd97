using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Access;

/// <summary><c>fastblock auth add</c>: makes a key for a client and tells the monitors what it may do.</summary>
internal static class AuthAddCommand
{
    private const long MaxMillis = 3650L * 86_400_000;

    public static Command Create()
    {
        Argument<string> name = new("NAME") { Description = $"Of the client. {Names.Rule}." };
        RightsOptions rights = new();
        Option<string?> time = new("--for")
        {
            Description = "Remove the client after this time (12h, 30d); without it, it stays.",
            HelpName = "TIME",
        };
        Option<string?> file = NewKey.OutOption("NAME.key");
        Option<bool> line = NewKey.LineOption();
        Option<string?> known = new("--use")
        {
            Description = "Take the key of this file instead of a new one, for example after 'auth rm' by mistake.",
            HelpName = "FILE",
        };
        ManualCommand add = new("add", "Add a client: make its key file, and say what it may do.",
            "fastblock auth add vm1 --write vol/vm1 --read vol/golden",
            "fastblock auth add csi --manage vol          # make, resize, use and remove every image of a pool",
            "fastblock auth add rack7 --may add-osds      # 'osd mkfs' and nothing else",
            "fastblock auth add prom --may see-status",
            "fastblock auth add bob --may admin --out - | ssh bob@host 'umask 77; cat > fastblock.key'");
        add.Arguments.Add(name);
        rights.AddTo(add);
        foreach (Option option in (Option[])[time, file, line, known, RepeatOptions.IfMissing])
        {
            add.Options.Add(option);
        }
        return add.Does(parsed =>
        {
            (ulong may, List<AuthGrantName> grants) = rights.Of(parsed);
            string client = NewKey.CheckName(parsed.GetRequiredValue(name));
            AuthAddRequest request = new() { Name = client, May = may, ForMs = MillisOf(parsed.GetValue(time)) };
            request.Grants.AddRange(grants);
            KeyFile? old = parsed.GetValue(known) is { } path ? KeyReader.Read(path, out _) : null;
            string? to = parsed.GetValue(file);
            if (parsed.GetValue(RepeatOptions.IfMissing))
            {
                if (old is not null || to == NewKey.Output)
                {
                    throw new OperatorException(ExitCode.Usage,
                        "--if-missing knows a client by its key file, so it goes with neither --use nor --out -");
                }
                RepeatedClient repeated = new(request, to ?? $"{client}.key", parsed.GetValue(line));
                return ClusterSession.Run(parsed, repeated.AddAsync);
            }
            if (to is null && old?.Name == client && !parsed.GetValue(line))
            {
                return ClusterSession.Run(parsed,
                    session => AddAgainAsync(session, request, old, parsed.GetValue(known)!));
            }
            to ??= $"{client}.key";
            bool isLine = parsed.GetValue(line);
            return ClusterSession.Run(parsed, session => RunAsync(session, request, to, isLine, old));
        });
    }

    private static async ReactorTask<ExitCode> RunAsync(ClusterSession session, AuthAddRequest request, string path,
        bool isLine, KeyFile? old)
    {
        NewKey key = await NewKey.MakeAsync(session, request.Name, path, isLine, old?.Secret);
        await AnnounceAsync(session, request, key);
        Print(session.Json, key, UseOf(request));
        return ExitCode.Ok;
    }

    /// <summary>Tells the monitors of a client whose key file is written.</summary>
    public static async ReactorTask AnnounceAsync(ClusterSession session, AuthAddRequest request, NewKey key)
    {
        request.PublicKey = KeyBytes.Of(key.Public);
        try
        {
            _ = await session.AskAsync(new ControlRequest { AuthAdd = request }, "auth add");
        }
        catch (OperatorException failure)
        {
            key.OnFailure(failure);
            throw;
        }
    }

    /// <summary>Makes the key in a file good again.</summary>
    private static async ReactorTask<ExitCode> AddAgainAsync(ClusterSession session, AuthAddRequest request,
        KeyFile old, string path)
    {
        NewKey key = await NewKey.MakeAsync(session, request.Name, NewKey.Output, isLine: false, old.Secret);
        if (key.Found.File.Cluster != old.Cluster)
        {
            throw new OperatorException(ExitCode.WrongState, $"auth add: {path} is for cluster {old.Cluster}: "
                + "--out FILE writes the same key for this one");
        }
        request.PublicKey = KeyBytes.Of(key.Public);
        _ = await session.AskAsync(new ControlRequest { AuthAdd = request }, "auth add");
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("name", key.Name);
            json.WriteString("key", KeyNames.Full(key.Public));
            json.WriteString("file", path);
            json.WriteEndObject();
        }, output => output.WriteLine($"{request.Name} is back, with the key in {path}"));
        return ExitCode.Ok;
    }

    /// <summary>Prints where the key is, or the key itself.</summary>
    /// <param name="use">Command that the client can run.</param>
    public static void Print(bool asJson, NewKey key, string use) => CommandOutput.Print(asJson, json =>
    {
        json.WriteStartObject();
        json.WriteString("name", key.Name);
        json.WriteString("key", KeyNames.Full(key.Public));
        if (key.Path == NewKey.Output) { json.WriteString("text", key.Text); }
        else { json.WriteString("file", key.Path); }
        json.WriteEndObject();
    }, output =>
    {
        if (key.Path == NewKey.Output) { output.Write(key.Text); }
        else
        {
            output.WriteLine($"{key.Path} written (mode 0600). On the client: {use} --key {ShellText.Quote(key.Path)}");
        }
    });

    /// <summary>Returns a command that these rights allow.</summary>
    private static string UseOf(AuthAddRequest rights)
    {
        if (rights.Grants.MaxBy(grant => grant.Level) is { } grant)
        {
            string pool = grant.Pool == "*" ? "POOL" : grant.Pool;
            string image = $"{pool}/{(grant.Image.Length > 0 ? grant.Image : "IMAGE")}";
            return grant.Level switch
            {
                AuthLevel.Manage when grant.Image.Length == 0 => "fastblock image ls",
                _ when grant.Backup => $"fastblock snap create {image}@NAME",
                AuthLevel.Read => $"fastblock nbd {image} --read-only",
                _ => $"fastblock nbd {image}",
            };
        }
        if (rights.May == (ulong)AuthRight.Work) { return "fastblock worker"; }
        return rights.May == (ulong)AuthRight.AddOsds ? "fastblock osd mkfs --device PATH" : "fastblock status";
    }

    private static long MillisOf(string? text)
    {
        if (text is null) { return 0; }
        return DurationText.TryParse(text, out long millis) && !char.IsDigit(text[^1])
            && millis is > 0 and <= MaxMillis ? millis
            : throw new OperatorException(ExitCode.Usage, $"--for '{text}': write a time such as 90m, 12h or 30d");
    }
}
