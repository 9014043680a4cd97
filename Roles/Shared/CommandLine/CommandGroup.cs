using System.CommandLine;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Top-level commands that <c>--help</c> and the man page list under one heading.</summary>
internal sealed record CommandGroup(string Title, Command[] Commands);
