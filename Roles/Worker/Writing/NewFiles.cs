using System;
using System.Buffers;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Google.Protobuf;

namespace Fastblock.Roles.Worker.Writing;

/// <summary>Uploads the files of one job, and adds them to the folder's listing.
///
/// Invariant: a manifest, a checkpoint or a catalog is written only when all packs before it are stored.</summary>
/// <param name="spareUploads">Tells how many packs may be under way while the job fills the next one.</param>
internal sealed class NewFiles(Repository repo, SeriesFolder folder, ulong turn, SeriesFiles listing,
    Func<int> spareUploads)
{
    private readonly Queue<ReactorTask> _uploads = new();

    /// <summary>The files since the last catalog or checkpoint, which no other job can know.</summary>
    private readonly List<RepoFileName> _unpublished = [];

    public Repository Repo => repo;

    public SeriesFolder Folder => folder;

    public SeriesFiles Listing => listing;

    public long UploadedBytes { get; private set; }

    public RepoFileName NewName(RepoFileKind kind) => repo.NewName(kind, turn);

    /// <summary>Begins to upload a pack. A later call may throw its failure.</summary>
    /// <param name="chunks">The pooled memory of the parts.</param>
    public async ReactorTask AddPackAsync(RepoFileName name, List<ReadOnlyMemory<byte>> parts, List<byte[]> chunks)
    {
        _unpublished.Add(name);
        Count(name, parts.Sum(part => part.Length));
        _uploads.Enqueue(UploadAsync());
        if (Sabotage.Is(SabotageKind.ManifestBeforePacks)) { _uploads.Dequeue().Forget(_ => { }); }
        while (_uploads.Count > spareUploads()) { await _uploads.Dequeue(); }

        async ReactorTask UploadAsync()
        {
            await repo.Store.PutAsync(folder.PathOf(name), parts);
            chunks.ForEach(chunk => ArrayPool<byte>.Shared.Return(chunk));
        }
    }

    /// <summary>Lets the store copy a pack of another folder.</summary>
    /// <returns>Null if it will not.</returns>
    public async ReactorTask<RepoFileName?> TryCopyPackAsync(string path, int bytes)
    {
        RepoFileName name = NewName(RepoFileKind.Pack);
        _unpublished.Add(name);
        bool isCopied = false;
        // Copies may fail for good where uploads work. A real outage fails the upload, too.
        try { isCopied = await repo.Store.TryCopyAsync(path, folder.PathOf(name)); }
        catch (StoreException error) when (error.Fault is not StoreFault.Full) { }
        listing.Add(name, isCopied ? bytes : 0, repo.Reactor.Clock.WallMillis);
        return isCopied ? name : null;
    }

    /// <summary>Writes a document. A catalog or a checkpoint lets other jobs use all files so far, so it waits for
    /// them.</summary>
    public async ReactorTask<RepoFileName> WriteAsync(RepoFileKind kind, IMessage document)
    {
        RepoFileName name = NewName(kind);
        while (kind != RepoFileKind.Table && _uploads.Count > 0) { await _uploads.Dequeue(); }
        if (kind is RepoFileKind.Catalog or RepoFileKind.Checkpoint) { _unpublished.Clear(); }
        else { _unpublished.Add(name); }
        Count(name, await repo.WriteAsync(folder.PathOf(name), document));
        return name;
    }

    /// <summary>Deletes, after a failure, the files that no other job can know. A full store thus keeps room for the
    /// catalog that removes old backups.</summary>
    public async ReactorTask AbandonAsync()
    {
        while (_uploads.Count > 0)
        {
            try { await _uploads.Dequeue(); }
            catch (StoreException) { } // the job has its failure already
        }
        try
        {
            _unpublished.Reverse(); // no manifest may outlast its packs
            foreach (RepoFileName name in _unpublished) { await repo.Store.DeleteAsync(folder.PathOf(name)); }
        }
        catch (StoreException) { } // the next accepted job deletes them
    }

    private void Count(RepoFileName name, int bytes)
    {
        listing.Add(name, bytes, repo.Reactor.Clock.WallMillis);
        UploadedBytes += bytes;
    }
}
