using System;
using System.Collections.Generic;
using System.ComponentModel;
using System.Diagnostics;
using System.IO;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Local;

/// <summary>The servers of a host as the units of the package. A start returns when the server is ready.</summary>
internal sealed class SystemdServers(HostLayout files) : HostServers(files)
{
    private const string User = "fastblock";

    /// <summary>True if systemd runs this machine.</summary>
    public static bool IsPresent => Directory.Exists("/run/systemd/system");

    /// <summary>True if the units of the package are installed.</summary>
    public static bool HasUnits => Run("systemctl", "cat", Server.Mon.Unit).Code == 0;

    /// <summary>Returns a property of a server's unit, as 'systemctl show' prints it.</summary>
    public static string PropertyOf(Server server, string name) =>
        Require("systemctl", "show", "--value", $"--property={name}", server.Unit).Trim();

    public override List<Server> Running()
    {
        List<Server> running = [];
        string units = Require("systemctl", "list-units", "--plain", "--no-legend", "--full", "--type=service",
            "--state=active,activating,reloading,deactivating", "fastblock-*");
        foreach (string line in units.Split('\n', StringSplitOptions.TrimEntries))
        {
            string unit = line.Split(' ')[0];
            Server osd = new("osd", Path.GetFileNameWithoutExtension(unit.Split('@')[^1]));
            foreach (Server server in (Server[])[Server.Mon, osd, Server.Vhost, Server.Nvmf, Server.Map, Server.Worker])
            {
                if (server.Unit == unit) { running.Add(server); }
            }
        }
        return running;
    }

    public override void Start(Server server)
    {
        if (!IsEnabled(server)) { _ = Require("systemctl", "enable", server.Unit); }
        Control("start", server);
    }

    /// <summary>A disk that udev knows is started wherever it is plugged in. A file gets an enabled unit.
    /// </summary>
    public override void StartOsd(Server osd, string device)
    {
        if (!Holds(DeviceOf(osd), device))
        {
            if (IsDisk(device)) { Link(osd, device); }
            else { NoteDevice(osd, device); }
        }
        if (new NoteFile(Files.EnvironmentOf(osd))[DeviceVariable].Length > 0) { Start(osd); }
        else { Control("start", osd); }
    }

    private static bool IsDisk(string device)
    {
        string node = new FileInfo(device).ResolveLinkTarget(returnFinalTarget: true)?.FullName ?? device;
        return node.StartsWith("/dev/", StringComparison.Ordinal)
            && Path.Exists($"/sys/class/block/{node["/dev/".Length..].Replace('/', '!')}");
    }

    /// <summary>Has udev make the link of a disk. The kernel's name is never noted: after a reboot it may be that of
    /// another disk.</summary>
    private void Link(Server osd, string device)
    {
        bool Trigger()
        {
            _ = Run("udevadm", "trigger", "--action=change", "--settle", device);
            return Holds(DeviceOf(osd), device);
        }
        if (Trigger()) { return; }
        string environment = Files.EnvironmentOf(osd);
        if (!File.Exists(environment))
        {
            // The rule takes a disk that other hosts may see only if this file exists.
            new NoteFile(environment).Save();
            if (Trigger()) { return; }
            HostLayout.Delete(environment);
        }
        throw new OperatorException(ExitCode.Failed, $"{DeviceOf(osd)} does not lead to {device}, the disk of "
            + $"{osd.Name}. udev skips a disk for which 'fastblock inspect --udev {ShellText.Quote(device)}' shows "
            + "another use, and "
            + $"FASTBLOCK_DEVICE in {environment} wins over its link. Remove the cause, and repeat the command");
    }

    /// <summary>Gives a gateway that is about to start the name of its host: the host may forget no other.</summary>
    public void NameGateway(string host)
    {
        NoteFile environment = new(Files.EnvironmentOf(Server.Nvmf));
        string options = environment[OptionsVariable];
        if (options.Contains("--name", StringComparison.Ordinal) || !NoteFile.CanHold(options)
            || Running().Contains(Server.Nvmf))
        {
            return;
        }
        environment[OptionsVariable] = $"{options} --name {host}".Trim();
        environment.Save();
    }

