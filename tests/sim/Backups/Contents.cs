using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>The images of a volume by their first names, each with the number of the write in every sector.</summary>
internal sealed class Contents() : SortedDictionary<string, long[]>(StringComparer.Ordinal)
{
    /// <summary>Images of this name are encrypted.</summary>
    public const string Secret = "secret";

    /// <summary>An encrypted clone with the key of <see cref="Secret"/>, and its parent, if that is encrypted, too.
    /// </summary>
    public const string Sealed = "sealed", Middle = "middle";

    /// <summary>The image that all stamps name. Their write numbers tell images apart.</summary>
    public const ulong Family = 1;

    private static readonly DataKey Key = KeyFrom(0), MiddleKey = KeyFrom(100);

    public static OneImageKey Keyring { get; } = new(Key);

    public static DataKey KeyOf(string name) => name == Middle ? MiddleKey : Key;

    /// <summary>A rename changes only the part behind the dot.</summary>
    public static string FirstName(string image) => image.Split('.')[0];

    /// <summary>Returns the ciphers of an image and of its encrypted ancestors.</summary>
    public static List<ImageCipher> CiphersOf(ManifestImage image)
    {
        List<DataKey> keys = image.Cipher == 0 ? [] : [Key];
        foreach (ManifestAncestor ancestor in image.Ancestors.Where(one => !one.WrappedKey.IsEmpty))
        {
            keys.Add(ParentKey.Unwrap(ancestor.WrappedKey.Span, keys[^1])!);
        }
        return keys.ConvertAll(key => new ImageCipher(key));
    }

    /// <param name="isStored">True if the bytes of an encrypted image are still ciphertext.</param>
    public static long[] Decode(string name, byte[] bytes, bool isStored)
    {
        if (isStored && name is Secret or Sealed)
        {
            using ImageCipher cipher = new(Key);
            _ = cipher.Decrypt(0, bytes);
        }
        long[] values = new long[bytes.Length / Units.SectorBytes];
        for (int i = 0; i < values.Length; i++)
        {
            Span<byte> sector = bytes.AsSpan(i * Units.SectorBytes, Units.SectorBytes);
            if (!Stamp.TryRead(sector, Family, i, out values[i])) { values[i] = -1; }
        }
        return values;
    }

    /// <param name="sectors">Null = the image leaves.</param>
    public Contents With(string name, long[]? sectors)
    {
        Contents copy = [];
        foreach ((string key, long[] value) in this) { copy[key] = value; }
        if (sectors is null) { copy.Remove(name); } else { copy[name] = sectors; }
        return copy;
    }

    /// <returns>Null if the members, each size and each sector are those of one of two states.</returns>
    public string? WhyNot(Contents one, Contents other)
    {
        if (!Keys.SequenceEqual(one.Keys) && !Keys.SequenceEqual(other.Keys))
        {
            return $"it has the images {string.Join(' ', Keys)}, not {string.Join(' ', one.Keys)}";
        }
        foreach ((string name, long[] found) in this)
        {
            long[] first = one.GetValueOrDefault(name) ?? other[name], second = other.GetValueOrDefault(name) ?? first;
            if (found.Length != first.Length && found.Length != second.Length)
            {
                return $"{name} has {found.Length} sectors, not {first.Length}";
            }
            for (int i = 0; i < found.Length; i++)
            {
                if ((i < first.Length && found[i] == first[i]) || (i < second.Length && found[i] == second[i]))
                {
                    continue;
                }
                return $"sector {i} of {name} holds {found[i]}, not {first.ElementAtOrDefault(i)}";
            }
        }
        return null;
    }

    public void RequireEqual(Contents expected, string what)
    {
        if (WhyNot(expected, expected) is { } why) { throw new SimFailure($"{what} has wrong data: {why}"); }
    }

    private static DataKey KeyFrom(int first) =>
        new([.. Enumerable.Range(first, DataKey.SizeBytes).Select(i => (byte)i)]);
}
