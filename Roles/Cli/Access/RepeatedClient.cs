using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Access;

/// <summary><c>fastblock auth add --if-missing</c>. A client counts as the same only if its key is in the file, since
/// the monitors cannot give that key out again.</summary>
internal sealed class RepeatedClient(AuthAddRequest request, string path, bool isLine)
{
    public async ReactorTask<ExitCode> AddAsync(ClusterSession session)
    {
        AuthClient? known = await FindAsync(session);
        if (known is null && File.Exists(path))
        {
            // The client may have been removed for a reason, such as a leak of this key.
            throw new OperatorException(ExitCode.Exists, $"{path} exists, but the cluster has no client "
                + $"{request.Name}: remove the file, or bring its key back with --use");
        }
        if (known is null) { await MakeAsync(session); }
        else { RequireSame(known, (await session.LayoutAsync()).Cluster!); }
        CommandOutput.PrintObject(session.Json, json =>
        {
            json.WriteString("name", request.Name);
            json.WriteString("key", KeyNames.Full(ReadKey()));
            json.WriteString("file", path);
            json.WriteBoolean("existed", known is not null);
        }, known is null ? $"{path} written (mode 0600)" : $"{request.Name} exists, with the key in {path}");
        return ExitCode.Ok;
    }

    private async ReactorTask MakeAsync(ClusterSession session)
    {
        NewKey key = await NewKey.MakeAsync(session, request.Name, path, isLine);
        await AuthAddCommand.AnnounceAsync(session, request, key);
    }

    private void RequireSame(AuthClient known, ClusterInfo cluster)
    {
        string thing = $"a client {request.Name}";
        if (!File.Exists(path) || !known.Keys.Contains(KeyBytes.Of(ReadKey())))
        {
            throw Creation.Differs(thing, $"a key that is not in {path}");
        }
        if (known.May != request.May || !known.Grants.ToHashSet().SetEquals(request.Grants))
        {
            throw Creation.Differs(thing, "other rights: see 'fastblock auth ls'");
        }
        long lifeMillis = known.EndsMs == 0 ? 0 : known.EndsMs - known.CreatedMs;
        if (lifeMillis != request.ForMs) { throw Creation.Differs(thing, "another lifetime"); }
        if (KeyReader.Read(path, out _).Authority != cluster.Authority)
        {
            throw Creation.Differs(thing, $"other monitors than {path} knows: run 'fastblock auth refresh'");
        }
    }

    private PublicKey ReadKey() => new SigningKey(KeyReader.Read(path, out _).Secret).Public;

    private async ReactorTask<AuthClient?> FindAsync(ClusterSession session)
    {
        AuthListRequest page = new() { Paged = true };
        while (true)
        {
            AuthListResult listed = (await session.AskAsync(new() { AuthList = page }, "auth add")).AuthListResult;
            if (listed.Clients.FirstOrDefault(one => one.Name == request.Name) is { } found) { return found; }
            if (!listed.More) { return null; }
            page = new AuthListRequest { Paged = true, After = listed.Clients[^1].Name };
        }
    }
}
