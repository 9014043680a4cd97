using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Session;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>An image that this process owns for a guest ("bdev" in the management protocol). It lives on one core, and
/// is called there except for plain facts. Its queues are spread over all cores, starting with that one.</summary>
internal sealed class VhostVolume : IVhostDisk, IImageFaultListener, IRouteListener, IRunnable
{
    private const long RetryNanos = 20 * Units.NanosPerMilli;
    private const long TakeNanos = 10 * Units.NanosPerSecond;

    private readonly IReadOnlyList<VhostCore> _cores;
    private readonly ImageChannel?[] _ports; // one for each core, created for its first queue
    private readonly Log _log;
    private readonly Func<VhostVolume, ReactorTask> _onChanged;
    private readonly int _first;
    private MultiCoreImage? _image;
    private Errno _fault;
    private MultiCoreImage? _opening;
    private bool _isBusy; // true while the image is being opened, joined or given back
    private bool _isClosed;

    /// <param name="first">Index of the volume's own core.</param>
    /// <param name="onChanged">Called on the volume's core when <see cref="Spec"/> has changed. Ends when the change is
    /// on disk, or cannot be written.</param>
    public VhostVolume(IReadOnlyList<VhostCore> cores, int first, Log log, VolumeSpec spec,
        Func<VhostVolume, ReactorTask> onChanged)
    {
        (_cores, _first, _log, Spec, _onChanged) = (cores, first, log, spec, onChanged);
        _ports = new ImageChannel?[cores.Count];
        Device = new BlkDevice(spec.Name, 0, spec.IsReadOnly) { BlockBytes = spec.BlockBytes };
        _ports[0] = new ImageChannel(Core, Device);
    }

    public VolumeSpec Spec { get; set; }
    public VhostCore Core => _cores[_first];
    public BlkDevice Device { get; }
    public DescriptorCloser Closer { get; } = new();

    /// <summary>True if the image can be used.</summary>
    public bool IsOpen => _image is not null;

    /// <summary>Reason why the image cannot be used now, or empty.</summary>
    public string Problem { get; set; } = "it is being opened";

    /// <summary>Status of the last attempt to open the image, for programs.</summary>
    public Errno Status { get; private set; }

    /// <inheritdoc cref="ImageOpenResult.Code"/>
    public ErrorCode Code { get; private set; }

    /// <summary>Socket that leads to the volume, if there is one.</summary>
    public VhostController? Controller { get; set; }

    private string ClientName => $"vhost '{Spec.Name}'";

    /// <summary>Returns the counters over all cores, at most a moment old; from any thread.</summary>
    public DiskStats Stats()
    {
        DiskStats sum = new();
        foreach (ImageChannel? port in _ports)
        {
            if (port is not null) { sum.Add(port.Port.Stats); }
        }
        return sum;
    }

    /// <summary>Returns the sum of one counter, without the cost of the others.</summary>
    public long Total(Func<DiskStats, long> read)
    {
        long sum = 0;
        foreach (ImageChannel? port in _ports) { sum += port is null ? 0 : read(port.Port.Stats); }
        return sum;
    }

    /// <summary>Returns the counters of the image's clients on all cores; from any thread.</summary>
    public IEnumerable<ImageClientStats> ClientStats()
    {
        foreach (ImageChannel? port in _ports)
        {
            if (port is not null) { yield return port.ClientStats; }
        }
    }

    /// <summary>Returns the number of I/Os in flight to OSDs, at most a moment old; from any thread.</summary>
    public long Outstanding()
    {
        long sum = 0;
        foreach (ImageChannel? port in _ports) { sum += port?.Outstanding ?? 0; }
        return sum;
    }

    /// <summary>Latencies that programs read.</summary>
    public DiskHistogram Histogram { get; set; } = new();

    /// <summary>Opens the image. This process becomes its owner or one of its writers, unless the volume is
    /// read-only or its guest is still on another host.</summary>
    /// <returns>Null, or the reason for the failure.</returns>
    public async ReactorTask<string?> OpenAsync(long timeoutNanos)
    {
        if (await TryOpenAsync(Spec.IsReadOnly || Spec.IsIncoming ? ImageOpenMode.ReadOnly : ImageOpenMode.Shared,
            timeoutNanos) is not { } image)
        {
            return Problem;
        }
        Use(image);
        if (Spec.IsIncoming) { ReadAsync().Start(); }
        string how = Spec.IsReadOnly ? ", read-only" : Spec.IsIncoming ? ", waits for its guest" : "";
        _log.Info($"volume '{Spec.Name}': image {Spec.Image}, {SizeText.Format(image.First.SizeBytes)}{how}");
        return null;
    }

    /// <summary>Waits a limited time for the I/O in flight, and gives the image back.</summary>
    public async ReactorTask CloseAsync()
    {
        _isClosed = true;
        _opening?.First.CancelOpen();
        while (_isBusy) { await Core.Reactor.Delay(Units.NanosPerMilli); }
        await CloseImageAsync();
        Problem = "it was closed";
    }

