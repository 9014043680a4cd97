using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The keys that a repository has had. Files are never encrypted anew, so all of them stay.</summary>
internal static class RepoKeys
{
    public const int MaxFormer = 64;

    /// <summary>Lists them, the oldest first. A plain repository has one empty key.</summary>
    public static IEnumerable<ByteString> All(RepoAccess access) => access.FormerKeys.Append(access.Key);

    /// <summary>True if <paramref name="newer"/> has all keys of <paramref name="older"/>, and perhaps later ones.
    /// </summary>
    public static bool Continues(RepoAccess newer, RepoAccess older) =>
        All(newer).Take(older.FormerKeys.Count + 1).SequenceEqual(All(older));
}
