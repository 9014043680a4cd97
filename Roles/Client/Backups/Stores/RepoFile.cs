using System;
using System.Globalization;
using System.Linq;
using System.Text;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings.Toml;
using Google.Protobuf;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>The repository file, which opens a repository without its cluster. Messages never quote it.</summary>
internal static class RepoFile
{
    private const int Format = 1;
    public const int KeyBytes = 32;

    /// <summary>Reads and checks a file. Blocks, and throws <see cref="OperatorException"/>.</summary>
    public static RepoAccess Read(string path)
    {
        string name = $"the repository file '{path}'";
        byte[] text = Encoding.UTF8.GetBytes(AccessText.Read(path, name));
        RepoAccess access = new();
        string? wrong = TomlReader.TryRead(text, out TomlTable? table, out TomlError? error) ? Fill(access, table)
            : $"line {error.Line}, column {error.Column} is not valid TOML. Write each setting as name = \"text\"";
        return wrong is null ? access : throw new OperatorException(ExitCode.Usage, $"{name}: {wrong}");
    }

    public static string TextOf(RepoAccess access) =>
        "# This file opens a fastblock backup repository, even if the cluster is lost.\n"
        + $"# Keep it secret, and keep a copy outside the cluster.\nformat = {Format}\n"
        + Line("uuid", access.Uuid.Length == 16 ? new Guid(access.Uuid.Span, bigEndian: true).ToString() : "")
        + Line("key", Convert.ToHexStringLower(access.Key.Span), "No backup can be decrypted without this key.")
        + Line("former_keys", string.Join(' ', access.FormerKeys.Select(key => Convert.ToHexStringLower(key.Span))),
            "Older backups need these, too.")
        + Line("folder", access.Folder, "Change this if the repository is mounted elsewhere.")
        + Line("endpoint", access.Endpoint, "Change these if the repository moves.")
        + Line("bucket", access.Bucket) + Line("prefix", access.Prefix) + Line("region", access.Region)
        + (access.VirtualHost ? "virtual_host = true\n" : "")
        + Line("access_key", access.AccessKey, "The credentials for S3.")
        + Line("secret_key", access.SecretKey) + Line("session_token", access.SessionToken)
        + Line("ca", access.Ca, "The authorities that may sign the endpoint's certificate.");

    private static string Line(string name, string value, string comment = "")
    {
        if (value.Length == 0) { return ""; }
        StringBuilder text = new();
        foreach (char letter in value)
        {
            _ = letter is '"' or '\\' ? text.Append('\\').Append(letter)
                : char.IsControl(letter) && letter != '\n'
                    ? text.Append(CultureInfo.InvariantCulture, $"\\u{(int)letter:x4}") : text.Append(letter);
        }
        return (comment.Length > 0 ? $"\n# {comment}\n" : "")
            + (value.Contains('\n') ? $"{name} = \"\"\"\n{text}\"\"\"\n" : $"{name} = \"{text}\"\n");
    }

    /// <returns>The first mistake, or null.</returns>
    private static string? Fill(RepoAccess access, TomlTable table)
    {
        if (!table.TryGet("format", out TomlNode? node) || node is not TomlScalar { Integer: > 0 and long format })
        {
            return $"the line 'format = {Format}' is missing or altered. Use the file from 'fastblock repo add'";
        }
        if (format > Format) { return $"it has format {format}, and this version reads {Format}. Upgrade fastblock"; }
        foreach (string name in table.Names)
        {
            if (name != "format" && table.TryGet(name, out node) && Set(access, name, node) is { } wrong)
            {
                return $"line {node.Line}: {wrong}";
            }
        }
        if (access is { Uuid.IsEmpty: false, Folder: "", Endpoint: "" })
        {
            return "it has neither a folder nor an endpoint. Add folder = \"/PATH\", or endpoint = \"https://HOST\"";
        }
        return access.Uuid.IsEmpty ? "the uuid is missing" : ObjectStores.WhyInvalid(access);
    }

    private static bool IsKey(string text) => text.Length == 2 * KeyBytes && text.All(char.IsAsciiHexDigit);

    private static string? Set(RepoAccess access, string name, TomlNode node)
    {
        string text = (node as TomlScalar)?.Text ?? "";
        switch (name)
        {
            case "virtual_host":
                access.VirtualHost = node is TomlScalar { Boolean: true };
                return node.Kind is TomlKind.Boolean ? null : "virtual_host must be true or false";
            case "uuid" when Guid.TryParse(text, out Guid uuid): access.Uuid = UuidBytes.ToBytes(uuid); break;
            case "uuid": return "the uuid must have 32 hexadecimal digits, in quotes";
            case "key" when IsKey(text): access.Key = ByteString.CopyFrom(Convert.FromHexString(text)); break;
            case "key": return $"the key must have {2 * KeyBytes} hexadecimal digits, in quotes";
            case "former_keys" when text.Split(' ').All(IsKey):
                access.FormerKeys.AddRange(
                    text.Split(' ').Select(key => ByteString.CopyFrom(Convert.FromHexString(key))));
                break;
            case "former_keys": return $"each former key must have {2 * KeyBytes} hexadecimal digits, in one text";
            case "folder": access.Folder = text; break;
            case "endpoint": access.Endpoint = text; break;
            case "bucket": access.Bucket = text; break;
            case "prefix": access.Prefix = text.Trim('/'); break;
            case "region": access.Region = text; break;
            case "access_key": access.AccessKey = text; break;
            case "secret_key": access.SecretKey = text; break;
            case "session_token": access.SessionToken = text; break;
            case "ca": access.Ca = text; break;
            default:
                return "unknown setting. The known ones are format, uuid, key, former_keys, folder, endpoint, bucket, "
                    + "prefix, region, virtual_host, access_key, secret_key, session_token and ca";
        }
        return node.Kind is TomlKind.Text ? null : $"{name} must be a text in quotes";
    }
}
