using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Service;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Nvmf.Local.Volumes;

/// <summary>Keeps the image of one device open for as long as its attachment lasts. After any fault, and for the first
/// write of an incoming host, it opens the image anew. A writer's open shuts all older writes out. Lives on the first
/// core.</summary>
internal sealed class MappedVolume : IVolume, IImageFaultListener
{
    private const long OpenNanos = 10 * Units.NanosPerSecond, CloseNanos = 4 * Units.NanosPerSecond;
    private const long FirstPauseNanos = 50 * Units.NanosPerMilli;

    private readonly MonClient _mon;
    private readonly IReadOnlyList<ImageCore> _cores;
    private readonly Log _log;
    private readonly SteadyImage[] _steady;
    private readonly ReactorSignal<bool> _changed = new();
    private MultiCoreImage? _image;
    private bool _wantsToWrite;
    private bool _isClosing;

    public MappedVolume(DeviceEntry entry, MonClient mon, IReadOnlyList<ImageCore> cores, Log log)
    {
        (Entry, _mon, _cores, _log) = (entry, mon, cores, log);
        Posted wish = new(() =>
        {
            if (_wantsToWrite) { return; }
            _wantsToWrite = true;
            Wake();
        });
        _steady = [.. cores.Select(core => new SteadyImage(core.Reactor, entry.Name, () => Home.Post(wish)))];
        if (HasEnded) { FailIo(); } else { KeepOpenAsync().Start(); }
    }

    public DeviceEntry Entry { get; set; }

    /// <summary>Path of the kernel's device; empty = none is known.</summary>
    public string Device { get; set; } = "";

    /// <summary>True once the device is being removed: it gets no link any more.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>True once the target denies the subsystem, which ends the kernel's connections.</summary>
    public bool IsDenied { get; set; }

    public bool IsOpen { get; private set; }
    public bool HasEnded => Entry.Ended.Length > 0;

    /// <summary>The last failure to open the image; null = none since it was open.</summary>
    public ImageOpenResult? Failure { get; private set; }

    /// <summary>Never called: the gateway notices no change of the client.</summary>
    public IImageFaultListener? FaultListener { get; set; }

    private Reactor Home => _cores[0].Reactor;
    private bool IsWanted => !_isClosing && !HasEnded;

    public IImage ImageOn(int core) => _steady[core];

    /// <summary>Succeeds at once: each write waits for a client that owns the image.</summary>
    public async ReactorTask<ImageOpenResult> OwnAsync(Guid from, long timeoutNanos)
    {
        await ReactorTask.Completed;
        return new ImageOpenResult(Errno.None, "");
    }

    public ReactorTask StepDownAsync() => ReactorTask.Completed;

    /// <summary>Fails all I/O for good.</summary>
    public void End(string reason)
    {
        if (HasEnded) { return; }
        Entry = Entry with { Ended = reason };
        FailIo();
        Wake();
    }

    /// <summary>Closes the image, and waits a limited time for that. Fails no I/O. May be repeated.</summary>
    public async ReactorTask CloseAsync()
    {
        _isClosing = true;
        if (!IsOpen) { _image?.First.CancelOpen(); }
        Wake();
        long deadline = Home.NowNanos + CloseNanos;
        while (_image is not null && Home.NowNanos < deadline) { await Home.Delay(5 * Units.NanosPerMilli); }
    }

    /// <summary>Takes the name, the size and the end of the attachment from the map.</summary>
    public void Follow()
    {
        if (_mon.Map.Cluster?.Uuid != Entry.Cluster || !_mon.Map.TryGetImage(Entry.Volume.Image, out ImageInfo? image))
        {
            return;
        }
        if (image.Attachments.HasEnded(Entry.Attachment)) { Lose(ImageAttachments.EndedText); }
        if (!image.IsNamed || !ImageSpec.TryParse(_mon.Map.FullName(image.Id), out ImageSpec? spec)) { return; }
        spec = spec with { Snapshot = ImageSpec.ParseImageOrSnapshot(Entry.Name).Snapshot };
        long size = HasEnded || spec.Snapshot is not null ? 0 : image.SizeBytes;
        Entry = Entry with { Name = spec.ToString(), SizeBytes = Math.Max(size, Entry.SizeBytes) };
    }

    /// <summary>Asks for the present name of a snapshot. The map has only its id.</summary>
    public async ReactorTask FollowSnapshotAsync()
    {
        if (Entry.Volume.Snapshot != 0 && await new SnapshotVolumes(Home, _mon).AskAsync(Entry.Volume) is { } found
            && Names.IsValidSnapshot(found.Name))
        {
            Entry = Entry with { Name = $"{ImageSpec.ParseImageOrSnapshot(Entry.Name).Live}@{found.Name}" };
        }
    }

    void IImageFaultListener.OnImageFault(Errno status, string text) => Wake(isFault: true);

    private void Wake(bool isFault = false)
    {
        if (!_changed.IsSet) { _changed.Set(isFault); }
    }

    private void FailIo()
    {
        for (int i = 0; i < _cores.Count; i++) { _cores[i].Reactor.Post(new Posted(_steady[i].End)); }
    }

