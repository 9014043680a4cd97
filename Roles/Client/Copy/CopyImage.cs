using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Client.Copy;

/// <summary>An image or a snapshot that a copying command has open.</summary>
internal sealed class CopyImage
{
    private readonly ReactorSignal<bool> _closed = new();
    private bool _isClosing;
    private long _ended, _stalledNanos;

    public CopyImage(ImageClient client, ImageSpec spec)
    {
        (Client, Spec, Port) = (client, spec, new ImagePort(client));
        client.FaultListener = Port;
        for (ImageClient heir = client; Port.Ancestors.Count < client.ForeignAncestors.Length;)
        {
            heir = heir.Parent!.Client;
            Port.Ancestors.Add(new ImagePort(heir));
        }
    }

    public ImageClient Client { get; }
    public ImageSpec Spec { get; }
    public ImagePort Port { get; }
    public long SizeBytes => Client.SizeBytes;

    /// <summary>True once a block has proved unreadable on all replicas.</summary>
    public bool HasMetDamage => Port.HasMetDamage || Port.Ancestors.Exists(one => one.HasMetDamage);

    /// <summary>Work under way that does not pass <see cref="Port"/>; null = none.</summary>
    public Flattener? Flattener { get; private set; }

    /// <summary>Returns the blocks that may differ from an earlier snapshot.</summary>
    public BlockRuns ChangesSince(SnapshotStatus snapshot) => snapshot.UnsafeBase ? BlockRuns.All(Port)
        : new BlockRuns(Port, snapshot.Record.Id, Math.Min(SizeBytes, snapshot.Record.SizeBytes));

    /// <summary>Copies the inherited data that a clone still lacks. Throws if an I/O fails.</summary>
    /// <param name="onStep">Gets the offset and the bytes of each copy before it begins, and may delay it.</param>
    public async ReactorTask CopyInheritedAsync(Func<long, int, ReactorTask> onStep)
    {
        Flattener = new Flattener(Client, onStep);
        Errno status = await Flattener.RunAsync();
        if (Port.FailureOf(status, Flattener.ReachedBytes) is { } failure) { throw failure; }
    }

    /// <summary>Ends all I/O if none has ended for too long: a client alone would wait for ever.</summary>
    /// <param name="nanos">Time since the last call, without pauses of the process.</param>
    /// <param name="limit">Names the limit in the error.</param>
    public void Watch(long nanos, long limitNanos, string limit = "within --timeout")
    {
        long ended = Flattener?.ReachedBytes ?? (Port.Ended + Port.Ancestors.Sum(one => one.Ended));
        bool isBusy = false;
        for (ImageClient? one = Client; one is not null; one = one.Parent?.Client) { isBusy |= one.Outstanding > 0; }
        (_stalledNanos, _ended) = (isBusy && ended == _ended ? _stalledNanos + nanos : 0, ended);
        if (_stalledNanos <= limitNanos) { return; }
        foreach (ImagePort port in Port.Ancestors.Append(Port))
        {
            port.OnImageFault(Errno.TimedOut, $"its OSDs gave no answer {limit}: see 'fastblock health'");
        }
        BeginClose();
    }

    public void BeginClose()
    {
        if (!_isClosing) { CloseOnceAsync().Start(); }
    }

    public async ReactorTask CloseAsync()
    {
        BeginClose();
        _ = await _closed;
    }

    private async ReactorTask CloseOnceAsync()
    {
        _isClosing = true;
        await Client.Reactor.Delay(0); // the caller may run within a completion of this client
        await Client.CloseAsync();
        _closed.Set(true);
    }
}
