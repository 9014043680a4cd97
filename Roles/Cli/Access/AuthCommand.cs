using System.CommandLine;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Cli.Access;

/// <summary><c>fastblock auth</c>: clients, their keys and their rights.</summary>
internal static class AuthCommand
{
    public static Command Create()
    {
        ManualCommand auth = new("auth", "Keys of clients, and what each of them may do.");
        foreach (Command command in (Command[])[AuthAddCommand.Create(), AuthListCommand.Create(),
            AuthChangeCommands.CreateRights(), AuthChangeCommands.CreateRemove(), AuthRotateCommand.Create(),
            AuthShowCommand.Create(), AuthRefreshCommand.Create(), AuthStatusCommand.Create()])
        {
            auth.Subcommands.Add(command);
        }
        foreach (Command command in AuthModeSubcommands.Create()) { auth.Subcommands.Add(command); }
        auth.Subcommands.Add(AuthRecoverCommand.Create());
        return auth;
    }
}
