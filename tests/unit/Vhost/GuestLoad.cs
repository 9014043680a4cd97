using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Tests.Unit.Client;
using Xunit;

namespace Fastblock.Tests.Unit.Vhost;

/// <summary>A guest that uses its disk: random requests, cut into descriptors anywhere, none of them over a range that
/// another one is working on. It knows what must be on the disk.</summary>
internal sealed class GuestLoad(GuestRig rig, RingDriver driver, int imageBytes, ulong seed, string serial = "disk")
{
    /// <summary>One of them lies across the border of the two regions.</summary>
    private const int AreasAt = (1 << 20) + 0x8000;
    private const int AreaBytes = 128 << 10;
    private const int Areas = 32;
    private const int DataAt = 4096;
    private const int MaxSectors = 64;

    private static readonly BlkType[] Types =
    [
        BlkType.Read, BlkType.Read, BlkType.Read, BlkType.Write, BlkType.Write, BlkType.Write, BlkType.Flush,
        BlkType.GetId, BlkType.Discard, BlkType.WriteZeroes,
    ];

    private sealed record Request(BlkType Type, int Sector, int Sectors, byte[] Data);

    private readonly Prng _prng = new(seed);
    private readonly Request?[] _requests = new Request?[Areas];

    /// <summary>What the disk holds.</summary>
    public byte[] Model { get; } = new byte[imageBytes];

    public int InFlight { get; private set; }
    public int Done { get; private set; }

    public bool OnlyReads { get; init; }

    /// <summary>Makes one request available, if there is room for it.</summary>
    public bool TrySubmit()
    {
        int area = Array.IndexOf(_requests, null);
        if (area < 0) { return false; }
        BlkType type = OnlyReads ? BlkType.Read : Types[_prng.Below(Types.Length)];
        bool hasRange = type is not (BlkType.Flush or BlkType.GetId);
        int sectors = hasRange ? 1 + _prng.Below(MaxSectors) : 0;
        int sector = hasRange ? _prng.Below((Model.Length / 512) - sectors) : 0;
        if (hasRange && Array.Exists(_requests, other => other is not null && other.Sector < sector + sectors
            && sector < other.Sector + other.Sectors))
        {
            return false;
        }
        byte[] data = new byte[type switch
        {
            BlkType.Read or BlkType.Write => sectors * 512,
            BlkType.GetId => BlkDevice.SerialBytes,
            BlkType.Discard or BlkType.WriteZeroes => 16,
            _ => 0,
        }];
        bool toDevice = type is BlkType.Write or BlkType.Discard or BlkType.WriteZeroes;
        if (type == BlkType.Write) { data = ClientBench.Pattern(data.Length, _prng.Below(1 << 30)); }
        if (type is BlkType.Discard or BlkType.WriteZeroes)
        {
            BinaryPrimitives.WriteInt64LittleEndian(data, sector);
            BinaryPrimitives.WriteInt32LittleEndian(data.AsSpan(8), sectors);
            BinaryPrimitives.WriteInt32LittleEndian(data.AsSpan(12), type == BlkType.WriteZeroes ? _prng.Below(2) : 0);
        }
        int at = AreasAt + (area * AreaBytes);
        Span<byte> header = stackalloc byte[16];
        BinaryPrimitives.WriteUInt32LittleEndian(header, (uint)type);
        BinaryPrimitives.WriteInt64LittleEndian(header[8..], type is BlkType.Read or BlkType.Write ? sector : 0);
        // Header and data to the device are one run of bytes, data from it and the status another.
        int readable = 16 + (toDevice ? data.Length : 0), writable = 1 + (toDevice ? 0 : data.Length);
        Span<byte> memory = rig.Span(at + DataAt, readable + writable);
        memory.Fill(0xEE);
        header.CopyTo(memory);
        if (toDevice) { data.CopyTo(memory[16..]); }
        List<(int, int, bool)> pieces = [];
        Cut(pieces, at + DataAt, readable, isWritable: false);
        Cut(pieces, at + DataAt + readable, writable, isWritable: true);
        if (!driver.TryAdd(area, pieces)) { return false; }
        _requests[area] = new Request(type, sector, sectors, data);
        InFlight++;
        return true;
    }

    /// <summary>Takes back what has ended and checks it.</summary>
    public void Reap()
    {
        while (driver.TryTake(out int area, out uint length))
        {
            Assert.InRange(area, 0, Areas - 1);
            Request request = _requests[area] ?? throw new InvalidOperationException("a request came back twice");
            _requests[area] = null;
            InFlight--;
            Done++;
            bool toDevice = request.Type is BlkType.Write or BlkType.Discard or BlkType.WriteZeroes;
            Span<byte> answer = rig.Span(AreasAt + (area * AreaBytes) + DataAt + 16
                + (toDevice ? request.Data.Length : 0), toDevice ? 1 : request.Data.Length + 1);
            Assert.Equal((byte)BlkStatus.Ok, answer[^1]);
            Assert.Equal((uint)answer.Length, length);
            Span<byte> place = Model.AsSpan(request.Sector * 512, request.Sectors * 512);
            switch (request.Type)
            {
                case BlkType.Read:
                    Assert.True(place.SequenceEqual(answer[..^1]),
                        $"read of {request.Sectors} sectors at {request.Sector}");
                    break;
                case BlkType.Write:
                    request.Data.CopyTo(place);
                    break;
                case BlkType.GetId:
                    Assert.Equal(serial, System.Text.Encoding.UTF8.GetString(answer[..serial.Length]));
                    break;
                case BlkType.Discard or BlkType.WriteZeroes:
                    place.Clear();
                    break;
            }
        }
    }

    private void Cut(List<(int, int, bool)> pieces, int at, int length, bool isWritable)
    {
        while (length > 0)
        {
            int take = pieces.Count > 6 || _prng.Below(3) == 0 ? length : 1 + _prng.Below(length);
            pieces.Add((at, take, isWritable));
            at += take;
            length -= take;
        }
    }
}
