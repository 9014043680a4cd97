using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Restores;
using Xunit;

namespace Fastblock.Tests.Unit.Backups;

/// <summary>The newest backup of a series as an image, behind a store that answers late and out of order.</summary>
internal sealed class ReadBench : IObjectStore, IImageIoListener, ILogOutput
{
    private const long TickNanos = 10 * Units.NanosPerMilli;

    private readonly SeriesBench _series;
    private int _ios, _requests;

    public ReadBench(SeriesBench series, long cacheBytes = 64 * Units.MiB, long outageNanos = long.MaxValue)
    {
        _series = series;
        Repository repo = new(series.Repo.Reactor, this, series.Repo.Access, series.Repo.Options);
        Image = new BackupImage("vol/disk", new(repo, series.Folder, series.Open(series.Catalog.Backups[^1]).Record),
            new OutageWait(repo.Reactor, new Log("nbd", series.Clock, this), outageNanos), cacheBytes);
    }

    public BackupImage Image { get; }

    public StoreFault? Fault { get; set; }

    public List<string> Lines { get; } = [];

    public int Requests { get; private set; }

    public int MostAtOnce { get; private set; }

    public string Location => "slow";

    public long ClockSkewMillis => 0;

    public ImageIo Submit(ImageOp op, long offset, long length)
    {
        ImageIo io = new(this);
        io.Prepare(op, offset, length);
        int before = ++_ios;
        Image.Submit(io);
        Assert.Equal(before, _ios);
        return io;
    }

    /// <summary>Waits for all I/Os. A read that has succeeded must equal the series' image.</summary>
    public Errno Finish(ImageIo io)
    {
        for (int ticks = 0; _ios > 0; ticks++)
        {
            Assert.True(ticks < 100_000, "an I/O hangs");
            Pass(TickNanos);
        }
        if (io is not { Op: ImageOp.Read, Status: Errno.None }) { return io.Status; }
        byte[] found = new byte[io.LengthBytes];
        Array.Fill(found, byte.MaxValue);
        io.CopyTo(found);
        Assert.True(_series.Image.Bytes.AsSpan((int)io.OffsetBytes).StartsWith(found), $"at {io.OffsetBytes}");
        io.Reset();
        return Errno.None;
    }

    public Errno Read(long offset, long length) => Finish(Submit(ImageOp.Read, offset, length));

    public void Pass(long nanos)
    {
        for (; nanos > 0; nanos -= TickNanos)
        {
            _series.Clock.NowNanos += TickNanos;
            _series.Repo.Reactor.RunOnce();
        }
    }

    public async ReactorTask<byte[]?> GetAsync(string path, long offset, int maxBytes)
    {
        (Requests, MostAtOnce) = (Requests + 1, Math.Max(MostAtOnce, ++_requests));
        await _series.Repo.Reactor.Delay((long)(_series.Random.Next() % 8) * TickNanos);
        _requests--;
        return Fault is { } fault ? throw new StoreException(fault, "no")
            : await _series.Store.GetAsync(path, offset, maxBytes);
    }

    public ReactorTask PutAsync(string path, IReadOnlyList<ReadOnlyMemory<byte>> parts) =>
        throw new NotSupportedException();

    public ReactorTask ListAsync(string folder, string prefix, Action<StoreEntry> visit) =>
        throw new NotSupportedException();

    public ReactorTask<bool> TryCopyAsync(string from, string to) => throw new NotSupportedException();

    public ReactorTask DeleteAsync(string path) => throw new NotSupportedException();

    public void OnCompleted(ImageIo io) => _ios--;

    public void Write(string line) => Lines.Add(line);

    public void Dispose() { }
}
