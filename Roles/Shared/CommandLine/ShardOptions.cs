using System.CommandLine;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Options of the commands that let OSDs differ in their number of shards.</summary>
internal static class ShardOptions
{
    public static Option<bool> DropOldClients() => new("--drop-old-clients")
    {
        Description = "Agree that clients before 0.3.0 lose all pools, as they do once OSDs differ in their shards.",
    };
}
