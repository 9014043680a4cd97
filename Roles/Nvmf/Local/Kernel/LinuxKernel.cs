using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.IO;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nvmf.Local.Kernel;

/// <summary>The NVMe/TCP host of this machine.</summary>
/// <param name="machine">Id of this machine: 16 hexadecimal digits.</param>
internal sealed class LinuxKernel(string machine) : IMapKernel
{
    /// <summary>Longer than the 60 s after which the kernel gives up an admin command.</summary>
    private static readonly TimeSpan CallLimit = TimeSpan.FromSeconds(70);

    private static readonly TimeSpan UseLimit = TimeSpan.FromSeconds(20);

    private readonly NvmeSysfs _sysfs = new();

    /// <summary>The last known controller of each subsystem. Checked at each use.</summary>
    private readonly ConcurrentDictionary<string, string> _controllers = new();

    public bool LacksMultipath() => _sysfs.LacksMultipath();

    public IReadOnlyCollection<string> Subsystems(ushort? port = null) => _sysfs.Controllers(port).Keys;

    public KernelDevice?[] Find(IReadOnlyList<DeviceEntry> entries)
    {
        Dictionary<string, string>? all = null;
        KernelDevice?[] found = new KernelDevice?[entries.Count];
        for (int i = 0; i < found.Length; i++)
        {
            if (ControllerOf(entries[i].Nqn, ref all) is not { } controller) { continue; }
            KernelDevice device = _sysfs.DeviceOf(controller, entries[i].Uuid);
            bool hasNode = DeviceUsers.NumberAt(device.Path) is { } number
                && number == _sysfs.NumberOf(Path.GetFileName(device.Path));
            found[i] = hasNode ? device : device with { Path = "" };
        }
        return found;
    }

    public void Connect(DeviceEntry entry, int queues)
    {
        if (!File.Exists(KernelCall.Fabrics)) { _ = KernelCall.RunProgram("/sbin/modprobe", ["nvme-tcp"], CallLimit); }
        if (!File.Exists(KernelCall.Fabrics))
        {
            throw new OperatorException(ExitCode.Failed,
                $"there is no {KernelCall.Fabrics}: run 'modprobe nvme-tcp' on this host");
        }
        Guid host = Guid.Parse(machine + machine);
        string options = $"transport=tcp,traddr=127.0.0.1,trsvcid={entry.Port},nqn={entry.Nqn},hostid={host},"
            + $"hostnqn=nqn.2014-08.org.nvmexpress:uuid:{host},nr_io_queues={queues},"
            + "ctrl_loss_tmo=-1,reconnect_delay=1,keep_alive_tmo=15";
        string answer = KernelCall.Run("the kernel does not connect (see 'dmesg' and the service's log)", CallLimit,
            KernelCall.Connect, options);
        if (answer.Split('=', ',') is ["instance", string number, ..]) { _controllers[entry.Nqn] = $"nvme{number}"; }
    }

    public string UseOf(string device) => KernelCall.Run($"{device} cannot be flushed (--force removes it as it is)",
        UseLimit, KernelCall.Use, Path.GetFileName(device));

    public void Disconnect(string nqn)
    {
        Dictionary<string, string>? all = null;
        if (ControllerOf(nqn, ref all) is { } controller)
        {
            _ = KernelCall.Run($"the kernel keeps {controller}", CallLimit, KernelCall.Delete, controller, nqn);
        }
        _ = _controllers.TryRemove(nqn, out _);
    }

    /// <param name="all">All controllers, once they had to be listed.</param>
    private string? ControllerOf(string nqn, ref Dictionary<string, string>? all)
    {
        if (_controllers.TryGetValue(nqn, out string? known) && _sysfs.SubsystemOf(known) == nqn) { return known; }
        all ??= _sysfs.Controllers();
        return all.TryGetValue(nqn, out known) ? _controllers[nqn] = known : null;
    }
}
