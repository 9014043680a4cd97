namespace Fastblock.Roles.Shared.Access;

/// <summary>The commands that refusals recommend, whether a monitor, an OSD or the client itself refuses.</summary>
internal static class RightsAdvice
{
    /// <summary>Advice for a client whose key the cluster does not know, or that has none.</summary>
    public const string NewKey = "an administrator can make a key with 'fastblock auth add'";

    /// <summary>Advice for a client that asks what only administrators may. A host should never become one.</summary>
    public static string ForAdmin(string client) =>
        (client.StartsWith("host.", System.StringComparison.Ordinal) ? "give an administrator's key with --key FILE"
            : Grant(client, "--may admin"))
        + "; if the last such key is lost, run 'fastblock auth recover' on a machine with a monitor";

    /// <summary>Advice for a tenant's key that asks for something outside of its pool.</summary>
    /// <param name="option">The missing right, as in "--write vol/golden".</param>
    /// <returns>Null if that right lies within the pool.</returns>
    public static string? ForTenant(string pool, string option) =>
        $"{option}/".Contains($" {pool}/", System.StringComparison.Ordinal) ? null
            : $"a tenant's key works only with the images and clones of its pool, {pool}";

    /// <summary>Names the command that gives a client one more right.</summary>
    /// <param name="client">Null = it has no key.</param>
    /// <param name="option">As in "--read vol/golden".</param>
    public static string Grant(string? client, string option) => client is null ? NewKey
        : $"an administrator can allow it with 'fastblock auth rights {client} --add {option}'";
}