    /// <summary>Changes the limits that are set in <paramref name="changed"/>, and keeps the others.</summary>
    public void Limit(IoLimits changed)
    {
        Spec = Spec with { Limits = changed.Over(Spec.Limits) };
        _image?.First.Limiter.Local = Spec.Limits;
    }

    /// <summary>Notes the name that the image or snapshot has now.</summary>
    public void Rename(ImageSpec name)
    {
        _log.Info($"volume '{Spec.Name}': image {Spec.Image} has the name {name} now");
        Spec = Spec with { Image = name };
    }

    /// <inheritdoc cref="IImage.EndWaits"/>
    public void EndWaits() => _image?.First.EndWaits();

    BlkChannel IVhostDisk.PortOf(int queue)
    {
        int index = queue % _cores.Count;
        ImageChannel port = _ports[index] ??= new ImageChannel(_cores[(_first + index) % _cores.Count], Device);
        return port.Port;
    }

    bool IVhostDisk.IsAway => Spec.IsIncoming;

    async ReactorTask<bool> IVhostDisk.OpenAsync(BlkChannel port, Func<bool> isWanted)
    {
        ImageChannel wanted = Array.Find(_ports, one => one?.Port == port)!;
        string? told = null;
        while (!_isClosed && isWanted())
        {
            if (!_isBusy)
            {
                _isBusy = true;
                string? wrong = Spec.IsIncoming ? await TakeAsync() : null;
                wrong ??= _image is { } image ? await wanted.JoinAsync(image) : "it is not open";
                _isBusy = false;
                if (wrong is null) { break; }
                if (told is null) { _log.Info($"volume '{Spec.Name}': its guest waits for the image: {wrong}"); }
                Problem = told = wrong;
            }
            await Core.Reactor.Delay(RetryNanos);
        }
        if (Problem == told) { Problem = ""; }
        return !_isClosed && isWanted();
    }

    bool IVhostDisk.IsShared => InfoNow() is { Writers.Most: > 1 };

    async ReactorTask IVhostDisk.GiveBackAsync()
    {
        while (_isBusy) { await Core.Reactor.Delay(Units.NanosPerMilli); }
        if (_isClosed || Spec.IsReadOnly || Spec.IsLost) { return; }
        if (Spec.IsIncoming)
        {
            ReadAsync().Start(); // the image was about to be taken, and the monitors may believe that it was
            return;
        }
        _isBusy = true;
        Spec = Spec with { IsIncoming = true, GivenBackBy = Core.ImageOptions.Instance };
        await _onChanged(this); // first: after a restart, this process must not take the image from the other host
        await CloseImageAsync();
        _log.Info($"volume '{Spec.Name}': its guest moves to another host, which may take the image now");
        _isBusy = false;
        ReadAsync().Start();
    }

    /// <summary>Takes the image for a guest that migrates here, once the other host has given it back. A host that owns
    /// the image never loses it this way, even if it has died: only an operator can know what the guest's last requests
    /// there were. An image with several writers needs only a free place.</summary>
    /// <returns>Null, or the reason why this process does not own the image yet.</returns>
    private async ReactorTask<string?> TakeAsync()
    {
        if (Spec.IsLost) { return "another client has taken it over"; }
        if (!await Core.Authority.WatchImageAsync(new ImageId(Spec.ImageId), Core.Reactor.NowNanos + TakeNanos))
        {
            return "no monitor tells who has it open";
        }
        if (InfoNow() is { } image)
        {
            WriterRecord[] others = Array.FindAll(image.ListWriters(), one => !IsOurs(image, one));
            if (others.Length >= (image.Owned ? 1 : image.Writers.Most))
            {
                return $"it is open at {string.Join(" and ", others.Select(one => one.Description))}";
            }
            if (!image.Owned && OursNow() is { } ours) { await LetGoAsync(ours); } // it may take the last place
        }
        if (await TryOpenAsync(ImageOpenMode.Shared, TakeNanos) is not { } owner) { return Problem; }
        await CloseImageAsync();
        Use(owner);
        Spec = Spec with { IsIncoming = false };
        await _onChanged(this);
        _log.Info($"volume '{Spec.Name}': its guest has come, and the image {Spec.Image} is ours");
        return null;
    }

    /// <summary>Reads the image's size while the guest is on another host, because the guest may come back.</summary>
    private async ReactorTask ReadAsync()
    {
        while (!_isClosed && Spec.IsIncoming && (_image is null || OursNow() is not null))
        {
            if (!_isBusy)
            {
                _isBusy = true;
                // The monitors may not know that the image was given back, and the guest waits
                // for it on the other host.
                if (OursNow() is { } ours) { await LetGoAsync(ours); }
                if (_image is null && await TryOpenAsync(ImageOpenMode.ReadOnly, TakeNanos) is { } reader)
                {
                    Use(reader);
                }
                _isBusy = false;
            }
            await Core.Reactor.Delay(10 * RetryNanos);
        }
    }

