using System;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Store;

/// <summary>The file of 'fastblock mon backup': docs/internals/on-disk-format.md "Backup of the monitors".</summary>
internal static class BackupFile
{
    public const int MaxBytes = 1 << 30;

    private const uint Version = 1;
    private const int HeadBytes = 16;

    public static ReadOnlySpan<byte> Magic => "FSTBBKUP"u8;

    public static byte[] Encode(MonBackup backup)
    {
        byte[] file = new byte[HeadBytes + backup.CalculateSize()];
        Magic.CopyTo(file);
        BinaryPrimitives.WriteUInt32LittleEndian(file.AsSpan(8), Version);
        backup.WriteTo(file.AsSpan(HeadBytes));
        BinaryPrimitives.WriteUInt32LittleEndian(file.AsSpan(12), Crc32C.Compute(file.AsSpan(HeadBytes)));
        return file;
    }

    /// <summary>Reads a file, and checks that a monitor could start with each of its records.</summary>
    /// <param name="cluster">The cluster's record in the backup.</param>
    public static bool TryDecode(ReadOnlySpan<byte> file, out MonBackup backup,
        [NotNullWhen(true)] out ClusterInfo? cluster, out string whyNot)
    {
        (backup, cluster) = (new MonBackup(), null);
        whyNot = file.Length < HeadBytes || !file.StartsWith(Magic) ? "it is no file of 'fastblock mon backup'"
            : BinaryPrimitives.ReadUInt32LittleEndian(file[8..]) != Version ? "a newer version has written it"
            : BinaryPrimitives.ReadUInt32LittleEndian(file[12..]) != Crc32C.Compute(file[HeadBytes..])
                || !ProtoReader.TryParse(MonBackup.Parser, file[HeadBytes..], out backup)
            ? "it is damaged, or was not copied whole" : "";
        if (whyNot.Length > 0) { return false; }
        whyNot = "it has records that this version cannot read";
        MonStore store = new();
        foreach (MapEntry entry in backup.Entries)
        {
            if (!MonDisk.CanHold(new StoreChange { Key = entry.Key, Value = entry.Value })
                || !store.TryLoad(entry.Key, new StoreValue(entry.Value.ToByteArray(), entry.Revision)))
            {
                return false;
            }
        }
        cluster = store.Map.Cluster;
        return cluster?.FindMon(new MonId(backup.MonId)) is not null && backup.MonSecret.Length is 0 or 32;
    }
}
