using System;
using System.Globalization;
using System.IO;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Fastblock.Native.IoUring;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>The published executable on the oldest kernel that it supports, in a guest
/// under software emulation.</summary>
[Collection(E2eCollection.Guests)]
public sealed class KernelGuestTests
{
    /// <summary>As guest.sh says it: most often, no 6.1 kernel can be had.</summary>
    private const int NotPossibleHere = 77;

    /// <summary>Goal: nothing that is newer than Linux 6.1 is needed. Method: guest.sh starts a whole
    /// cluster there, on a file system with O_DIRECT, runs a verified benchmark and stops it; the OSDs' log
    /// says what the ring fell back to. Beside that, the kernel's dm-crypt reads an encrypted image.</summary>
    [Needs("qemu-system-x86_64", "busybox", "cpio", "mkfs.ext4", "dmsetup")]
    public void A_cluster_works_in_a_kernel_6_1_guest()
    {
        string ciphertext = Path.GetTempFileName();
        (byte[] plain, byte[] stored, string key) = EncryptionTests.WholeImage();
        File.WriteAllBytes(ciphertext, stored);
        CommandResult result = Shell.Run("env", $"FASTBLOCK_CIPHERTEXT={ciphertext}", $"FASTBLOCK_DATA_KEY={key}",
            "bash", RepositoryFiles.PathOf("tests", "e2e", "guest", "guest.sh"), Binary.Path);
        File.Delete(ciphertext);
        Assert.SkipWhen(result.Code == NotPossibleHere, result.Error.Trim());
        string text = result.Ok().Output;
        Assert.Matches("(?m)^guest: kernel 6\\.1\\.", text);
        Assert.Contains($"guest: dm-crypt read {Convert.ToHexStringLower(SHA256.HashData(plain))}", text,
            StringComparison.Ordinal);
        foreach (string step in (string[])["vstart", "bench", "stop"])
        {
            Assert.True(text.Contains($"guest: {step} exit 0", StringComparison.Ordinal), $"{step}\n{text}");
        }
        Match verified = Regex.Match(text, "\"verified_blocks\": ([0-9]+)");
        Assert.True(verified.Success && int.Parse(verified.Groups[1].Value, CultureInfo.InvariantCulture) > 0, text);

        MatchCollection rings = Regex.Matches(text, "device by O_DIRECT; io_uring with (.*)");
        Assert.Equal(3, rings.Count);
        foreach (Match ring in rings)
        {
            Assert.Contains(nameof(UringSetup.SingleIssuer), ring.Value, StringComparison.Ordinal);
            Assert.DoesNotContain(nameof(UringSetup.NoSqArray), ring.Value, StringComparison.Ordinal); // 6.6
        }
    }
}
