using System;
using System.Buffers;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Google.Protobuf;

namespace Fastblock.Roles.Worker.Writing;

/// <summary>Collects blobs in memory, and uploads them as packs of about one size.
///
/// Invariant: the length of the open pack is the sum of its parts, since that gives each blob its offset.</summary>
internal sealed class PackWriter(NewFiles files, int packBytes)
{
    /// <summary>Most memory that is taken at a time. Small packs take less.</summary>
    private const int ChunkBytes = (int)(4 * Units.MiB);

    private List<ReadOnlyMemory<byte>> _parts = [];
    private List<byte[]> _chunks = [];
    private Memory<byte> _free;
    private RepoFileName _name;
    private int _length;

    /// <summary>Null while no pack is open.</summary>
    private FileCipher? _cipher;

    /// <summary>Adds a compressed blob, and notes its pack in its layer.</summary>
    public async ReactorTask<BlobRef> AddAsync(LayerRef layer, ReadOnlyMemory<byte> packed, byte[] hash)
    {
        if (_length + packed.Length + AesGcm.TagBytes > packBytes) { await FlushAsync(); }
        if (_cipher is null)
        {
            _name = files.NewName(RepoFileKind.Pack);
            _cipher = new FileCipher(files.Repo.Access, files.Folder.PathOf(_name));
            _parts = [Envelope.HeaderOf(0)];
            _length = Envelope.HeaderBytes;
        }
        int offset = _length;
        int length = packed.Length + _cipher.TagBytes;
        if (_free.Length < length)
        {
            _chunks.Add(ArrayPool<byte>.Shared.Rent(Math.Max(length, Math.Min(_length, ChunkBytes))));
            _free = _chunks[^1];
        }
        _cipher.Seal(offset, packed.Span, _free.Span[..length]);
        _parts.Add(_free[..length]);
        _free = _free[length..];
        _length += length;

        if (layer.Packs is not [.., PackUse last] || RepoFileName.Of(RepoFileKind.Pack, last.File) != _name)
        {
            layer.Packs.Add(new PackUse { File = _name.ToRef() });
        }
        layer.Packs[^1].End = (uint)_length;
        return new BlobRef
        {
            Pack = (uint)layer.Packs.Count - 1,
            Offset = (uint)offset,
            Length = (uint)length,
            Sha256 = ByteString.CopyFrom(hash),
        };
    }

    /// <summary>Ends the open pack, and begins its upload.</summary>
    public ReactorTask FlushAsync()
    {
        if (_cipher is null) { return ReactorTask.Completed; }
        Invariant.Require(_parts.Sum(part => part.Length) == _length);
        List<ReadOnlyMemory<byte>> parts = _parts;
        List<byte[]> chunks = _chunks;
        _cipher = null;
        _parts = [];
        _chunks = [];
        _free = default;
        _length = 0;
        return files.AddPackAsync(_name, parts, chunks);
    }
}
