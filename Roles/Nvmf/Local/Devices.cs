using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Nvmf.Local.Kernel;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Nvmf.Local.Volumes;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary>Keeps the target, the saved list, the kernel's devices and their links in step. An entry is saved before
/// its controller is made, and removed after it. A caller that changes a volume has its turn.</summary>
internal sealed class Devices(FrontEndProcess process, MapServeOptions options, LocalTarget target, SlowWork work)
{
    private const long ReadyNanos = 25 * Units.NanosPerSecond;

    private readonly Reactor _reactor = process.Session.Reactor;
    private readonly EntryFolder _list = new(Path.Combine(options.RunFolder, "devices"));
    private readonly Dictionary<NamespaceInfo, DeviceEntry> _saved = [];
    private readonly Turns<bool> _linking = new(process.Session.Reactor);
    private Dictionary<string, string>? _links;
    private (string Text, long UntilNanos) _muted = ("", 0);

    public LocalTarget Target => target;
    public Turns<NamespaceInfo> Turns { get; } = new(process.Session.Reactor);

    /// <summary>Known from the start, or else from the first device, which loads the kernel's driver.</summary>
    public bool LacksMultipath { get; private set; }

    /// <summary>Takes over the devices of an earlier run. Blocks.</summary>
    public void Start()
    {
        List<DeviceEntry> entries = _list.Load(process.Log);
        entries.FindAll(entry => entry.Boot != Machine.BootId).ForEach(entry => _list.Remove(entry.Volume));
        _ = entries.RemoveAll(entry => entry.Boot != Machine.BootId);
        if (!_list.Exists && options.Kernel.Subsystems().Count > 0)
        {
            throw new OperatorException(ExitCode.WrongState, $"there are mapped devices, but {options.RunFolder} "
                + "has no list of them: give the --socket of their service, or end them with 'fastblock map shutdown'");
        }
        KernelDevice?[] found = options.Kernel.Find(entries);
        for (int i = 0; i < found.Length; i++)
        {
            _saved[entries[i].Volume] = entries[i];
            // The last run may have ended before it saved a new size.
            entries[i] = entries[i] with { SizeBytes = Math.Max(entries[i].SizeBytes, found[i]?.SizeBytes ?? 0) };
        }
        target.Start(entries, options.Settings.Port);
        for (int i = 0; i < found.Length; i++) { target.Find(entries[i].Volume)!.Device = found[i]?.Path ?? ""; }
        NoteMultipath(options.Kernel.LacksMultipath());
        // This process has these ports now, so no other service can serve their controllers.
        foreach (string nqn in entries.Select(entry => entry.Port).Append(target.Port).Distinct()
            .SelectMany(port => options.Kernel.Subsystems(port)).Except(entries.Select(entry => entry.Nqn)))
        {
            DropUnlistedAsync(nqn).Start();
        }
    }

    /// <summary>Makes a device. A failure removes what was made.</summary>
    public async ReactorTask<MappedVolume> CreateAsync(DeviceEntry entry)
    {
        entry = entry with { Nqn = DeviceEntry.NewNqn(entry.Name), Port = target.Port, Boot = Machine.BootId };
        MappedVolume volume = target.Add(entry);
        try
        {
            // The kernel reads a new device at once, and cannot be interrupted in that.
            while (volume is { IsOpen: false, HasEnded: false, Failure: null })
            {
                await _reactor.Delay(2 * Units.NanosPerMilli);
            }
            if (volume.HasEnded) { throw new OperatorException(ExitCode.WrongState, volume.Entry.Ended); }
            if (volume.Failure is { } why)
            {
                throw new OperatorException(OperatorException.CodeOf(why.Status), why.Text) { Reason = why.Code };
            }
            await SaveAsync(volume);
            await work.DoAsync(SlowWork.Kind.Connect, () => options.Kernel.Connect(entry, target.Queues));
            NoteMultipath(await work.GetAsync(SlowWork.Kind.RunFiles, options.Kernel.LacksMultipath));
            return volume;
        }
        catch (OperatorException)
        {
            await RemoveAsync(volume, force: true);
            throw;
        }
    }

