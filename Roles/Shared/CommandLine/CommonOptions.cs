using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.IO;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>The options of every command, and their values. They belong to the root command and are recursive, so
/// `fastblock pool ls --json` and `fastblock --json pool ls` mean the same.</summary>
internal static class CommonOptions
{
    public const double TimeoutDefaultSeconds = 30;

    private const string FileHere = "fastblock.toml";

    private static bool _hasToldForeign;

    public static readonly Option<string?> Config = new("--config", "-c")
    {
        Description = "Configuration file (TOML). Without it: $FASTBLOCK_CONFIG, else ./fastblock.toml if there is "
            + "one, else /etc/fastblock/fastblock.toml, else the defaults.",
        HelpName = "FILE",
        Recursive = true,
    };

    public static readonly Option<string?> Mon = new("--mon", "-m")
    {
        Description = "Monitor addresses, comma separated; wins over [cluster] mons of the configuration.",
        HelpName = "HOST:PORT,...",
        Recursive = true,
    };

    public static readonly Option<string?> Key = new("--key")
    {
        Description = "Key file of this client; none = connect without a key. Without it: $FASTBLOCK_KEY, else the "
            + "places that docs/operate/access.md lists.",
        HelpName = "FILE",
        Recursive = true,
    };

    /// <summary>Of the commands that open images.</summary>
    public static readonly Option<string?> ImageKey = new("--image-key")
    {
        Description = "What opens an encrypted image: a file, - for a passphrase, a program, or a folder of such "
            + "files; wins over image_keys in section [client].",
        HelpName = "FILE|-|PROGRAM",
    };

    public static readonly Option<bool> Json = new("--json")
    {
        Description = "Print JSON on stdout instead of text.",
        Recursive = true,
    };

    public static readonly Option<double> Timeout = new("--timeout")
    {
        Description = "Seconds after which the command gives up with exit code 6, or 7 when it never reached anybody.",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => TimeoutDefaultSeconds,
        Recursive = true,
    };

    /// <summary>Returns the checked time limit of a command.</summary>
    public static TimeSpan TimeoutOf(ParseResult parsed)
    {
        double seconds = parsed.GetValue(Timeout);
        return seconds is > 0 and <= 86_400 ? TimeSpan.FromSeconds(seconds)
            : throw new OperatorException(ExitCode.Usage, string.Create(CultureInfo.InvariantCulture,
                $"--timeout {seconds}: must be more than 0 and at most 86400 seconds"));
    }

    /// <summary>Returns the effective configuration: the file, then `--mon`.</summary>
    public static FastblockConfig ConfigOf(ParseResult parsed) => ConfigOf(parsed, FileOf(parsed));

    /// <summary>Returns the configuration file of a command, either named or in one of the usual
    /// places; null = there is none.</summary>
    public static string? FileOf(ParseResult parsed) => PathOf(NamedFile(parsed));

    /// <summary>Returns the effective configuration with the given file.</summary>
    public static FastblockConfig ConfigOf(ParseResult parsed, string? path)
    {
        FastblockConfig config = path is null ? new FastblockConfig() : ConfigReader.Load(path,
            wasFound: path == FileHere && NamedFile(parsed) is null);
        bool hasMons = !ReferenceEquals(config.Cluster.Mons, ClusterConfig.UsualMons), areGiven = false;
        if (config.Cluster.MonsFile.Length > 0 && MonsFile.Read(config.Cluster.MonsFile) is { Count: > 0 } present)
        {
            foreach (string named in hasMons ? config.Cluster.Mons : [])
            {
                if (!present.Contains(named)) { present.Add(named); }
            }
            (config, hasMons) = (config with { Cluster = config.Cluster with { Mons = present } }, true);
            config = config with { InFile = [.. config.InFile, "cluster.mons"] };
        }
        if (parsed.GetValue(Mon) is string mons)
        {
            config = config with { Cluster = config.Cluster with { Mons = mons.Split(',') } };
            areGiven = true;
        }
        if (parsed.GetResult(ImageKey) is not null && parsed.GetValue(ImageKey) is string imageKey)
        {
            if (imageKey.Length == 0) { throw new OperatorException(ExitCode.Usage, "--image-key is empty"); }
            config = config with { Client = config.Client with { ImageKeys = imageKey, IsImageKeyGiven = true } };
        }
        // A script's unset variable must not fall back on the administrator's key.
        if (parsed.GetValue(Key)?.Trim() is "")
        {
            throw new OperatorException(ExitCode.Usage, "--key is empty: name a file, or give --key none");
        }
        string? key = parsed.GetValue(Key) ?? Environment.GetEnvironmentVariable(KeyPlaces.Variable);
        if (string.IsNullOrWhiteSpace(key)) { key = config.Cluster.Key; }
        return config with
        {
            Cluster = config.Cluster with
            {
                Key = KeyText.IsKey(key) ? "" : key, // the setting may be shown
                KeyPlaces = new KeyPlaces
                {
                    Named = key.Length > 0 ? key : null,
                    ConfigFile = path,
                    WasConfigFound = path == FileHere && NamedFile(parsed) is null,
                    Mons = hasMons || areGiven ? config.Cluster.Mons : null,
                    AreMonsOfConfig = hasMons && !areGiven,
                    MayLeaveConfig = parsed.GetValue(Key) is not null && parsed.GetValue(Config) is null,
                    UsualMons = ClusterConfig.UsualMons,
                },
            },
        };
    }