    private void Lose(string reason)
    {
        if (IsWanted) { _log.Warn($"{Entry.Name}: all I/O fails until it is unmapped: {reason}"); }
        End(reason);
    }

    private async ReactorTask KeepOpenAsync()
    {
        for (int failures = 0; IsWanted;)
        {
            _changed.Reset();
            ImageOpenResult result = await OpenAsync();
            if (result.IsOk && IsWanted) { await ServeAsync(_image!); }
            else if (IsWanted)
            {
                if (Failure?.Status != result.Status)
                {
                    _log.Warn($"volume {Entry.Name} cannot be opened, and is tried again: {result.Text}");
                }
                Failure = result;
            }
            if (_image is not null) { await _image.CloseAsync(); }
            _image = null;
            failures = result.IsOk ? 0 : Math.Min(failures + 1, 8);
            if (failures > 0) { await Home.Delay(BackOff.After(failures, FirstPauseNanos, 2 * Units.NanosPerSecond)); }
        }
    }

    private async ReactorTask ServeAsync(MultiCoreImage image)
    {
        if (Failure is not null) { _log.Info($"volume {Entry.Name} is open"); }
        (IsOpen, Failure) = (true, null);
        await UseAsync(image);
        bool isFault = await _changed;
        IsOpen = false;
        await Home.Delay(isFault ? FirstPauseNanos : 1); // never from within a call of the client
        await UseAsync(null);
    }

    private async ReactorTask UseAsync(MultiCoreImage? image)
    {
        for (int i = 0; i < _cores.Count; i++)
        {
            (SteadyImage steady, ImageClient? client) = (_steady[i], image?.Clients[i]);
            _ = await ReactorCall.RunAsync(Home, _cores[i].Reactor, () =>
            {
                steady.Use(client);
                return null;
            });
        }
    }

    private async ReactorTask<ImageOpenResult> OpenAsync()
    {
        if (await _mon.CatchUpAsync(OpenNanos) != ControlStatus.StatusOk)
        {
            return new(Errno.NotConnected, _mon.IsConnected ? "the monitors send no map" : _mon.NoConnectionText());
        }
        if (_mon.Map.Cluster?.Uuid != Entry.Cluster)
        {
            return new(Errno.Stale, $"the image belongs to cluster {Entry.Cluster}, and the monitors do not");
        }
        await FollowSnapshotAsync();
        if (!await _mon.WatchImageAsync(Entry.Volume.Image, Home.NowNanos + OpenNanos))
        {
            return new(Errno.NotConnected, "the monitors send no map");
        }
        Follow();
        ImageSpec spec = ImageSpec.ParseImageOrSnapshot(Entry.Name);
        if (!_mon.Map.TryGetImage(Entry.Volume.Image, out ImageInfo? info) || !info.IsNamed
            || (spec.Snapshot is not null && !info.Snapshots.IsReadable(Entry.Volume.Snapshot)))
        {
            // A key that has lost its rights may get them back.
            if (info is not null || _mon.CodeOfMissing(spec.Pool) != ErrorCode.Permission) { Lose("it was removed"); }
            return new(Errno.NotFound, $"it was removed{_mon.Unseen($"--write {spec.Pool}")}");
        }
        AttachmentRecord? attachment = info.Attachments.Find(Entry.Attachment);
        if (attachment is null && spec.Snapshot is null) { Lose(ImageAttachments.EndedText); } // a recovered store
        bool onlyReads = Entry.ReadOnly || (attachment?.Mode is AttachMode.Incoming && !_wantsToWrite);
        if (!IsWanted) { return new(Errno.ShutDown, "closed"); }
        return await OpenClientsAsync(spec, onlyReads ? ImageOpenMode.ReadOnly
            : attachment?.Mode is AttachMode.Shared ? ImageOpenMode.Shared : ImageOpenMode.Write);
    }

    private async ReactorTask<ImageOpenResult> OpenClientsAsync(ImageSpec spec, ImageOpenMode mode)
    {
        ImageClientOptions options = _cores[0].Options with { Attachment = Entry.Attachment };
        if (Entry.Key is { } key)
        {
            CoreDumps.Forbid();
            options = options with { Keys = new KnownKey(key, "the saved key is not that of the image") };
        }
        MultiCoreImage image = _image = new(_cores[0] with { Options = options }, isShared: _cores.Count > 1);
        image.FaultListener = this;
        ImageOpenResult result = await image.OpenAsync(spec.Pool, spec.NameInPool, mode, ClientDescription.Of("map"),
            OpenNanos, Entry.Volume.Image);
        if (result.IsOk && image.First.Snapshot != Entry.Volume.Snapshot)
        {
            return new(Errno.Again, "another snapshot has just got its name");
        }
        for (int i = 1; i < _cores.Count && result.IsOk; i++)
        {
            string? wrong = await image.JoinAsync(_cores[i] with { Options = options }, OpenNanos);
            if (wrong is not null) { result = new(Errno.Io, wrong); }
        }
        return result;
    }
}
