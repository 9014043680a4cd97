using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Runs one command line. Here, and only here, a failure becomes lines on stderr, an exit code, and with
/// --json an error on stdout.</summary>
internal sealed class CommandRun(string[] args)
{
    /// <summary>By default, the parser replaces an argument that begins with '@' by the words of that file.</summary>
    public static ParserConfiguration Parser => new() { ResponseFileTokenReplacer = null };

    /// <summary>A guess until the line is parsed, which may fail.</summary>
    private bool _wantsJson = args.Contains(CommonOptions.Json.Name);

    /// <summary>The arguments; after parsing also the values that were joined to their options.</summary>
    private string[] _words = [.. args];

    public ExitCode Run(RootCommand root)
    {
        // A defect still ends the process with its stack trace and a signal.
        AppDomain.CurrentDomain.UnhandledException += (_, crash) =>
            PrintJson(ErrorCode.Failed, $"internal error: {(crash.ExceptionObject as Exception)?.Message}");
        Invariant.Aborting += message => PrintJson(ErrorCode.Failed, $"internal error: {message}");
        try { return Invoke(root.Parse(args, Parser)); }
        catch (OperatorException mistake) { return Tell([mistake.Message], mistake.Code, mistake.Reason); }
        catch (UnauthorizedAccessException denied) { return Tell([denied.Message], ExitCode.Permission); }
        catch (Exception failure) when (failure is IOException or OutOfMemoryException) // a full disk, a closed pipe
        {
            return Tell([failure.Message], ExitCode.Failed);
        }
    }

    private ExitCode Invoke(ParseResult parsed)
    {
        _words = [.. args, .. parsed.Tokens.Select(token => token.Value)];
        IReadOnlyList<string> mistakes = parsed.Action is ManualHelp ? [] : UsageErrors.Describe(parsed);
        // An option that lacks its value takes --json for it.
        _wantsJson = parsed.GetResult(CommonOptions.Json) is { Implicit: false, Tokens: var values }
            ? !values.Any(token => bool.TryParse(token.Value, out bool isOn) && !isOn)
            : _words.Contains(CommonOptions.Json.Name);
        if (mistakes.Count > 0) { return Tell(mistakes, ExitCode.Usage); }
        ExitCode exit = (ExitCode)parsed.Invoke(new InvocationConfiguration
        {
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = null, // roles install their own signal handling
        });
        if (exit is not ExitCode.Ok)
        {
            PrintJson(ErrorCodes.Of(exit),
                $"'{CommandText.PathOf(parsed.CommandResult.Command)}' did not succeed: its result or stderr says why");
        }
        JsonResult.Print();
        return exit;
    }

    private ExitCode Tell(IReadOnlyList<string> errors, ExitCode exit, ErrorCode reason = ErrorCode.None)
    {
        PrintJson(ErrorCodes.Of(exit, reason), string.Join("; ", errors));
        foreach (string error in errors) { Console.Error.WriteLine($"fastblock: {SecretWords.Hide(error, _words)}"); }
        return exit;
    }

    private void PrintJson(ErrorCode code, string message)
    {
        if (_wantsJson) { JsonResult.PrintError(code, SecretWords.Hide(message, _words)); }
    }
}
