using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>A store in a folder, which may be a network mount. The file "repository" proves that it is
/// mounted.</summary>
/// <param name="patienceNanos">Time without progress after which a call fails.</param>
internal sealed class FolderStore(Reactor reactor, string top, long patienceNanos = 60 * Units.NanosPerSecond)
    : IObjectStore
{
    private const int VisitsAtOnce = 1000;
    private const int PauseMillis = 10;

    private readonly StoreCalls _calls = new(reactor, top);

    public string Location => top;

    public long ClockSkewMillis { get; private set; }

    public async ReactorTask PutAsync(string path, IReadOnlyList<ReadOnlyMemory<byte>> parts)
    {
        long skewMillis = 0;
        parts = [.. parts]; // the thread may outlive the call
        await RunAsync(_calls.Begin(path), $"write {path}", writes: true, files => skewMillis = files.Put(path, parts));
        ClockSkewMillis = skewMillis;
    }

    public async ReactorTask<bool> TryCopyAsync(string from, string to)
    {
        bool isLinked = false;
        await RunAsync(_calls.Begin(to), $"link {to}", writes: true, files => isLinked = files.TryLink(top, from, to));
        return isLinked;
    }

    public async ReactorTask<byte[]?> GetAsync(string path, long offset, int maxBytes)
    {
        byte[]? bytes = null;
        await RunAsync(_calls.BeginRead(path, offset, maxBytes), $"read {path}", writes: false,
            files => bytes = files.Get(path, offset, maxBytes));
        return bytes;
    }

    public async ReactorTask ListAsync(string folder, string prefix, Action<StoreEntry> visit)
    {
        List<StoreEntry> entries = [];
        await RunAsync(_calls.Begin(folder, isFolder: true), $"list {folder}/", writes: false,
            files => entries = files.List(folder, prefix));
        for (int i = 0; i < entries.Count; i++)
        {
            if (i % VisitsAtOnce == VisitsAtOnce - 1) { await reactor.Delay(0); }
            visit(entries[i]);
        }
    }

    public async ReactorTask DeleteAsync(string path) =>
        await RunAsync(_calls.Begin(path), $"delete {path}", writes: true, files => files.Delete(path));

    public void Dispose() => _calls.Dispose();

    private async ReactorTask RunAsync(StoreCalls.Call call, string doing, bool writes, Action<FolderFiles> work)
    {
        FolderJob job = new(patienceNanos, self => _calls.End(call, Attempt(self, doing, writes, work)));
        CallbackTimer? watch = null;
        watch = new CallbackTimer(nowNanos =>
        {
            if (!FolderThreads.IsOverdue(top, job)) { reactor.Arm(watch!, nowNanos + (patienceNanos / 16)); }
            else { Fail("the file system does not answer. Check the mount and its server"); }
        });
        reactor.Arm(watch, reactor.NowNanos + patienceNanos);
        if (!FolderThreads.TryStart(top, job)) { Fail("no thread is left. Check this host for hung mounts"); }
        try { await call.WaitAsync(); }
        finally
        {
            reactor.Disarm(watch);
            FolderThreads.Withdraw(top, job);
        }

        void Fail(string cause) => _calls.End(call, _calls.Failure($"cannot {doing}: {cause}"));
    }

    /// <summary>Works on the job's thread. Root reads as itself first, since a copied repository may have mixed
    /// owners.</summary>
    private StoreException? Attempt(FolderJob job, string doing, bool writes, Action<FolderFiles> work)
    {
        bool asOwner = writes;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                using FolderWalk walk = new();
                walk.Open(top, asOwner);
                work(new FolderFiles(walk, job));
                return null;
            }
            catch (FolderException failure)
            {
                if (attempt >= AttemptsFor(failure.Errno) || job.IsOverdue)
                {
                    return _calls.Failure($"cannot {doing}: {failure.Message}", failure.Fault);
                }
                asOwner |= failure.Errno is Errno.AccessDenied;
                FolderThreads.Pause((attempt - 1) * PauseMillis);
            }
            catch (OutOfMemoryException) { return _calls.Failure($"cannot {doing}: this process is out of memory"); }
        }
    }

    private static int AttemptsFor(Errno errno) => errno switch
    {
        Errno.NotFound or Errno.Stale => 16, // another call has removed an empty folder
        Errno.Interrupted or Errno.Again => 16,
        Errno.AccessDenied => 4, // another user has not yet shared a new folder
        Errno.Io => 2,
        _ => 1,
    };
}