    private async ReactorTask LetGoAsync(WriterRecord ours)
    {
        if (ours.Instance == UuidBytes.ToBytes(Core.ImageOptions.Instance))
        {
            _ = await Core.Authority.ReleaseAsync(new ImageId(Spec.ImageId), ours.Generation, allClosed: false,
                Core.Reactor.NowNanos + TakeNanos);
        }
        // owned by an earlier process: only an owner can give the image back
        else if (await TryOpenAsync(ImageOpenMode.Shared, TakeNanos) is { } owner) { await owner.CloseAsync(); }
    }

    private ImageInfo? InfoNow() =>
        Core.Authority.Map.TryGetImage(new ImageId(Spec.ImageId), out ImageInfo? image) ? image : null;

    private void FollowName()
    {
        if (InfoNow() is { IsNamed: true } image && image.Name != Spec.Image.Image)
        {
            Rename(Spec.Image with { Image = image.Name });
        }
    }

    /// <summary>Returns the owner or writer that the map lists for this volume.</summary>
    private WriterRecord? OursNow() =>
        InfoNow() is { } image ? Array.Find(image.ListWriters(), one => IsOurs(image, one)) : null;

    /// <summary>Several volumes of this process may write to one image. Their descriptions tell them apart.</summary>
    private bool IsOurs(ImageInfo image, WriterRecord writer) => UuidBytes.TryRead(writer.Instance, out Guid instance)
        && (instance == Core.ImageOptions.Instance || (instance == Spec.GivenBackBy && instance != Guid.Empty))
        && (image.Owned || writer.Description.StartsWith(ClientName, StringComparison.Ordinal));

    private async ReactorTask<MultiCoreImage?> TryOpenAsync(ImageOpenMode mode, long timeoutNanos)
    {
        MultiCoreImage image = new(_ports[0]!.Images, isShared: _cores.Count > 1);
        _opening = image;
        FollowName();
        ImageOpenResult opened = await image.OpenAsync(Spec.Image.Pool, Spec.Image.NameInPool,
            mode, ClientDescription.Of(ClientName), timeoutNanos, new ImageId(Spec.ImageId));
        _opening = null;
        if (opened.IsOk && Spec.ImageId != 0 && image.First.Snapshot != Spec.SnapshotId)
        {
            await image.CloseAsync();
            opened = new ImageOpenResult(Errno.NotFound, $"image {Spec.Image} is another one than the guest had");
        }
        (Status, Problem, Code) = (opened.Status, opened.Text, opened.Code);
        if (!opened.IsOk) { return null; }
        if (opened.Text.Length > 0) { _log.Info($"volume '{Spec.Name}': {opened.Text}"); }
        return image;
    }

    private void Use(MultiCoreImage image)
    {
        ImageClient client = image.First;
        Device.BlockBytes = Math.Max(Spec.BlockBytes, client.Info.SectorBytes);
        Spec = Spec with
        {
            ImageId = client.ImageId.Value,
            SnapshotId = client.Snapshot,
            BlockBytes = Device.BlockBytes,
        };
        client.Limiter.Local = Spec.Limits;
        (image.FaultListener, _fault) = (this, Errno.None);
        (_image, _ports[0]!.Port.Image) = (image, client);
        Device.SizeBytes = client.SizeBytes;
        Core.Authority.AddListener(this, client.ImageId);
        FollowName(); // it may have changed during the open
        Problem = "";
    }

    private async ReactorTask CloseImageAsync()
    {
        if (_image is not { } image) { return; }
        (_image, image.FaultListener) = (null, null);
        Problem = "it is being opened";
        Core.Authority.RemoveListener(this);
        await image.CloseAsync();
    }

    /// <summary>Fails all I/O from now on, so that the guest notices. It must not continue on a disk that another
    /// client changes.</summary>
    void IImageFaultListener.OnImageFault(Errno status, string text)
    {
        if (_fault == status) { return; } // each core reports it
        (_fault, Problem) = (status, text);
        _log.Error($"volume '{Spec.Name}' has failed, and its guest gets I/O errors: {text}");
        if (status != Errno.Stale) { return; }
        // a restart must not give the image back to a guest whose disk another client has written to
        Spec = Spec with { IsLost = true };
        _onChanged(this).Start();
    }

    // the image handles the new map first
    void IRouteListener.OnRoutesChanged(IReadOnlyList<PgId>? pgs) => Core.Reactor.Enqueue(this);

    void IRunnable.Run()
    {
        FollowName();
        if (_image is { } image && image.First.SizeBytes != Device.SizeBytes)
        {
            TakeSizeAsync(image.First.SizeBytes).Start();
        }
    }

    /// <summary>Takes a new size of the image. All cores must know it first: the guest may use the whole disk as soon
    /// as it learns the size.</summary>
    private async ReactorTask TakeSizeAsync(long sizeBytes)
    {
        while (_image!.Clients.Any(client => client.SizeBytes != sizeBytes))
        {
            await Core.Reactor.Delay(Units.NanosPerMilli);
            if (_image?.First.SizeBytes != sizeBytes) { return; }
        }
        if (Device.SizeBytes == sizeBytes) { return; }
        Device.SizeBytes = sizeBytes;
        _log.Info($"volume '{Spec.Name}' has {SizeText.Format(sizeBytes)} now");
        Controller?.OnConfigChanged();
    }
}
