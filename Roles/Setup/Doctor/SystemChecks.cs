using System;
using System.Collections.Generic;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.CommandLine;
using static Fastblock.Roles.Setup.Doctor.DoctorReport;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary>Checks of the kernel and its settings: KERNEL, LIMITS, GUEST_PAGES and CLOCK.</summary>
internal sealed class SystemChecks(HostSurvey host, DoctorReport report)
{
    private const long OpenFiles = 65_536;

    /// <summary>Locked memory that holds the buffers of several reactors.</summary>
    private const long LockedBytes = Units.GiB;

    private readonly HostFiles _files = host.Files;

    public void Run()
    {
        CheckVersion();
        CheckProcessor();
        CheckUring();
        if (host.Servers.Count == 0) { report.Skip(Limits, "no server runs on this host"); }
        CheckLimits();
        CheckGuestPages();
        CheckClock();
    }

    private void CheckVersion()
    {
        string? release = _files.Line("/proc/sys/kernel/osrelease");
        string[] parts = release?.Split(['.', '-', '+']) ?? [];
        if (parts.Length < 2 || HostFiles.NumberOf(parts[0]) is not { } major
            || HostFiles.NumberOf(parts[1]) is not { } minor)
        {
            report.Skip(Kernel, "/proc/sys/kernel/osrelease does not give the version of the kernel");
        }
        else if (major < 6 || (major == 6 && minor < 1))
        {
            report.Add(Kernel, $"Linux {release} is too old", "upgrade to 6.1 or later");
        }
    }

    private void CheckProcessor()
    {
        // The first processor stands for all. Only x86 calls its abilities "flags".
        string? first = _files.Text("/proc/cpuinfo", text => text.Split("\n\n", 2)[0] + "\n");
        if (first is null) { report.Skip(Kernel, "/proc/cpuinfo cannot be read"); }
        if (HostFiles.Field(first, "flags") is { } flags && Array.IndexOf(flags.Split(' '), "avx2") < 0)
        {
            report.Add(Kernel, "the processor has no AVX2",
                "use a newer one; give a virtual machine the processor type of its host");
        }
    }

    private void CheckUring()
    {
        // Before Linux 6.6 these files do not exist.
        long disabled = _files.Number("/proc/sys/kernel/io_uring_disabled") ?? 0;
        bool hasGroup = disabled == 1 && _files.Number("/proc/sys/kernel/io_uring_group") >= 0;
        string works = _files.Measure("io_uring", KernelProbes.Uring);
        if (disabled > 0 && !hasGroup)
        {
            report.Add(Kernel, $"io_uring is switched off for {(disabled == 1 ? "all but root" : "everybody")}",
                "run 'sysctl kernel.io_uring_disabled=0', and put that into /etc/sysctl.d");
        }
        else if (HostFiles.WhyFailed(works) is { } why) { report.Skip(Kernel, why); }
        else if (works != "yes")
        {
            report.Add(Kernel, "io_uring does not work for this process",
                HostFiles.Printable(works.Split(": ", 2)[^1]));
        }
    }

    private void CheckLimits()
    {
        List<LocalServer> unread = [];
        List<(LocalServer Server, string Lack)> few = [], small = [];
        foreach (LocalServer server in host.Servers)
        {
            string? limits = _files.Text($"/proc/{server.Pid}/limits");
            if (HardLimit(limits, "Max open files") is not { } files
                || HardLimit(limits, "Max locked memory") is not { } locked)
            {
                unread.Add(server);
                continue;
            }
            if (files < OpenFiles) { few.Add((server, $"may open only {files} files, and each connection takes one")); }
            if (locked < LockedBytes && server.Role is "osd" or "vhost" or "nvmf" or "map" && !MayLockAll(server))
            {
                small.Add((server, $"may lock only {SizeText.Format(locked)}, too little for the buffers"));
            }
        }
        if (unread.Count > 0) { report.Skip(Limits, $"the limits of {Wording.NamesOf(unread)} cannot be read"); }
        AddLimits(few, $"set LimitNOFILE={OpenFiles} in the unit, or 'ulimit -n {OpenFiles}'");
        AddLimits(small, "set LimitMEMLOCK=infinity in the unit, or 'ulimit -l unlimited'");
    }

    private void AddLimits(List<(LocalServer Server, string Lack)> found, string advice)
    {
        foreach (List<(LocalServer Server, string Lack)> same in Wording.Groups(found, one => one.Lack))
        {
            report.Add(Limits, $"{Wording.NamesOf(same.ConvertAll(one => one.Server))} {same[0].Lack}", advice);
        }
    }

    /// <summary>Returns the hard limit, to which servers raise the soft one.</summary>
    private static long? HardLimit(string? limits, string name) =>
        HostFiles.Field(limits, name)?.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, string hard, ..]
            ? hard == "unlimited" ? long.MaxValue : HostFiles.NumberOf(hard) : null;

    /// <summary>True if a process has CAP_IPC_LOCK, which lifts the limit.</summary>
    private bool MayLockAll(LocalServer server)
    {
        const string Effective = "CapEff:";
        string? status = _files.Text($"/proc/{server.Pid}/status",
            text => $"{Effective}\t{HostFiles.Field(text, Effective)}\n");
        return ulong.TryParse(HostFiles.Field(status, Effective), NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture, out ulong bits) && ((bits >> 14) & 1) != 0;
    }

    private void CheckGuestPages()
    {
        const string Setting = "/sys/kernel/mm/transparent_hugepage/shmem_enabled";
        if (!host.Servers.Exists(server => server.Role == "vhost"))
        {
            report.Skip(GuestPages,
                host.Servers.Count == 0 ? "no server runs on this host" : "vhost does not run here");
        }
        else if (_files.Line(Setting)?.Split(['[', ']']) is not [_, string chosen, _])
        {
            report.Skip(GuestPages, $"{Setting} cannot be read");
        }
        else if (chosen is "never" or "deny")
        {
            report.Add(GuestPages, $"the memory of guests gets no huge pages (shmem_enabled is {chosen})",
                $"run 'echo advise > {Setting}', also at each boot");
        }
    }

    private void CheckClock()
    {
        string synchronised = _files.Measure("clock_synchronised", KernelProbes.IsClockSynchronised);
        if (synchronised == "0")
        {
            report.Add(Clock, "the clock is not synchronised, so keys, fences and events go by a wrong time",
                "run a time service such as chrony");
        }
        else if (synchronised != "1")
        {
            report.Skip(Clock, HostFiles.WhyFailed(synchronised) ?? "the record of the clock is damaged");
        }
        if (_files.Measure("virtual", () => Machine.IsVirtual ? "1" : "0") == "1" && host.OsdsTrustClock)
        {
            report.Add(Clock, "this is a virtual machine, and with osd.lease = \"on\" a pause lets OSDs serve old data",
                "set osd.lease = \"auto\" or \"off\", unless the machine is never paused or moved");
        }
    }
}
