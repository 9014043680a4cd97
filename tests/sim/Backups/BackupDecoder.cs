using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Encryption;
using Google.Protobuf.Collections;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Reads whole backups in no time. It shares only the envelopes with the product's readers, and paints the
/// layers from the bottom up.</summary>
/// <param name="find">Returns a file, or null.</param>
internal sealed class BackupDecoder(RepoAccess access, RepoOptions options, Func<string, byte[]?> find)
{
    private readonly Dictionary<(string Path, uint Offset), byte[]> _blobs = []; // looked up only
    private readonly byte[] _plain = new byte[options.ZoneBytes];

    public BackupCatalog CatalogAt(string path) => BackupCatalog.Parser.ParseFrom(Open(path));

    /// <exception cref="DamageException">A file is missing or damaged.</exception>
    public KnownBackup Read(SeriesFolder folder, CatalogEntry entry)
    {
        List<string> files = [];
        BackupManifest manifest = BackupManifest.Parser.ParseFrom(Open(Need(RepoFileKind.Manifest, entry.Manifest)));
        Contents contents = [];
        foreach (ManifestImage image in manifest.Images)
        {
            byte[] bytes = new byte[options.ZonesOf(image.SizeBytes) * options.ZoneBytes];
            List<ImageCipher> ciphers = Contents.CiphersOf(image);
            foreach (ZoneStack stack in image.Tables.SelectMany(table =>
                ZoneTable.Parser.ParseFrom(Open(Need(RepoFileKind.Table, table.File))).Zones))
            {
                foreach (LayerRef layer in stack.Layers)
                {
                    string[] packs = [.. layer.Packs.Select(use => Need(RepoFileKind.Pack, use.File))];
                    Paint(layer, packs, bytes, (int)(stack.Zone * options.ZoneBytes), ciphers);
                }
            }
            ciphers.ForEach(cipher => cipher.Dispose());
            string name = Contents.FirstName(image.Name);
            long[] sectors = Contents.Decode(name, bytes, isStored: false);
            contents[name] = sectors[..(int)(image.SizeBytes / Units.SectorBytes)];
        }
        return new KnownBackup(files[0], manifest, contents, files);

        string Need(RepoFileKind kind, FileRef file)
        {
            files.Add(folder.PathOf(RepoFileName.Of(kind, file)));
            return files[^1];
        }
    }

    /// <param name="start">Of the zone.</param>
    private void Paint(LayerRef layer, string[] packs, byte[] image, int start, List<ImageCipher> ciphers)
    {
        LayerIndex index = LayerIndex.Parser.ParseFrom(Open(layer, packs, layer.Index));
        List<List<int>> inherited = [.. index.Inherited.Select(one => OffsetsOf(one.Runs, start))];
        int end = start;
        foreach (FrameRef frame in index.Frames)
        {
            byte[] data = Open(layer, packs, frame.Blob);
            foreach ((int i, int at) in OffsetsOf(frame.Runs, end).Index())
            {
                Span<byte> block = image.AsSpan(at, Units.BlockBytes);
                data.AsSpan(i * Units.BlockBytes, Units.BlockBytes).CopyTo(block);
                _ = ciphers.ElementAtOrDefault(1 + inherited.FindIndex(one => one.Contains(at)))?.Decrypt(at, block);
                end = at + Units.BlockBytes;
            }
        }
        foreach (int at in OffsetsOf(index.Zeros, start)) { Array.Clear(image, at, Units.BlockBytes); }
    }

    private static List<int> OffsetsOf(RepeatedField<uint> runs, int at)
    {
        List<int> offsets = [];
        for (int i = 0; i < runs.Count; i += 2)
        {
            at += (int)runs[i] * Units.BlockBytes;
            for (int n = 0; n < runs[i + 1]; n++, at += Units.BlockBytes) { offsets.Add(at); }
        }
        return offsets;
    }

    private byte[] Get(string path) => find(path) ?? throw new DamageException(path, "missing");

    private byte[] Open(string path) => [.. Envelope.Open(access, path, [.. Get(path)])];

    private byte[] Open(LayerRef layer, string[] packs, BlobRef blob)
    {
        string path = packs[blob.Pack];
        if (_blobs.TryGetValue((path, blob.Offset), out byte[]? known)) { return known; }
        (byte[] file, int end) = (Get(path), (int)(blob.Offset + blob.Length));
        FileCipher cipher = new(access, layer.Packs[(int)blob.Pack].SealedAs is [_, ..] first ? first : path);
        int length = end > file.Length ? -1
            : cipher.Open(blob.Offset, file.AsSpan((int)blob.Offset..end).ToArray(), _plain);
        return _blobs[(path, blob.Offset)] = length >= 0 && Blobs.Matches(blob, _plain.AsSpan(0, length))
            ? _plain[..length] : throw new DamageException(path, "corrupt");
    }
}
