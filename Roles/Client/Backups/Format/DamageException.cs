using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Backups.Format;

/// <summary>A file of a repository that is missing, cut or changed. Trying again will not help.</summary>
/// <param name="state">Completes the sentence "the file is".</param>
internal sealed class DamageException(string path, string state)
    : OperatorException(ExitCode.Failed, $"the repository's file {path} is {state}")
{
    /// <summary>Null if it is no file of a series.</summary>
    public RepoFileName? File { get; } = RepoFileName.Parse(path.Split('/')[^1]);
}
