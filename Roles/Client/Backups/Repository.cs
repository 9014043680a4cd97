using System;
using System.Buffers;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Google.Protobuf;

namespace Fastblock.Roles.Client.Backups;

/// <summary>Reads and writes the files of a repository. Belongs to one reactor, and does not own its store. Methods
/// throw a <see cref="StoreException"/> if the store fails, and a <see cref="DamageException"/> for a bad file.
/// </summary>
internal sealed class Repository(Reactor reactor, IObjectStore store, RepoAccess access, RepoOptions options)
{
    /// <summary>Most names in one listing: the packs of 256 TiB.</summary>
    public const int MaxListed = 1 << 23;

    public Reactor Reactor => reactor;

    public IObjectStore Store => store;

    public RepoAccess Access => access;

    public RepoOptions Options => options;

    public RepoFileName NewName(RepoFileKind kind, ulong turn) => new(kind, turn, options.Draw(), options.Draw());

    /// <summary>Runs compression or hashing beside the reactor.</summary>
    public async ReactorTask<T> ComputeAsync<T>(Func<T> work) =>
        options.UsesThreads ? await BlockingWork.RunAsync(reactor, work) : work();

    /// <returns>The size of the file.</returns>
    public async ReactorTask<int> WriteAsync(string path, IMessage document,
        int maxBytes = FormatRules.MaxDocumentBytes)
    {
        uint format = FormatRules.NeedsNewerReader(document) ? (uint)Envelope.NewerVersion : Envelope.Version;
        ReadOnlyMemory<byte> file = Envelope.Seal(access, path, document.ToByteArray(), format, maxBytes);
        await store.PutAsync(path, [file]);
        return file.Length;
    }

    public async ReactorTask<T> ReadAsync<T>(string path, MessageParser<T> parser, Func<T, bool> isValid,
        int maxBytes = FormatRules.MaxDocumentBytes) where T : class, IMessage<T>
    {
        byte[] file = await GetAsync(path, 0, Envelope.MostFileBytes(maxBytes));
        byte[] plain = Envelope.Open(access, path, file, maxBytes);
        return Blobs.Parse(parser, plain) is { } document && isValid(document) ? document
            : throw new DamageException(path, "malformed");
    }

    public ReactorTask<BackupCatalog> CatalogAsync(SeriesFolder folder, RepoFileName file) =>
        ReadAsync(folder.PathOf(file), BackupCatalog.Parser, FormatRules.IsValid);

    /// <summary>Reads a manifest or a checkpoint.</summary>
    public ReactorTask<BackupManifest> ManifestAsync(SeriesFolder folder, RepoFileName file) =>
        ReadAsync(folder.PathOf(file), BackupManifest.Parser, manifest => FormatRules.IsValid(manifest, options)
            && (manifest.Checkpoint is null) == (file.Kind == RepoFileKind.Manifest));

    public ReactorTask<ZoneTable> TableAsync(SeriesFolder folder, TableRef table) =>
        ReadAsync(folder.PathOf(RepoFileName.Of(RepoFileKind.Table, table.File)), ZoneTable.Parser,
            zones => FormatRules.IsValid(zones, table.Number, options));

    public async ReactorTask<ZoneLayer> LayerAsync(SeriesFolder folder, LayerRef layer)
    {
        string path = PathOf(folder, layer, layer.Index);
        byte[] stored = await GetAsync(path, layer.Index.Offset, (int)layer.Index.Length);
        byte[] plain = ArrayPool<byte>.Shared.Rent(FormatRules.MaxIndexBytes);
        int length = CipherOf(folder, layer, layer.Index).Open(layer.Index.Offset, stored, plain);
        LayerIndex? index = length >= 0 && Blobs.Matches(layer.Index, plain.AsSpan(0, length))
            ? Blobs.Parse(LayerIndex.Parser, plain.AsSpan(0, length)) : null;
        ArrayPool<byte>.Shared.Return(plain);
        return index is null ? throw new DamageException(path, "truncated or corrupt")
            : ZoneLayer.Decode(layer, index, options) ?? throw new DamageException(path, "malformed");
    }

    /// <summary>Returns the path of a blob's pack.</summary>
    public static string PathOf(SeriesFolder folder, LayerRef layer, BlobRef blob) =>
        folder.PathOf(RepoFileName.Of(RepoFileKind.Pack, layer.Packs[(int)blob.Pack].File));

    /// <summary>Returns the cipher of a blob's pack. Any thread.</summary>
    public FileCipher CipherOf(SeriesFolder folder, LayerRef layer, BlobRef blob) =>
        new(access, layer.Packs[(int)blob.Pack].SealedAs is [_, ..] first ? first : PathOf(folder, layer, blob));

    /// <summary>Reads a range of a file that has to exist.</summary>
    public async ReactorTask<byte[]> GetAsync(string path, long offset, int maxBytes)
    {
        try { return await store.GetAsync(path, offset, maxBytes) ?? throw new DamageException(path, "missing"); }
        catch (StoreException error) when (error.Fault == StoreFault.Unreadable)
        {
            throw new DamageException(path, $"unreadable ({error.Message})");
        }
    }

    /// <summary>Lists a folder, up to <see cref="MaxListed"/> names.</summary>
    public ReactorTask ListAsync(string folder, string prefix, Action<StoreEntry> visit)
    {
        int count = 0;
        return store.ListAsync(folder, prefix, entry => visit(++count <= MaxListed ? entry
            : throw new OperatorException(ExitCode.Failed,
                $"{store.Location} has more than {MaxListed} files in {folder}, which is the limit")));
    }
}
