using System;

namespace Fastblock.Native.Base;

/// <summary>Decodes base64 from people and other programs. The last digit before the padding has unused bits. The
/// runtime's decoder requires zeros there, but the tools of Linux and our own releases accept any.</summary>
internal static class Base64Text
{
    private const string Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    public static bool TryDecode(string text, Span<byte> bytes, out int length)
    {
        char[] copy = text.ToCharArray();
        int last = copy.AsSpan().LastIndexOfAnyExcept("= \t\r\n");
        int value = last < 0 ? -1 : Digits.IndexOf(copy[last], StringComparison.Ordinal);
        int unusedBits = 2 * Math.Min(2, copy.AsSpan(last + 1).Count('='));
        if (value >= 0) { copy[last] = Digits[value >> unusedBits << unusedBits]; }
        bool isValid = Convert.TryFromBase64Chars(copy, bytes, out length);
        Array.Clear(copy); // it may be a secret
        return isValid;
    }
}
