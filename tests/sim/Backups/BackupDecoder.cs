using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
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
            foreach (ZoneStack stack in image.Tables.SelectMany(table =>
                ZoneTable.Parser.ParseFrom(Open(Need(RepoFileKind.Table, table.File))).Zones))
            {
                foreach (LayerRef layer in stack.Layers)
                {
                    Paint(layer, [.. layer.Packs.Select(use => Need(RepoFileKind.Pack, use.File))],
                        bytes.AsSpan((int)(stack.Zone * options.ZoneBytes), (int)options.ZoneBytes));
                }
            }
            string name = Contents.FirstName(image.Name);
            contents[name] = Contents.Decode(name, bytes, isStored: true)[..(int)(image.SizeBytes / Units.SectorBytes)];
        }
        return new KnownBackup(files[0], manifest, contents, files);

        string Need(RepoFileKind kind, FileRef file)
        {
            files.Add(folder.PathOf(RepoFileName.Of(kind, file)));
            return files[^1];
        }
    }

    private void Paint(LayerRef layer, string[] packs, Span<byte> zone)
    {
        LayerIndex index = LayerIndex.Parser.ParseFrom(Open(layer, packs, layer.Index));
        int at = 0;
        foreach (FrameRef frame in index.Frames)
        {
            at = Paint(frame.Runs, at, Open(layer, packs, frame.Blob), zone);
        }
        _ = Paint(index.Zeros, 0, null, zone);
    }

    private static int Paint(RepeatedField<uint> runs, int at, byte[]? data, Span<byte> zone)
    {
        for (int i = 0, from = 0; i < runs.Count; i += 2)
        {
            at += (int)runs[i] * Units.BlockBytes;
            Span<byte> run = zone.Slice(at, (int)runs[i + 1] * Units.BlockBytes);
            if (data is null) { run.Clear(); } else { data.AsSpan(from, run.Length).CopyTo(run); }
            (at, from) = (at + run.Length, from + run.Length);
        }
        return at;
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
