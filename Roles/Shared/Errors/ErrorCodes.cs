using System;
using System.Text.Json;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Errors;

/// <summary>The codes by which programs tell failures apart, as docs/operate/programs.md lists them.</summary>
internal static class ErrorCodes
{
    /// <summary>Returns <paramref name="fine"/> if this version knows it, else the general code of the exit
    /// code.</summary>
    public static ErrorCode Of(ExitCode exit, ErrorCode fine = ErrorCode.None) =>
        fine is not ErrorCode.None && Enum.IsDefined(fine) ? fine
        : Enum.IsDefined(exit) ? (ErrorCode)exit : ErrorCode.Failed;

    /// <summary>Converts a status to the exit code, which has the same number.</summary>
    public static ExitCode ExitOf(ControlStatus status) =>
        Enum.IsDefined((ExitCode)status) ? (ExitCode)status : ExitCode.Failed;

    /// <summary>Returns the code as programs see it, such as "no_pool".</summary>
    public static string TextOf(ErrorCode code) => JsonNamingPolicy.SnakeCaseLower.ConvertName(code.ToString());

    /// <summary>Reverses <see cref="TextOf"/>. An unknown text gives <see cref="ErrorCode.None"/>.</summary>
    public static ErrorCode Parse(string? text) =>
        Array.Find(Enum.GetValues<ErrorCode>(), code => TextOf(code) == text);
}
