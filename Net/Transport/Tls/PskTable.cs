using System;
using System.Collections.Generic;

namespace Fastblock.Net.Transport.Tls;

/// <summary>Secrets from a file with a line NAME:HEX for each client, as psktool writes it. Immutable.</summary>
internal sealed class PskTable : IPskSource
{
    private readonly Dictionary<string, PskSecret> _secrets;

    private PskTable(Dictionary<string, PskSecret> secrets) => _secrets = secrets;

    /// <summary>Takes the lines that are right.</summary>
    /// <param name="whyNot">What is wrong with the text; empty = nothing.</param>
    public static PskTable Parse(string text, out string whyNot)
    {
        whyNot = "";
        Dictionary<string, PskSecret> secrets = [];
        string[] lines = text.Split('\n');
        for (int i = 0; i < lines.Length; i++)
        {
            string line = lines[i].Trim();
            if (line.Length == 0) { continue; }
            int colon = line.LastIndexOf(':');
            byte[]? key = colon > 0 ? TryReadKey(line.AsSpan(colon + 1)) : null;
            if ((key is null || !secrets.TryAdd(line[..colon], new PskSecret(key))) && whyNot.Length == 0)
            {
                // the line itself may hold a secret
                whyNot = $"line {i + 1} must be NAME:KEY, with a new name and a key of 16 to "
                    + $"{PskSecret.KeyBytesMax} bytes in hexadecimal digits";
            }
        }
        if (secrets.Count == 0 && whyNot.Length == 0) { whyNot = "there is no key in it"; }
        return new PskTable(secrets);
    }

    public PskSecret? Find(string identity) => _secrets.GetValueOrDefault(identity);

    private static byte[]? TryReadKey(ReadOnlySpan<char> digits)
    {
        byte[] key = new byte[digits.Length / 2];
        bool isRead = key.Length is >= 16 and <= PskSecret.KeyBytesMax && digits.Length % 2 == 0
            && Convert.FromHexString(digits, key, out _, out _) == System.Buffers.OperationStatus.Done;
        return isRead ? key : null;
    }
}