    /// <summary>Waits until a device serves, with its link and the image's size.</summary>
    /// <param name="mayWait">Tells whether the caller still waits at a time beyond the usual limit.</param>
    public async ReactorTask<DeviceMapRow> AwaitReadyAsync(MappedVolume volume, Func<long, bool> mayWait)
    {
        long deadline = _reactor.NowNanos + ReadyNanos;
        for (int looks = 0; ; looks++)
        {
            DeviceMapRow row = RowOf(volume, (await LookAsync([volume]))[0]);
            if (row.State == DeviceMapRow.Ended) { throw new OperatorException(ExitCode.WrongState, row.Reason); }
            if (row.State == DeviceMapRow.Live && row.SizeBytes >= volume.Entry.SizeBytes)
            {
                await LinkAsync(checksAll: true);
                return row;
            }
            if (_reactor.NowNanos >= deadline && !mayWait(_reactor.NowNanos))
            {
                throw new OperatorException(ExitCode.Timeout, $"its device stays, but is not ready: {row.Reason}");
            }
            await _reactor.Delay(BackOff.After(looks, 5 * Units.NanosPerMilli, 250 * Units.NanosPerMilli));
        }
    }

    public async ReactorTask RequireUnusedAsync(MappedVolume volume)
    {
        if ((await LookAsync([volume]))[0] is not { Path: { Length: > 0 } device }) { return; }
        // The programs that udev starts have a device open for a moment.
        for (int looks = 1; ; looks++)
        {
            string use = await work.GetAsync(SlowWork.Kind.Flush, () => options.Kernel.UseOf(device));
            if (use.Length == 0) { return; }
            if (looks == 3)
            {
                throw new OperatorException(ExitCode.WrongState, $"{device} is in use: {use}")
                { Reason = ErrorCode.InUse };
            }
            await _reactor.Delay(looks * 200 * Units.NanosPerMilli);
        }
    }

    /// <param name="force">True to go on if files cannot be changed.</param>
    public async ReactorTask RemoveAsync(MappedVolume volume, bool force)
    {
        volume.End("it is being unmapped"); // the kernel deletes a controller only after its I/O has ended
        DeviceEntry entry = volume.Entry;
        if (_saved.ContainsKey(entry.Volume)) { await TolerateAsync(SaveAsync(volume), mayFail: true); }
        (volume.Device, volume.IsLeaving) = ("", true);
        await TolerateAsync(LinkAsync(), force);
        await work.DoAsync(SlowWork.Kind.Disconnect, () => options.Kernel.Disconnect(entry.Nqn));
        await TolerateAsync(work.DoAsync(SlowWork.Kind.RunFiles, () => _list.Remove(entry.Volume)), force);
        _ = _saved.Remove(entry.Volume);
        target.Remove(volume);
        await volume.CloseAsync();
    }

    /// <summary>Awaits a change of files, and only logs its failure if <paramref name="mayFail"/> is set.</summary>
    public async ReactorTask TolerateAsync(ReactorTask change, bool mayFail)
    {
        try { await change; }
        catch (OperatorException failure) when (mayFail)
        {
            if (failure.Message == _muted.Text && _reactor.NowNanos < _muted.UntilNanos) { return; }
            _muted = (failure.Message, _reactor.NowNanos + (60 * Units.NanosPerSecond));
            process.Log.Warn($"the files of mapped images are not up to date: {failure.Message}");
        }
    }

    public async ReactorTask<List<(NamespaceInfo Volume, DeviceMapRow Row)>> ListAsync()
    {
        List<MappedVolume> volumes = [.. target.Volumes];
        KernelDevice?[] found = await LookAsync(volumes);
        await TolerateAsync(LinkAsync(), mayFail: true);
        return [.. volumes.Select((one, i) => (one.Entry.Volume, RowOf(one, found[i])))];
    }

    /// <summary>Saves changed entries, and follows devices that have come or gone without a call.</summary>
    public async ReactorTask TidyAsync()
    {
        HashSet<string> connected = target.Connected();
        _ = await LookAsync([.. target.Volumes.Where(one => connected.Contains(one.Entry.Nqn) == (one.Device == ""))]);
        await LinkAsync();
        foreach (MappedVolume volume in target.Volumes.Where(IsUnsaved).ToList())
        {
            if (Turns.IsTaken(volume.Entry.Volume) || target.Find(volume.Entry.Volume) != volume) { continue; }
            using IDisposable turn = await Turns.TakeAsync(volume.Entry.Volume);
            await SaveAsync(volume);
        }
    }

    public async ReactorTask SaveAsync(MappedVolume volume)
    {
        DeviceEntry entry = volume.Entry;
        if (IsUnsaved(volume)) { await work.DoAsync(SlowWork.Kind.RunFiles, () => _list.Put(entry)); }
        _saved[entry.Volume] = entry;
    }

