using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nbd;

/// <summary>An image as one connection sees it (docs/design/front-ends.md, "NBD"). With --writing-connections, all
/// connections to the image share one.
/// <code>
/// Reading --first change--> Taking --the image is free, and has had no other writer--> Writing
///    ^-------a timeout---------+-----otherwise--> Refused: reads go on, and every change fails
/// </code></summary>
internal sealed class ImageUse(ExportContext context, ServedImage image, string name, int pid)
    : IImage, IImageFaultListener
{
    private const long CatchUpNanos = Units.NanosPerSecond;

    private readonly List<ImageIo> _held = []; // while Taking; each connection limits its own
    private SeenImage _met = SeenImage.Of(image.Reader.Info); // at the handshake
    private SeenImage? _read; // at the first read; null = the client knows nothing of the contents
    private Stage _stage;
    private ImageClient? _writer;
    private Errno _refusal;

    private enum Stage : byte { Reading, Taking, Writing, Refused }

    public ServedImage Image => image;
    public int Connections { get; set; }
    public string Name => name;
    public long SizeBytes => image.Reader.SizeBytes;
    public int SectorBytes => image.Reader.Info.SectorBytes;
    public bool IsReadOnly => context.IsReadOnly || image.Snapshot != 0;

    public void Submit(ImageIo io)
    {
        if (_stage == Stage.Writing) { _writer!.Submit(io); }
        else if (_stage == Stage.Taking) { _held.Add(io); }
        else if (!io.IsChange)
        {
            if (io.Op != ImageOp.Flush) { _read ??= SeenImage.Of(image.Reader.Info); }
            image.Reader.Submit(io);
        }
        else if (_stage == Stage.Refused) { Fail(io, _refusal); }
        else
        {
            _stage = Stage.Taking;
            _held.Add(io);
            BeginWritingAsync().Start();
        }
    }

    public void Withdraw()
    {
        image.Reader.Withdraw();
        if (_stage == Stage.Writing) { _writer!.Withdraw(); }
    }

    /// <summary>Ends the ownership, if there is one.</summary>
    public async ReactorTask GiveBackAsync()
    {
        if (_writer is null) { return; }
        await _writer.CloseAsync();
        // The next writer must not find this owner in the map: after a read it could not write.
        long deadline = context.Reactor.NowNanos + CatchUpNanos;
        if (!context.IsStopping) { _ = await context.Authority.WaitForMapAsync(deadline); }
        if (image.Writer == _writer) { image.Writer = null; }
        _writer = null;
    }

    /// <summary>The connection keeps its failed client, and so never takes the image back.</summary>
    void IImageFaultListener.OnImageFault(Errno status, string text)
    {
        context.Log.Warn($"process {pid} has lost the image {name}: {text}");
        image.Writer = null;
        image.Seat = new WriterSeat(image.Seat.Most); // a fenced connection cannot write, so nobody waits for its end
    }

    private static OperatorException NotFree(string why) => new(ExitCode.WrongState, why);

    private static OperatorException Outdated() =>
        NotFree("another client may have changed it since this process connected: start the program again");

    /// <summary>Ends a change from the loop. The reader refuses each one, and the first error counts.</summary>
    private void Fail(ImageIo change, Errno status)
    {
        change.Fail(status);
        image.Reader.Submit(change);
    }

    private async ReactorTask BeginWritingAsync()
    {
        long began = context.Reactor.NowNanos;
        try
        {
            await TakeAsync(context.Deadline);
            _stage = Stage.Writing;
        }
        catch (OperatorException refusal)
        {
            context.Log.Warn($"process {pid} cannot write to the image {name}: {refusal.Message}");
            NoteUnusedGrant();
            await GiveBackAsync();
            _refusal = context.IsStopping ? Errno.ShutDown
                : refusal.Code is ExitCode.WrongState or ExitCode.Permission ? Errno.ReadOnly : Errno.Io;
            _stage = refusal.Code is ExitCode.Timeout or ExitCode.NoConnection ? Stage.Reading : Stage.Refused;
        }
        foreach (ImageIo io in _held)
        {
            io.SubmittedNanos = began;
            if (io.IsChange && io.IsTooLate(context.Reactor.NowNanos)) { Fail(io, Errno.Canceled); }
            else if (io.IsChange && _stage != Stage.Writing) { Fail(io, _refusal); }
            else { Submit(io); }
        }
        _held.Clear();
    }

    /// <summary>The grant of a failed attempt has changed no data, so it must not count as another writer.</summary>
    private void NoteUnusedGrant()
    {
        if (_writer is not { Generation: > 0 and ulong granted }) { return; }
        ImageInfo info = _writer.Info;
        bool isOwnGrant = info.Owned && info.OwnerGeneration == granted;
        if (!isOwnGrant || (_read is not null && info.ClosedGeneration != _read.ClosedGeneration)) { return; }
        _met = _met with { HasWriters = false, OwnerGeneration = granted };
        if (_read is not null) { _read = _read with { OwnerGeneration = granted, IsOfUnusedGrant = true }; }
    }

    private async ReactorTask TakeAsync(long deadline)
    {
        await context.CatchUpAsync(deadline);
        await image.SettleAsync(deadline);
        if (image.HasFailed || !context.Map.TryGetImage(image.Id, out ImageInfo? before) || !before.IsNamed
            || !ImageSpec.TryParse(context.Map.FullName(image.Id), out ImageSpec? spec))
        {
            throw NotFree("it was removed, or the key has lost its right");
        }
        if (image.Writer is not null) { throw NotFree("another process writes to it through this server"); }
        RequireNoHost(before);
        if (_read is { HasWriters: true })
        {
            if (!before.HasWriters) { throw Outdated(); }
            throw NotFree("it had a writer when this process read it: stop that one, or end a dead one with "
                + $"'fastblock image fence {spec}'; then start the program again");
        }
        // An owner that is still in the map may be dead, and the open finds that out.
        bool hasOwnerLeft = _met.HasWriters && !before.HasWriters;
        if (hasOwnerLeft || _met.OwnerGeneration != before.OwnerGeneration) { throw Outdated(); }
        if (_read is { IsOfUnusedGrant: true } && before.ClosedGeneration <= _read.OwnerGeneration)
        {
            _read = _read with { ClosedGeneration = before.ClosedGeneration };
        }
        image.Writer = _writer = context.NewClient(image.Reader.Limiter);
        await context.OpenAsync(_writer, spec, image.Id, ImageOpenMode.Write, deadline);
        // Commands may have come between the checks and the grant.
        ImageInfo after = _writer.Info;
        RequireNoHost(after);
        if (_read is { } read
            && (read.ClosedGeneration != after.ClosedGeneration || read.SizeGeneration != after.SizeGeneration))
        {
            throw Outdated();
        }
        _writer.FaultListener = this;
    }

    /// <summary>Throws if a host may have the image mounted. An idle host owns nothing.</summary>
    private void RequireNoHost(ImageInfo info)
    {
        if (info.Attachments.All is [{ } first, ..]) { throw NotFree($"it is attached to host {first.Host}"); }
        foreach (SubsystemInfo subsystem in context.Map.Fabrics.Subsystems)
        {
            if (subsystem.Namespaces.Any(volume => volume.Image == info.Id && volume.Snapshot == 0))
            {
                throw NotFree($"it is a volume of subsystem {subsystem.Nqn}");
            }
        }
    }
}