    /// <summary>Takes <see cref="NameGateway"/> back.</summary>
    public void UnnameGateway(string host)
    {
        NoteFile environment = new(Files.EnvironmentOf(Server.Nvmf));
        string options = environment[OptionsVariable], name = $"--name {host}";
        if (!options.EndsWith(name, StringComparison.Ordinal)) { return; }
        environment[OptionsVariable] = options[..^name.Length].Trim();
        if (environment.IsEmpty) { environment.Delete(); }
        else { environment.Save(); }
    }

    public override void Stop(Server server)
    {
        if (IsEnabled(server)) { _ = Require("systemctl", "disable", server.Unit); }
        _ = Require("systemctl", "stop", server.Unit);
        _ = Run("systemctl", "reset-failed", server.Unit); // a removed server ends with an error
    }

    public override void HandOver(Server osd, Server successor)
    {
        base.HandOver(osd, successor);
        if (MoveDropIns(osd, successor)) { _ = Require("systemctl", "daemon-reload"); }
    }

    /// <summary>Renames the folders of 'systemctl edit' and 'systemctl set-property'.</summary>
    /// <returns>True if the successor has one.</returns>
    internal bool MoveDropIns(Server osd, Server successor)
    {
        bool hasAny = false;
        foreach (string units in (string[])["etc/systemd/system", "etc/systemd/system.control"])
        {
            string from = Path.Combine(Files.Root, units, $"{osd.Unit}.d");
            string to = Path.Combine(Files.Root, units, $"{successor.Unit}.d");
            if (Directory.Exists(from) && !Directory.Exists(to))
            {
                Directory.Move(from, to);
                DurableFile.SyncFolderOf(to);
            }
            hasAny |= Directory.Exists(to);
        }
        return hasAny;
    }

    public static void Restart(Server server) => Control("restart", server);

    /// <summary>Starts a unit unless it runs, and does not enable it.</summary>
    public static void StartOnce(Server server) => Control("start", server);

    public override void RequireAlive(Server server)
    {
        if (Run("systemctl", "is-failed", server.Unit).Code == 0) { throw Failed(server); }
    }

    public override void SetFileOwner(string path, bool mayWrite) =>
        _ = Require("chown", "--no-dereference", mayWrite ? $"{User}:root" : $":{User}", path);

    /// <summary>Asked first, because enabling and disabling make systemd read all units again.</summary>
    private static bool IsEnabled(Server server) => Run("systemctl", "is-enabled", server.Unit).Code == 0;

    /// <summary>True if both paths lead to the same label.</summary>
    private static bool Holds(string link, string device) =>
        DiskPatience.Peek(link)?.Label is { } one && one.Device == DiskPatience.Peek(device)?.Label?.Device;

    private static void Control(string verb, Server server)
    {
        if (Run("systemctl", verb, server.Unit).Code != 0) { throw Failed(server); }
    }

    private static OperatorException Failed(Server server) => new(ExitCode.Failed,
        $"{server.Unit} does not run. Remove the cause, and repeat the command. The journal says:\n"
            + Run("journalctl", "--unit", server.Unit, "--lines=10", "--output=cat", "--no-pager").Output.TrimEnd());

    private static string Require(string program, params string[] arguments)
    {
        (int code, string output, string error) = Run(program, arguments);
        return code == 0 ? output
            : throw new OperatorException(ExitCode.Failed, $"{program} {string.Join(' ', arguments)}: {error.Trim()}");
    }

    private static (int Code, string Output, string Error) Run(string program, params string[] arguments)
    {
        try
        {
            ProcessTextOutput said = Process.RunAndCaptureText(program, arguments);
            return (said.ExitStatus.ExitCode, said.StandardOutput, said.StandardError);
        }
        catch (Win32Exception missing)
        {
            return (-1, "", missing.Message);
        }
    }
}
