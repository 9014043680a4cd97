using System;
using System.Collections.Generic;
using System.IO;
using System.Xml;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>A disk that the descriptor of an OVA names.</summary>
/// <param name="Format">Null = none that fastblock knows is stated.</param>
internal sealed record OvfDisk(string Path, string? Format, bool IsPacked);

/// <summary>Reads the descriptor of an OVA (DMTF DSP0243).</summary>
internal static class OvfDescriptor
{
    /// <summary>Lists the disks that have a file. Throws <see cref="XmlException"/>.</summary>
    public static List<OvfDisk> ListDisks(Stream text)
    {
        Dictionary<string, Dictionary<string, string>> files = [];
        List<Dictionary<string, string>> disks = [];
        using XmlReader xml = XmlReader.Create(text, new XmlReaderSettings { DtdProcessing = DtdProcessing.Prohibit });
        // The root's end is enough: some tools pad the member behind it.
        while (xml.Read() && xml is not { NodeType: XmlNodeType.EndElement, Depth: 0 })
        {
            if (xml is not { NodeType: XmlNodeType.Element, LocalName: "File" or "Disk" }) { continue; }
            bool isFile = xml.LocalName == "File";
            Dictionary<string, string> attributes = [];
            while (xml.MoveToNextAttribute()) { attributes[xml.LocalName] = xml.Value; }
            if (isFile) { files[attributes.GetValueOrDefault("id", "")] = attributes; }
            else if (attributes.GetValueOrDefault("fileRef", "").Length > 0) { disks.Add(attributes); }
        }
        return disks.ConvertAll(disk =>
        {
            Dictionary<string, string> file = files.GetValueOrDefault(disk["fileRef"]) ?? [];
            string path = file.GetValueOrDefault("href", disk["fileRef"]);
            return new OvfDisk(path, FormatOf(disk), file.GetValueOrDefault("compression") == "gzip");
        });
    }

    private static string? FormatOf(Dictionary<string, string> disk)
    {
        // oVirt has an attribute of its own. The standard one is the address of the format's specification.
        string specification = disk.GetValueOrDefault("format", "");
        return disk.GetValueOrDefault("volume-format") switch
        {
            "COW" => DiskFormats.Qcow2,
            "RAW" => DiskFormats.Raw,
            _ when specification.Contains("qcow", StringComparison.OrdinalIgnoreCase) => DiskFormats.Qcow2,
            _ when specification.Contains("vmdk", StringComparison.OrdinalIgnoreCase) => DiskFormats.Vmdk,
            _ => null,
        };
    }
}
