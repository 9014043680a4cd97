using System;
using System.Collections.Generic;
using System.CommandLine;
using System.CommandLine.Invocation;
using System.Globalization;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Remakes the OSDs of a host whose disks lack <see cref="Margins"/>, at the end of 'restart'.</summary>
internal static class OldDisks
{
    /// <summary>Returns the ids of the running OSDs on such disks.</summary>
    public static List<uint> Find(HostServers servers)
    {
        List<uint> ids = [];
        foreach (Server osd in servers.Running().FindAll(server => server.IsOsd))
        {
            string path = servers.DeviceOf(osd);
            if (Libc.stat(path, out FileStatus status) != 0 || !status.IsBlockDevice) { continue; }
            if (ThisHost.LabelOf(path) is { } label && Margins.AreLacking(label, LabelPeek.SizeOf(path)))
            {
                ids.Add(label.NodeId);
            }
        }
        return ids;
    }

    /// <summary>Runs 'osd remake', which takes the host's lock. A refusal is only shown.</summary>
    /// <param name="restart">The command whose options it gets.</param>
    public static void Remake(ParseResult restart, uint id)
    {
        ClusterCalls.Tell($"osd.{id} has an old format that lets guests forge signatures, and is remade. "
            + $"After an interruption, run 'fastblock osd remake {id}'");
        ParseResult remake = restart.RootCommandResult.Command.Parse(
            ["osd", "remake", id.ToString(CultureInfo.InvariantCulture), .. OptionsOf(restart)], CommandRun.Parser);
        TextWriter output = Console.Out;
        Console.SetOut(Console.Error); // stdout has the result of 'restart' alone
        try
        {
            _ = ((SynchronousCommandLineAction)remake.Action!).Invoke(remake);
        }
        catch (OperatorException refusal) when (refusal.Code is ExitCode.WrongState or ExitCode.Permission)
        {
            ClusterCalls.Tell($"{refusal.Message}\nosd.{id} is not remade, and health shows OSD_NO_MARGINS until an "
                + $"administrator has run 'fastblock osd remake {id}' here");
        }
        finally { Console.SetOut(output); }
    }

    private static List<string> OptionsOf(ParseResult restart)
    {
        List<string> words = [];
        foreach (Option option in (Option[])[ThisHost.RootOption, CommonOptions.Config, CommonOptions.Mon,
            CommonOptions.Key, CommonOptions.Timeout])
        {
            if (restart.GetResult(option) is not { Tokens: [{ } given] }) { continue; }
            words.AddRange([option.Name, given.Value]);
        }
        return words;
    }
}
