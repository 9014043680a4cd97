using System;
using System.Linq;
using Fastblock.Native.OpenSsl;
using Fastblock.Roles.Nvmf.Auth;
using Fastblock.Roles.Shared.HostKeys;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf.Auth;

/// <summary>Keys and answers as other programs compute them: the expected values come from Python's hashlib and hmac,
/// the text of the first TLS key from libnvme's tests.</summary>
public sealed class SecretTests
{
    private const string Host = "nqn.2014-08.org.nvmexpress:uuid:6fa459ea-ee8a-4ca4-894e-db77e160355e";
    private const string Subsystem = "nqn.2026-01.io.fastblock:11111111:db";

    [Theory]
    [InlineData("DHHC-1:00:AAcOFRwjKjE4P0ZNVFtiaXB3foWMk5qhqK+2vcTL0tk/PUPo:", 0,
        "52fc1a09ba27401964f409e2a7ce34908f99305afaf8cb5f79c75b0f6dd27ee7",
        "0b323d64cca439dca074f52ac9e01652217c6e263775037722245bc6bbaacf99")]
    [InlineData("DHHC-1:01:AQgPFh0kKzI5QEdOVVxjanF4f4aNlJuiqbC3vsXM09pl1OOC:", 0,
        "7afe78ad0e87a1451f86636732828fbbbbc2c55d94fbbd3340d7bcbfcbbf7ecf5757e055236efe0055592e9074b12487",
        "1df2843a68547950d3adc6b695e7568e1ad33a84eedea1586fbbc0a345c502f235733b5b913e1c20589f5e48c5fb0cb0")]
    [InlineData("DHHC-1:02:AgkQFx4lLDM6QUhPVl1ka3J5gIeOlZyjqrG4v8bN1Nvi6fD3/gUMExohKC82PURLIrqU+w==:", 256,
        "167dc6389779fd2b8346c32becca79be514ac957fceb5fe90098bb4f8d898f25"
            + "450ac5b0466918878d8427f005a65b277220e70cd4e26534dacbe5a4fae3a7ee",
        "7374fa64f1e9ed7793d53af0a9fd188fbd6309e28ea41522f59106adb33e69ed"
            + "9260cf3b6b55919381194407c532c60bb41d212e3b1c9bfc054372ec00f540c5")]
    [InlineData("DHHC-1:03:AwoRGB8mLTQ7QklQV15lbHN6gYiPlp2kq7K5wMfO1dzj6vH4/wYNFBsiKTA3PkVMU1phaG92"
        + "fYSLkpmgp661vPDs2cs=:", 256, "540924be31d5a731d0e55fc6add2bb3a0c09ccd6d2873ae7c7423a6602e22af1",
        "2033e4b22bd29d9b2e6a756832d1a2c556361afe0ada9b81d3446a9fa0470ce1")]
    public void Answers_are_those_of_the_specification(string secret, int sharedBytes, string host, string controller)
    {
        Assert.Null(ChapSecret.Read(secret, out ChapSecret? read));
        byte[] shared = [.. Enumerable.Range(0, sharedBytes).Select(one => (byte)one)];
        byte[] answer = new byte[host.Length / 2];
        byte[] challenge = [.. Enumerable.Range(100, answer.Length).Select(one => (byte)one)];
        ChapAnswer.Compute((DigestKind)answer.Length, read!.KeyOf(Host), challenge, 0x01020304, 0xA1B2,
            ChapAnswer.OfHost, Host, Subsystem, shared, answer);
        Assert.Equal(host, Convert.ToHexStringLower(answer));
        ChapAnswer.Compute((DigestKind)answer.Length, read.KeyOf(Subsystem), challenge, 0x01020304, 0xA1B2,
            ChapAnswer.OfController, Subsystem, Host, shared, answer);
        Assert.Equal(controller, Convert.ToHexStringLower(answer));
    }

    [Theory]
    [InlineData("NVMeTLSkey-1:01:VRLbtnN9AQb2WXW3c9+wEf/DRLz0QuLdbYvEhwtdWwNf9LrZ:", "01",
        "9c95c0f5cad69f54be4574c9f41a74f2b15aa692d7d2c29460a4e390e058c6cb",
        "b6e31bb672dcb1e62f02a747bf7f1b508d3461928bb2bbfde9a802b64f2901f7")]
    [InlineData("NVMeTLSkey-1:00:VRLbtnN9AQb2WXW3c9+wEf/DRLz0QuLdbYvEhwtdWwNf9LrZ:", "01",
        "5512dbb6737d0106f65975b773dfb011ffc344bcf442e2dd6d8bc4870b5d5b03",
        "be26b7c33449f0698af5284de26dee51b047dd680a7b9bc34f29d42c141a9878")]
    [InlineData("NVMeTLSkey-1:02:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8gISIjJCUmJygpKissLS4vcSEgBQ==:", "02",
        "69b2d0370f9f72df3a41f7b4c9fa9d9254f8050037bac15d598ab45bc0c7e075b0b8cad37c18aa3ba846a1aadb872284",
        "fceea50c65e199272614ed784aaec1fb3ff45f79d3fe1164f8dca6442e3418d69d6d384c5e081b5de09c0157b56d0fb2")]
    public void Tls_keys_are_those_of_the_specification(string key, string digest, string retained, string derived)
    {
        Assert.Null(TlsSecret.Read(key, out TlsSecret? read));
        Assert.Equal(retained, Convert.ToHexStringLower(read!.RetainedOf(Host)));
        Assert.Equal(derived, Convert.ToHexStringLower(read.KeyOf(Host, $"NVMe0R{digest} {Host} {Subsystem}")));
    }

    [Theory]
    [InlineData("DHHC-1:00:AAcOFRwjKjE4P0ZNVFtiaXB3foWMk5qhqK+2vcTL0tk/PUPo", "does not look like")]
    [InlineData("NVMeTLSkey-1:01:VRLbtnN9AQb2WXW3c9+wEf/DRLz0QuLdbYvEhwtdWwNf9LrZ:", "does not look like")]
    [InlineData("DHHC-1:04:AAcOFRwjKjE4P0ZNVFtiaXB3foWMk5qhqK+2vcTL0tk/PUPo:", "00 to 03")]
    [InlineData("DHHC-1:00:AAcOFRwjKjE4P0ZNVFtiaXB3foWMk5qhqK+2vcTL0tk/PUPp:", "checksum")]
    [InlineData("DHHC-1:00:AAcOFRwjKjE4P0ZNVFtiaXB3foWMk5qhqK+2vcTL0tk/:", "cut short")]
    [InlineData("", "does not look like")]
    public void A_damaged_secret_is_named(string text, string wrong)
    {
        Assert.Contains(wrong, ChapSecret.Read(text, out _), StringComparison.Ordinal);
        Assert.NotNull(TlsSecret.Read(text.Replace("NVMe", "nvme", StringComparison.Ordinal), out _));
    }

    /// <summary>Values that make the shared secret known to everybody, or do not belong to the group.</summary>
    [Fact]
    public void Diffie_hellman_takes_no_value_that_gives_the_secret_away()
    {
        using DiffieHellman one = new(2048), other = new(2048);
        Assert.Equal(one.TryDerive(other.Public), other.TryDerive(one.Public));
        byte[] value = new byte[one.Public.Length];
        Assert.Null(one.TryDerive(value));
        value[^1] = 1;
        Assert.Null(one.TryDerive(value));
        Array.Fill(value, (byte)0xFF); // beyond the prime
        Assert.Null(one.TryDerive(value));
        Assert.Null(one.TryDerive(other.Public.AsSpan(1)));
    }
}
