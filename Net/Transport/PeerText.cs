using System;
using System.Text;

namespace Fastblock.Net.Transport;

/// <summary>Text that a peer has sent.</summary>
internal static class PeerText
{
    /// <summary>Makes it fit for a log line.</summary>
    public static string Printable(ReadOnlySpan<byte> text)
    {
        char[] characters = Encoding.UTF8.GetString(text).ToCharArray();
        for (int i = 0; i < characters.Length; i++)
        {
            if (char.IsControl(characters[i])) { characters[i] = '?'; }
        }
        return new string(characters);
    }
}
