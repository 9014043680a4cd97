using System;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Xunit;

namespace Fastblock.Tests.Unit.Native.OpenSsl;

/// <summary>The calls into OpenSSL against published test vectors.</summary>
public sealed class CryptographyTests
{
    [Fact]
    public void Aes_gcm_gives_the_tag_of_the_specification()
    {
        // McGrew and Viega, The Galois/Counter Mode of Operation, test case 4
        byte[] key = Convert.FromHexString("feffe9928665731c6d6a8f9467308308");
        byte[] nonce = Convert.FromHexString("cafebabefacedbaddecaf888");
        byte[] plain = Convert.FromHexString("d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a72"
            + "1c3c0c95956809532fcf0e2449a6b525b16aedf5aa0de657ba637b39");
        byte[] also = Convert.FromHexString("feedfacedeadbeeffeedfacedeadbeefabaddad2");
        byte[] secret = new byte[plain.Length], tag = new byte[AesGcm.TagBytes], again = new byte[plain.Length];
        using AesGcm seals = new(key, decrypts: false), opens = new(key, decrypts: true);
        seals.Begin(nonce);
        seals.Authenticate(also.AsSpan(0, 7));
        seals.Authenticate(also.AsSpan(7));
        seals.Transform(plain.AsSpan(0, 16), secret);
        seals.Transform(plain.AsSpan(16), secret.AsSpan(16));
        seals.Finish(tag);
        Assert.Equal("42831ec2217774244b7221b784d0d49ce3aa212f2c02a4e035c17e2329aca12e"
            + "21d514b25466931c7d8f6a5aac84aa051ba30b396a0aac973d58e091", Convert.ToHexStringLower(secret));
        Assert.Equal("5bc94fbc3221a5db94fae95ae7121a47", Convert.ToHexStringLower(tag));
        for (int flipped = -1; flipped < tag.Length; flipped++)
        {
            if (flipped >= 0) { tag[flipped] ^= 1; }
            opens.Begin(nonce);
            opens.Authenticate(also);
            opens.Transform(secret, again);
            Assert.Equal(flipped < 0, opens.Matches(tag));
            Assert.Equal(plain, again);
            if (flipped >= 0) { tag[flipped] ^= 1; }
        }
    }

    [Fact]
    public void Aes_xts_encrypts_a_sector_as_the_standard_does()
    {
        // IEEE 1619-2007, vector 10: data unit ff, 512 bytes 00 01 02 ...
        byte[] key = Convert.FromHexString("2718281828459045235360287471352662497757247093699959574966967627"
            + "3141592653589793238462643383279502884197169399375105820974944592");
        byte[] plain = new byte[512], secret = new byte[512], again = new byte[512];
        for (int i = 0; i < plain.Length; i++) { plain[i] = (byte)(i & 0xff); }
        using AesXts encrypts = new(key, decrypts: false), decrypts = new(key, decrypts: true);
        encrypts.Transform(0xff, plain, secret);
        Assert.Equal("1c3b3a102f770386e4836c99e370cf9bea00803f5e482357a4ae12d414a3e63b",
            Convert.ToHexStringLower(secret.AsSpan(0, 32)));
        decrypts.Transform(0xff, secret, again);
        Assert.Equal(plain, again);
    }

    [Fact]
    public void Keys_are_derived_as_in_the_rfcs()
    {
        Span<byte> key = stackalloc byte[32], longer = stackalloc byte[42];
        // RFC 5869, test case 1
        Digest.HkdfExtract(DigestKind.Sha256, Repeated(0x0b, 22), Convert.FromHexString("000102030405060708090a0b0c"),
            key);
        Assert.Equal("077709362c2e32df0ddc3f0dc47bba6390b6c73bb50f9c3122ec844ad7c2b3e5",
            Convert.ToHexStringLower(key));
        Digest.HkdfExpand(DigestKind.Sha256, key, Convert.FromHexString("f0f1f2f3f4f5f6f7f8f9"), longer);
        Assert.Equal("3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf34007208d5b887185865",
            Convert.ToHexStringLower(longer));
        // RFC 7914, section 11
        Digest.Pbkdf2(DigestKind.Sha256, "passwd"u8, "salt"u8, 1, key);
        Assert.Equal("55ac046e56e3089fec1691c22544b605f94185216dde0465e68b9d57c20dacbc",
            Convert.ToHexStringLower(key));
        Digest.Compute(DigestKind.Sha256, "abc"u8, key);
        Assert.Equal("ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
            Convert.ToHexStringLower(key));
    }

    [Fact]
    public void Signatures_are_those_of_rfc_8032()
    {
        // section 7.1, test 2
        SigningKey key = new(Convert.FromHexString("4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb"));
        Assert.Equal("3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c",
            Convert.ToHexStringLower(key.Public.ToBytes()));
        byte[] signature = key.Sign([0x72]);
        Assert.Equal("92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da"
            + "085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00", Convert.ToHexStringLower(signature));
        Assert.True(SigningKey.Verifies(key.Public, [0x72], signature));
        Assert.False(SigningKey.Verifies(key.Public, [0x73], signature));
        signature[5] ^= 1;
        Assert.False(SigningKey.Verifies(key.Public, [0x72], signature));
    }

    [Fact]
    public void A_certificate_holds_its_name_and_key_and_shows_its_signer()
    {
        SigningKey authority = SigningKey.Create(KernelSecrets.Instance);
        SigningKey node = SigningKey.Create(KernelSecrets.Instance);
        Certificate made = Certificate.Sign(authority, "a cluster", node.Public, "osd.3", 7);
        Assert.Equal(made.Der, Certificate.Sign(authority, "a cluster", node.Public, "osd.3", 7).Der);
        Certificate? read = Certificate.TryRead(made.Der);
        Assert.NotNull(read);
        Assert.Equal(("osd.3", "a cluster", node.Public), (read.Name, read.Issuer, read.Key));
        Assert.True(read.IsSignedBy(authority.Public));
        Assert.False(read.IsSignedBy(node.Public));
        for (int i = 0; i < made.Der.Length; i++)
        {
            byte[] changed = (byte[])made.Der.Clone();
            changed[i] ^= 0x10;
            Assert.False(Certificate.TryRead(changed)?.IsSignedBy(authority.Public) ?? false);
        }
    }

    [Fact]
    public void A_failure_is_told_in_words()
    {
        Assert.Null(OpenSslLibrary.WhyMissing);
        Assert.Null(SharedLibrary.TryOpen("libthere-is-none.so.9", out string whyNot));
        Assert.Contains("libthere-is-none.so.9", whyNot, StringComparison.Ordinal);
        Assert.Null(Certificate.TryRead(Encoding.ASCII.GetBytes("no certificate")));
    }

    /// <summary>In FIPS mode, OpenSSL 3.5 knows X25519 as little as this group.</summary>
    [Fact]
    public void A_key_exchange_that_is_not_offered_is_found_before_the_first_handshake()
    {
        Assert.Equal("X25519", OpenSslProbe.FindForbidden(OpenSslLibrary.Api, "none\0"u8));
        Assert.Equal("", OpenSslLibrary.TakeError());
    }

    private static byte[] Repeated(byte value, int count)
    {
        byte[] bytes = new byte[count];
        Array.Fill(bytes, value);
        return bytes;
    }
}
