using System.Collections.Generic;
using System.IO;
using System.Linq;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Nvmf.Local.Kernel;

/// <summary>The links POOL/IMAGE to the devices. Blocks.</summary>
internal sealed class DeviceLinks(string folder = "/dev/fastblock/images")
{
    public string PathOf(string name) => Path.Combine(folder, name);

    /// <summary>Makes these links, and removes all others: the kernel gives a free number to the next device.</summary>
    /// <param name="wanted">Devices by the names of their images.</param>
    public void Set(Dictionary<string, string> wanted)
    {
        Dictionary<string, string> missing = new(wanted);
        foreach (string name in Present())
        {
            string? target = new FileInfo(PathOf(name)).LinkTarget;
            if (target == wanted.GetValueOrDefault(name)) { _ = missing.Remove(name); }
            else { File.Delete(PathOf(name)); } // also a file that a late writer has made in the link's place
        }
        foreach ((string name, string device) in missing)
        {
            _ = Directory.CreateDirectory(Path.GetDirectoryName(PathOf(name))!);
            _ = File.CreateSymbolicLink(PathOf(name), device);
        }
    }

    /// <summary>Removes the links to these devices, as far as it can.</summary>
    public void Remove(HashSet<string?> devices)
    {
        foreach (string link in Present().Select(PathOf))
        {
            if (devices.Contains(new FileInfo(link).LinkTarget)) { _ = Libc.unlink(link); }
        }
    }

    private IEnumerable<string> Present() => NvmeSysfs.NamesIn(folder)
        .SelectMany(pool => NvmeSysfs.NamesIn(PathOf(pool)).Select(image => $"{pool}/{image}"));
}