    /// <summary>Returns the addresses of all monitors. Every name must have an address. No monitor at all is a usage
    /// error that says what to do.</summary>
    public static IReadOnlyList<NetAddress> MonsOf(FastblockConfig config)
    {
        List<NetAddress> mons = [];
        foreach (string text in config.Cluster.Mons) { mons.Add(Resolve(text.Trim(), "monitor address")); }
        return mons.Count > 0 ? mons : throw new OperatorException(ExitCode.Usage,
            "no monitor is known: give --mon HOST:PORT, or set mons in section [cluster] of fastblock.toml");
    }

    /// <summary>Parses one address. An invalid one is a usage error that names <paramref name="what"/>.</summary>
    public static NetAddress Address(string text, ushort defaultPort, string what) =>
        NetAddress.TryParse(text.Trim(), defaultPort, out NetAddress? address) ? address
            : throw MonNames.NoAddress(text, what);

    /// <summary>Same as <see cref="Address"/>, but a host may be given by name. Of several addresses
    /// the first IPv4 one is taken.</summary>
    private static NetAddress Resolve(string text, string what)
    {
        if (NetAddress.TryParse(text, MonNames.PortDefault, out NetAddress? address)) { return address; }
        if (!MonNames.TrySplit(text, out string host, out ushort port)) { throw MonNames.NoAddress(text, what); }
        try
        {
            IPAddress[] found = Dns.GetHostAddresses(host);
            IPAddress? best = Array.Find(found, candidate => candidate.AddressFamily is AddressFamily.InterNetwork);
            if (best is not null || found.Length > 0) { return new NetAddress(best ?? found[0], port); }
        }
        catch (SocketException)
        {
            // Reported below, like a name without addresses.
        }
        throw new OperatorException(ExitCode.Usage,
            $"{what}: '{text}' is not an address, and no host of that name is known");
    }

    private static string? NamedFile(ParseResult parsed) =>
        parsed.GetValue(Config) ?? Environment.GetEnvironmentVariable("FASTBLOCK_CONFIG");

    /// <summary>Returns the file to read. A file that was named and is missing is an error; a missing file in one
    /// of the usual places is not.</summary>
    private static string? PathOf(string? asked)
    {
        if (asked is not null)
        {
            return File.Exists(asked) ? asked
                : throw new OperatorException(ExitCode.Usage, $"configuration file '{asked}' does not exist");
        }
        if (File.Exists(FileHere))
        {
            if (!FileOwner.IsForeign(FileHere)) { return FileHere; }
            if (!Interlocked.Exchange(ref _hasToldForeign, true))
            {
                Console.Error.WriteLine($"fastblock: ./{FileHere} belongs to another user, and is not used: "
                    + $"--config {FileHere} uses it");
            }
        }
        return File.Exists("/etc/fastblock/fastblock.toml") ? "/etc/fastblock/fastblock.toml" : null;
    }
}
