using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>A file as QEMU's programs get it: on stdin, with a stated format, and without a backing file.</summary>
internal sealed class QemuDisk
{
    private const int MaxLineBytes = (int)(64 * Units.KiB);

    private readonly string _spec;

    /// <param name="options">Of the driver: members of a JSON object, each with a comma after it.</param>
    public QemuDisk(InputFile file, string driver, string options = "")
    {
        Source = file;
        _ = HostProgram.Require(file, "qemu-img"); // before a pipe is used up
        file.Spool();
        _spec = $$"""json:{"driver":"{{driver}}",{{options}}"backing":null,"file":{"driver":"raw","""
            + $"\"offset\":{file.Start},\"size\":{DiskSize.InSectors(file.Length)},\"file\":{{\"locking\":\"off\","
            + $"\"driver\":\"{(file.IsDevice ? "host_device" : "file")}\",\"filename\":\"/proc/self/fd/0\"}}}}}}";
    }

    public InputFile Source { get; }

    public static OperatorException NeedsParent(InputFile file) => file.Refusal("holds only the changes to a parent "
        + "disk, and fastblock opens no other file: merge its snapshots with the program that made them");

    public HostProgram Serve(OpenFile listener) =>
        new(Source, ["qemu-nbd", "--read-only", _spec], Source.Fd, listener.Fd, listens: true);

    /// <summary>Returns the error for a complaint of QEMU, without the names by which QEMU knows the file.</summary>
    public OperatorException Failure(string said)
    {
        int end = said.LastIndexOf("}'", StringComparison.Ordinal);
        string why = end < 0 ? said : said[(end + 2)..].TrimStart(':', ' ');
        return Source.Refusal(why.Contains("log that needs", StringComparison.Ordinal)
            ? "was not closed cleanly: stop its guest and copy it again, or run 'qemu-img check -r all' on a copy"
            : why.Contains("supported", StringComparison.Ordinal)
            ? $"is cut off or damaged, or has a parent disk: QEMU says '{why}'"
            : $"is cut off or damaged: QEMU says '{why}'");
    }

    /// <summary>Lists the data, and requires it to lie within the file: QEMU reads zeros beyond the end.</summary>
    public DataRanges Map(long sizeBytes)
    {
        DataRanges ranges = new();
        long end = 0;
        foreach (string line in Ask("map", "--output=json"))
        {
            if (line.Trim('[', ']', ',') is not { Length: > 0 } entry) { continue; }
            (long start, long length, bool isZero, long? place) = ParseExtent(entry);
            if (start != end || length <= 0 || length > sizeBytes - start || length % Units.SectorBytes != 0)
            {
                throw Failure(entry);
            }
            if (place < 0 || place > Source.Length - length) { throw Source.CutOff("a block of data"); }
            end += length;
            if (!isZero) { ranges.Add(start, end); }
        }
        return end == sizeBytes ? ranges : throw Source.CutOff("the end of its table");
    }

    public long ClusterBytes()
    {
        foreach (string line in Ask("info", "--output=json"))
        {
            if (line.Trim(' ', ',').Split(':') is ["\"cluster-size\"", string number]
                && long.TryParse(number, CultureInfo.InvariantCulture, out long bytes) && bytes >= Units.MiB)
            {
                return bytes;
            }
        }
        throw Source.Refusal("is damaged: QEMU names no size of its blocks");
    }

    private (long Start, long Length, bool IsZero, long? Place) ParseExtent(string entry)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(entry);
            JsonElement root = document.RootElement;
            return (root.GetProperty("start").GetInt64(), root.GetProperty("length").GetInt64(),
                root.GetProperty("zero").GetBoolean(),
                root.TryGetProperty("offset", out JsonElement place) ? place.GetInt64() : null);
        }
        catch (Exception error)
            when (error is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw Failure(InputFile.Printable(entry));
        }
    }

    /// <summary>Runs qemu-img, and returns its lines as they come.</summary>
    private IEnumerable<string> Ask(params string[] arguments)
    {
        (OpenFile Reader, OpenFile Writer) pipe = OpenFile.Pipe("qemu-img");
        using OpenFile reader = pipe.Reader, writer = pipe.Writer;
        using HostProgram program = new(Source, ["qemu-img", .. arguments, _spec], Source.Fd, writer.Fd);
        writer.Dispose();
        byte[] buffer = new byte[MaxLineBytes];
        string rest = "";
        while (program.ReadSome(reader, buffer) is > 0 and int count)
        {
            string[] lines = (rest + Encoding.Latin1.GetString(buffer, 0, count)).Split('\n');
            rest = lines[^1].Length < MaxLineBytes ? lines[^1] : throw Source.Refusal("got no answer from qemu-img");
            foreach (string line in lines[..^1]) { yield return line; }
        }
        if (program.Finish(mayWarn: true) is { } said) { throw Failure(said); }
    }
}
