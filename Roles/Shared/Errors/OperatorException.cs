using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Errors;

/// <summary>An error that the operator can correct: bad configuration, port in use, wrong disk. The text says what is
/// wrong, where, and what to do. Caught once, in <c>CommandRun</c>, which prints it without a stack trace and exits
/// with the code. Never thrown on a reactor's I/O path.</summary>
internal class OperatorException(ExitCode code, string text) : Exception(text)
{
    public ExitCode Code { get; } = code;

    /// <summary>The code for programs. Unless a finer one is set, it is the general one of the exit code.</summary>
    public ErrorCode Reason { get => ErrorCodes.Of(Code, field); init; }

    /// <summary>Returns the exception for a refusal. Its text begins with <paramref name="doing"/>.</summary>
    public static OperatorException FromReply(ControlReply reply, string doing) =>
        new(ErrorCodes.ExitOf(reply.Status),
            $"{doing}: {(reply.Text.Length > 0 ? reply.Text : reply.Status.ToString())}")
        { Reason = reply.Code };

    /// <summary>Returns the exception for an operation that a kernel, device or server
    /// refused with <paramref name="errno"/>.</summary>
    public static OperatorException FromErrno(Errno errno, string text) =>
        new(CodeOf(errno), $"{text}: {ErrnoText.Of(errno)}") { Reason = ReasonOf(errno) };

    public static ErrorCode ReasonOf(Errno errno) => errno is Errno.NoSpace ? ErrorCode.NoSpace : ErrorCode.None;

    /// <summary>Returns the exit code with the meaning of <paramref name="errno"/>.</summary>
    public static ExitCode CodeOf(Errno errno) => errno switch
    {
        Errno.None => ExitCode.Ok,
        Errno.NotFound or Errno.NoDevice => ExitCode.NotFound,
        Errno.Exists => ExitCode.Exists,
        Errno.Invalid => ExitCode.Usage,
        Errno.Busy or Errno.ReadOnly or Errno.Stale or Errno.NoSpace or Errno.AddressInUse => ExitCode.WrongState,
        Errno.TimedOut => ExitCode.Timeout,
        Errno.NotConnected or Errno.ConnectionRefused or Errno.ConnectionReset or Errno.HostUnreachable
            or Errno.BrokenPipe => ExitCode.NoConnection,
        Errno.NotPermitted or Errno.AccessDenied => ExitCode.Permission,
        _ => ExitCode.Failed,
    };
}
