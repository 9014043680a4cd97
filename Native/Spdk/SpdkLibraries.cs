using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Native.Spdk;

/// <summary>Opens the libraries of SPDK and DPDK, when a device with <c>spdk:</c> is first opened. Their structs change
/// with every release, so only the names of one release are tried. OpenSSL must be open already.</summary>
internal static unsafe class SpdkLibraries
{
    private const string Driver = "libspdk_nvme.so";
    private const string DriverVersion = ".18.0";

    private const string Folders =
        "/usr/local/lib:/usr/local/lib64:/usr/lib:/usr/lib64:/usr/lib/x86_64-linux-gnu:/usr/lib/aarch64-linux-gnu";

    /// <summary>SPDK's libraries need these, but do not name them.</summary>
    private static readonly string[] Dpdk =
        ["librte_eal.so.26", "librte_mempool_ring.so.26", "librte_bus_pci.so.26"];

    private static NvmeFunctions? _nvme;
    private static BlobFunctions? _blobs;

    /// <summary>The library of SPDK's environment, once <see cref="OpenNvme"/> has succeeded.</summary>
    public static SharedLibrary? Environment { get; private set; }

    /// <exception cref="SpdkException">A library or a function is missing.</exception>
    public static NvmeFunctions OpenNvme()
    {
        if (_nvme is not null) { return _nvme; }
        foreach (string name in Dpdk) { _ = Open(name); }
        SharedLibrary environment = Environment = Open("libspdk_env_dpdk.so.17.0");
        SharedLibrary driver = Open(Driver + DriverVersion);
        return _nvme = new NvmeFunctions(
            name => Find(name.StartsWith("spdk_nvme_", StringComparison.Ordinal) ? driver : environment, name));
    }

    /// <exception cref="SpdkException">A library or a function is missing.</exception>
    public static BlobFunctions OpenBlobs()
    {
        if (_blobs is not null) { return _blobs; }
        SharedLibrary library = Open("libspdk_blob.so.14.0");
        return _blobs = new BlobFunctions(name => Find(library, name));
    }

    /// <exception cref="SpdkException">The function is missing.</exception>
    public static void* Find(SharedLibrary library, string name)
    {
        void* function = library.Find(name);
        return function is not null ? function : throw Missing($"this SPDK has no function {name}");
    }

    /// <summary>Returns the path of the driver of another release in one of the folders; null = there is none.
    /// </summary>
    /// <param name="folders">Separated by colons.</param>
    internal static string? FindOtherVersion(string folders)
    {
        foreach (string folder in folders.Split(':'))
        {
            try
            {
                foreach (string file in Directory.Exists(folder) ? Directory.GetFiles(folder, Driver + ".*") : [])
                {
                    bool hasVersion = !file.EndsWith(Driver, StringComparison.Ordinal);
                    if (hasVersion && !file.EndsWith(DriverVersion, StringComparison.Ordinal)) { return file; }
                }
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // The search only improves a message.
            }
        }
        return null;
    }

    private static SharedLibrary Open(string name) =>
        SharedLibrary.TryOpen(name, out string whyNot) ?? throw Missing(whyNot);

    private static SpdkException Missing(string what)
    {
        string? other = FindOtherVersion($"{System.Environment.GetEnvironmentVariable("LD_LIBRARY_PATH")}:{Folders}");
        return new SpdkException(Errno.NotFound,
            $"SPDK cannot be loaded ({what}): install SPDK 26.05 ({Driver}{DriverVersion}) and DPDK 25.11 as shared "
            + "libraries, and name their folder in /etc/ld.so.conf or LD_LIBRARY_PATH"
            + (other is null ? "" : $"; {other} is of another version"));
    }
}
