using System;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.HostKeys;
using Xunit;

namespace Fastblock.Tests.Unit.Base;

/// <summary>Goal: base64 that a release has accepted is still accepted, with the same bytes.</summary>
public sealed class Base64TextTests
{
    [Theory]
    [InlineData("", "")]
    [InlineData("YWJj", "abc")]
    [InlineData("YWI=", "ab")]
    [InlineData("YWL=", "ab")]
    [InlineData("YQ==", "a")]
    [InlineData("Yf==", "a")]
    [InlineData(" Yf\n= =\r\n", "a")]
    [InlineData("Yf=", null)]
    [InlineData("Y===", null)]
    [InlineData("====", null)]
    [InlineData("Y!==", null)]
    [InlineData("YQ==YQ==", null)]
    public void Only_the_unused_bits_are_ignored(string text, string? expected)
    {
        byte[] bytes = new byte[8];
        Assert.Equal(expected,
            Base64Text.TryDecode(text, bytes, out int length) ? Encoding.ASCII.GetString(bytes, 0, length) : null);
    }

    [Theory]
    [InlineData(48)]
    [InlineData(64)]
    public void An_NVMe_secret_with_unused_bits_is_read(int bytes)
    {
        byte[] secret = new byte[bytes];
        char[] text = SecretText.Write("DHHC-1", 0, secret).ToCharArray();
        text[Array.IndexOf(text, '=') - 1]++;
        Assert.Null(SecretText.Read(new string(text), "DHHC-1", out _, out byte[] read));
        Assert.Equal(secret, read);
    }
}
