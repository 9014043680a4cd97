using System.CommandLine;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock osd default-shards 4</c>: the number of shards of new OSDs.</summary>
internal static class DefaultShardsCommand
{
    public static Command Create()
    {
        Argument<uint> count = new("N") { Description = "As many cores can serve one OSD." };
        ManualCommand command = new("default-shards", "Set the number of shards of new OSDs. Others keep theirs.",
            "fastblock osd default-shards 4");
        command.Arguments.Add(count);
        return command.Does(parsed => ClusterSession.Run(parsed, async session =>
        {
            DefaultShardsRequest request = new() { Shards = parsed.GetRequiredValue(count) };
            _ = await session.AskAsync(new ControlRequest { DefaultShards = request }, "osd default-shards");
            CommandOutput.Print(session.Json, json =>
            {
                json.WriteStartObject();
                json.WriteNumber("shards", request.Shards);
                json.WriteEndObject();
            }, output => output.WriteLine($"shards of new OSDs: {request.Shards}"));
            return ExitCode.Ok;
        }));
    }
}
