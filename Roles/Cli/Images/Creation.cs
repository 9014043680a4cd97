using System;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Carries out --if-missing for things whose requests lack it.</summary>
/// <param name="IfMissing">True if the option was given.</param>
internal readonly record struct Creation(bool IfMissing)
{
    /// <summary>Returns the refusal of a thing that exists in another form.</summary>
    /// <param name="thing">Such as "a pool vol".</param>
    public static OperatorException Differs(string thing, string difference) =>
        new(ExitCode.Exists, $"there is {thing} already, with {difference}") { Reason = ErrorCode.Differs };

    /// <param name="exists">Tells whether it exists. Throws <see cref="Differs"/> if it is not as wanted.</param>
    /// <returns>True if nothing was made.</returns>
    public async ReactorTask<bool> RunAsync(Func<ReactorTask<bool>> exists, Func<ReactorTask> create)
    {
        if (IfMissing && await exists()) { return true; }
        try
        {
            await create();
            return false;
        }
        catch (OperatorException refusal) when (refusal.Code is ExitCode.Exists)
        {
            // The same command may have run on another host meanwhile.
            if (IfMissing && await exists()) { return true; }
            throw;
        }
    }

    public void WriteOutcome(Utf8JsonWriter json, bool existed)
    {
        if (IfMissing) { json.WriteBoolean("existed", existed); }
    }
}
