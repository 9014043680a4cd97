using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Calls;

/// <summary>Makes the errors of calls, with the codes that the specification's tables demand.</summary>
internal static class Refusal
{
    /// <summary>Longest text. It travels in a header, and may quote the caller or a program.</summary>
    private const int MaxChars = 1000;

    public static RpcException Of(StatusCode code, string text) =>
        new(new Status(code, text.Length > MaxChars ? $"{text[..MaxChars]}..." : text));

    public static RpcException Invalid(string text) => Of(StatusCode.InvalidArgument, text);

    public static RpcException NotFound(string text) => Of(StatusCode.NotFound, text);

    public static RpcException Exists(string text) => Of(StatusCode.AlreadyExists, text);

    public static RpcException WrongState(string text) => Of(StatusCode.FailedPrecondition, text);

    public static RpcException OutOfRange(string text) => Of(StatusCode.OutOfRange, text);

    /// <summary>Returns a field that must not be empty.</summary>
    public static string Required(string value, string name) =>
        value.Length > 0 ? value : throw Invalid($"the {name} is missing");

    public static RpcException From(OperatorException error) => Of(error switch
    {
        { Reason: ErrorCode.QuotaExceeded or ErrorCode.NoSpace } => StatusCode.ResourceExhausted,
        { Code: ExitCode.Timeout or ExitCode.NoConnection } or { Reason: ErrorCode.NoService } =>
            StatusCode.Unavailable,
        { Code: ExitCode.Usage } => StatusCode.InvalidArgument,
        { Code: ExitCode.NotFound } => StatusCode.NotFound,
        { Code: ExitCode.Exists } => StatusCode.AlreadyExists,
        { Code: ExitCode.WrongState } => StatusCode.FailedPrecondition,
        { Code: ExitCode.Permission } => StatusCode.PermissionDenied,
        _ => StatusCode.Internal,
    }, error.Message);
}