    /// <inheritdoc cref="IMapKernel.Find"/>
    public async ReactorTask<KernelDevice?[]> LookAsync(List<MappedVolume> volumes)
    {
        if (volumes.Count == 0) { return []; }
        using IDisposable turn = await _linking.TakeAsync(true); // an older look must not overtake a newer one
        List<DeviceEntry> entries = volumes.ConvertAll(one => one.Entry);
        KernelDevice?[] found = await work.GetAsync(SlowWork.Kind.RunFiles, () => options.Kernel.Find(entries));
        for (int i = 0; i < found.Length; i++)
        {
            string device = found[i]?.Path ?? "";
            if (volumes[i].Device == device || volumes[i].IsLeaving) { continue; }
            foreach (MappedVolume earlier in target.Volumes.Where(one => one.Device == device)) { earlier.Device = ""; }
            volumes[i].Device = device;
        }
        return found;
    }

    public DeviceMapRow RowOf(DeviceEntry entry) => new(entry.Name, entry.Volume.Image.Value)
    {
        Link = options.Links.PathOf(entry.Name),
        ReadOnly = entry.ReadOnly,
        Mode = ImageAttachments.NameOf(ModeOf(entry)),
        Guest = entry.Guest,
        Attachment = entry.Attachment,
    };

    /// <summary>The attachment decides: 'image attach' may have made it, and a first write changes it.</summary>
    private AttachMode ModeOf(DeviceEntry entry) => entry.ReadOnly ? AttachMode.ReadOnly
        : process.Session.Mon.Map.TryGetImage(entry.Volume.Image, out ImageInfo? image)
            && image.Attachments.Find(entry.Attachment) is { } attachment ? attachment.Mode
        : entry.Shared ? AttachMode.Shared : AttachMode.Write;

    private void NoteMultipath(bool lacks)
    {
        if (lacks && !LacksMultipath)
        {
            process.Log.Warn("the kernel has no NVMe multipath, so mapped images get I/O errors in a long pause: "
                + "boot with nvme_core.multipath=Y");
        }
        LacksMultipath = lacks;
    }

    /// <summary>Deletes a controller whose entry is lost. Its I/O would wait for ever, and the kernel would refuse the
    /// next device of its image.</summary>
    private async ReactorTask DropUnlistedAsync(string nqn)
    {
        string outcome = "it is removed";
        try { await work.DoAsync(SlowWork.Kind.Disconnect, () => options.Kernel.Disconnect(nqn)); }
        catch (OperatorException failure) { outcome = failure.Message; }
        process.Log.Warn($"the device of {nqn} has lost its file, and cannot be served: {outcome}");
    }

    private bool IsUnsaved(MappedVolume volume) => _saved.GetValueOrDefault(volume.Entry.Volume) != volume.Entry;

    private DeviceMapRow RowOf(MappedVolume volume, KernelDevice? device)
    {
        MonClient mon = process.Session.Mon;
        (string state, string reason) = volume.HasEnded ? (DeviceMapRow.Ended, volume.Entry.Ended)
            : device is null && !Turns.IsTaken(volume.Entry.Volume)
                ? (DeviceMapRow.Ended, "the kernel has no device for it")
            : mon.IsRefused || (!volume.IsOpen && !mon.IsConnected)
                ? (DeviceMapRow.Connecting, mon.NoConnectionText())
            : !volume.IsOpen ? (DeviceMapRow.Connecting, volume.Failure?.Text ?? "the image is being opened")
            : device is not { IsLive: true } ? (DeviceMapRow.Connecting, "the kernel is connecting")
            : device.Path.Length == 0 ? (DeviceMapRow.Connecting, "/dev has no node for it") : (DeviceMapRow.Live, "");
        return RowOf(volume.Entry) with
        {
            Device = device?.Path ?? "",
            SizeBytes = device?.SizeBytes ?? 0,
            State = state,
            Reason = reason,
        };
    }

    /// <param name="checksAll">True to look at the folder even if no link has changed.</param>
    private async ReactorTask LinkAsync(bool checksAll = false)
    {
        using IDisposable turn = await _linking.TakeAsync(true);
        Dictionary<string, string> wanted = [];
        foreach (MappedVolume one in target.Volumes.Where(one => one.Device.Length > 0).OrderBy(one => one.HasEnded))
        {
            _ = wanted.TryAdd(one.Entry.Name, one.Device);
        }
        if (!checksAll && _links?.Count == wanted.Count && wanted.All(_links.Contains)) { return; }
        _links = null;
        await work.DoAsync(SlowWork.Kind.RunFiles, () => options.Links.Set(wanted));
        _links = wanted;
    }
}
