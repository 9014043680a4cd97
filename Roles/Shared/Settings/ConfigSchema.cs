using System;
using System.Collections.Generic;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>All settings of fastblock.toml, in the order of that file.</summary>
internal static class ConfigSchema
{
    public static readonly IReadOnlyList<ConfigKey> Keys =
    [
        ConfigKey.TextList("cluster", "mons", "Addresses of the monitors, host:port.",
            c => c.Cluster.Mons, (c, v) => c with { Cluster = c.Cluster with { Mons = v } }, AddressOrName),
        ConfigKey.Text("cluster", "mons_file",
            "File with more addresses of monitors, one in each line. A monitor on this machine keeps it up to date.",
            c => c.Cluster.MonsFile, (c, v) => c with { Cluster = c.Cluster with { MonsFile = v } }),
        ConfigKey.Text("cluster", "key", "Key file of this client; empty = fastblock.key in one of the usual places.",
            c => c.Cluster.Key, (c, v) => c with { Cluster = c.Cluster with { Key = v } }),

        ConfigKey.Choice("log", "level", "Least level that is written: debug, info, warn or error.",
            c => c.Log.Level, (c, v) => c with { Log = c.Log with { Level = v } }),

        ConfigKey.Choice("net", "rdma",
            "RDMA for the I/O of OSDs and clients: off, auto (where both sides can) or require (no I/O over TCP).",
            c => c.Net.Rdma, (c, v) => c with { Net = c.Net with { Rdma = v } }),
        ConfigKey.TextList("net", "rdma_devices",
            "RDMA devices that may be used, as 'rdma link' names them; none = all.",
            c => c.Net.RdmaDevices, (c, v) => c with { Net = c.Net with { RdmaDevices = v } }),
        ConfigKey.Integer("net", "rdma_traffic_class",
            "Traffic class of RDMA packets: four times the DSCP, plus the ECN bits; 0 = the system's.", 0, 255,
            c => c.Net.RdmaTrafficClass, (c, v) => c with { Net = c.Net with { RdmaTrafficClass = (byte)v } }),

        ConfigKey.Text("mon", "device", "File or block device of the metadata store, made by 'fastblock mon mkfs'.",
            c => c.Mon.Device, (c, v) => c with { Mon = c.Mon with { Device = v } }),
        ConfigKey.Text("mon", "listen", "Address to listen on; empty = the one the cluster knows this monitor by.",
            c => c.Mon.Listen, (c, v) => c with { Mon = c.Mon with { Listen = v } }, AddressOrNone),
        ConfigKey.Text("mon", "metrics_address", "HTTP endpoint for /metrics and /health; empty = none, port 0 = any.",
            c => c.Mon.MetricsAddress, (c, v) => c with { Mon = c.Mon with { MetricsAddress = v } }, PlaceOrNone),
        MetricsToken("mon", c => c.Mon.MetricsKeys,
            (c, v) => c with { Mon = c.Mon with { MetricsKeys = v } }),
        MetricsTls("mon", c => c.Mon.MetricsKeys,
            (c, v) => c with { Mon = c.Mon with { MetricsKeys = v } }),
        ConfigKey.Integer("mon", "down_after_ms", "Silence in milliseconds after which an OSD counts as down.",
            500, 3_600_000,
            c => c.Mon.DownAfterMillis, (c, v) => c with { Mon = c.Mon with { DownAfterMillis = (int)v } }),
        ConfigKey.Integer("mon", "out_after_s",
            "Silence in seconds after which an OSD is put out and its data are copied to others; 0 = never.",
            0, 1_000_000,
            c => c.Mon.OutAfterSeconds, (c, v) => c with { Mon = c.Mon with { OutAfterSeconds = (int)v } }),
        ConfigKey.Integer("mon", "min_in_percent",
            "Silent OSDs are not put out when less than this part of all would be left in, unless a PG has one copy.",
            0, 100,
            c => c.Mon.MinInPercent, (c, v) => c with { Mon = c.Mon with { MinInPercent = (int)v } }),
        ConfigKey.Integer("mon", "max_recoveries",
            "PGs that are copied to or from one OSD at the same time; one below 256 MiB counts in part.", 1, 1_000,
            c => c.Mon.MaxRecoveries, (c, v) => c with { Mon = c.Mon with { MaxRecoveries = (int)v } }),

        ConfigKey.Text("osd", "device", "File, block device or spdk:ADDRESS, made by 'fastblock osd mkfs'.",
            c => c.Osd.Device, (c, v) => c with { Osd = c.Osd with { Device = v } }),
        ConfigKey.Text("osd", "public_address",
            "Where clients reach this OSD; port 0 = any free one. A network and a range of ports will do: "
                + "10.0.0.0/24:7400-7499.",
            c => c.Osd.PublicAddress, (c, v) => c with { Osd = c.Osd with { PublicAddress = v } }, Place),
        ConfigKey.Text("osd", "cluster_address", "Where other OSDs reach this one; empty = the public address.",
            c => c.Osd.ClusterAddress, (c, v) => c with { Osd = c.Osd with { ClusterAddress = v } }, PlaceOrNone),
        ConfigKey.Mask("osd", "core_mask",
            "Cores that run reactors, one bit each; shards are dealt out to them. 0 = one reactor that the kernel "
                + "may place.",
            c => c.Osd.CoreMask, (c, v) => c with { Osd = c.Osd with { CoreMask = v } }),
        ConfigKey.Text("osd", "shared_dir",
            "OSDs that name the same folder and cores run in one process, and share its threads and sockets; empty = "
                + "each has its own.",
            c => c.Osd.SharedDir, (c, v) => c with { Osd = c.Osd with { SharedDir = v } }),
        ConfigKey.Choice("osd",
            "poll", "How a reactor waits: adaptive (spin, then sleep), busy (never sleep) or sleep (never spin).",
            c => c.Osd.Poll, (c, v) => c with { Osd = c.Osd with { Poll = v } }),
        ConfigKey.Integer("osd", "spin_us",
            "Microseconds that an adaptive reactor spins after its last work, while work comes often.", 0, 10_000,
            c => c.Osd.SpinMicros, (c, v) => c with { Osd = c.Osd with { SpinMicros = (int)v } }),
        ConfigKey.Choice("osd", "lease",
            "Whether a leader reads without asking its followers, as long as they have heard it: auto (not in a "
                + "virtual machine, whose clock may stand still), on or off.",
            c => c.Osd.Lease, (c, v) => c with { Osd = c.Osd with { Lease = v } }),
        ConfigKey.Integer("osd", "scrub_interval_h",
            "Hours in which every object is read and compared with its other replicas once; 0 = only when 'pg "
                + "scrub' asks.", 0, 87_600,
            c => c.Osd.ScrubIntervalHours, (c, v) => c with { Osd = c.Osd with { ScrubIntervalHours = (int)v } }),
        ConfigKey.Integer("osd", "scrub_mib_per_s", "Most that a shard reads for scrubs, in MiB per second.", 1, 10_000,
            c => c.Osd.ScrubMibPerSecond, (c, v) => c with { Osd = c.Osd with { ScrubMibPerSecond = (int)v } }),
        ConfigKey.Integer("osd", "max_recoveries",
            "Backfills that an OSD sends, and again those that it receives, at the same time, all shards "
                + "together; as many again where clients wait for them.", 1, 100,
            c => c.Osd.MaxRecoveries, (c, v) => c with { Osd = c.Osd with { MaxRecoveries = (int)v } }),
        ConfigKey.Integer("osd", "recovery_min_mib_per_s",
            "What a shard copies for recovery at least, however busy clients keep it, in MiB per second.", 1, 100_000,
            c => c.Osd.RecoveryMinMibPerSecond,
            (c, v) => c with { Osd = c.Osd with { RecoveryMinMibPerSecond = (int)v } }),
        ConfigKey.Integer("osd", "recovery_slowdown_percent",
            "How much longer clients' operations may take while a shard copies; above that it copies more slowly.",
            1, 10_000,
            c => c.Osd.RecoverySlowdownPercent,
            (c, v) => c with { Osd = c.Osd with { RecoverySlowdownPercent = (int)v } }),
        ConfigKey.Integer("osd", "checksum_cache_mib",
            "Memory of a shard for the checksums and places of what is read often, in MiB: 1 for each GiB, or 2 "
                + "after small writes. A read that misses them takes a second one from the device.", 1, 1_048_576,
            c => c.Osd.ChecksumCacheMib, (c, v) => c with { Osd = c.Osd with { ChecksumCacheMib = (int)v } }),
        ConfigKey.Integer("osd", "slow_op_ms",
            "Clients' reads and writes that take so many milliseconds here get a line in the log, one a second at "
                + "most; 0 = none does.", 0, 3_600_000,
            c => c.Osd.SlowOpMillis, (c, v) => c with { Osd = c.Osd with { SlowOpMillis = (int)v } }),
        ConfigKey.Integer("osd", "outlier_ms",
            "An OSD gives up its leaderships if its device, or its answers to other OSDs, take longer than this many "
                + "milliseconds and eight times as long as those of its peers, or if it flaps; 0 = only if its device "
                + "takes seconds.", 0, 60_000,
            c => c.Osd.OutlierMillis, (c, v) => c with { Osd = c.Osd with { OutlierMillis = (int)v } }),
        ConfigKey.Integer("osd", "share_delay_us",
            "Busy images take turns by weight once they delay the requests of others by this many microseconds. More "
                + "favours throughput, less favours latency; 0 = no fair shares.", 0, 1_000_000,
            c => c.Osd.ShareDelayMicros, (c, v) => c with { Osd = c.Osd with { ShareDelayMicros = (int)v } }),
        ConfigKey.Text("osd", "metrics_address", "HTTP endpoint for /metrics and /health; empty = none, port 0 = any.",
            c => c.Osd.MetricsAddress, (c, v) => c with { Osd = c.Osd with { MetricsAddress = v } }, PlaceOrNone),
        MetricsToken("osd", c => c.Osd.MetricsKeys,
            (c, v) => c with { Osd = c.Osd with { MetricsKeys = v } }),
        MetricsTls("osd", c => c.Osd.MetricsKeys,
            (c, v) => c with { Osd = c.Osd with { MetricsKeys = v } }),

        ConfigKey.Choice("client", "read_policy",
            "Which replica serves reads: leader, or nearest (on this host, else in this rack, else the leader).",
            c => c.Client.ReadPolicy, (c, v) => c with { Client = c.Client with { ReadPolicy = v } }),
        ConfigKey.Choice("client", "when_full",
            "What nbd, vhost and nvmf do with a write that finds no free space: fail, or wait until there is some.",
            c => c.Client.WhenFull, (c, v) => c with { Client = c.Client with { WhenFull = v } }),
        ConfigKey.Text("client",
            "host", "Name of this machine as its OSDs give it; empty = the name that the system has.",
            c => c.Client.Host, (c, v) => c with { Client = c.Client with { Host = v } }),
        ConfigKey.Text("client", "rack", "Name of this machine's rack as OSDs give it; empty = unknown.",
            c => c.Client.Rack, (c, v) => c with { Client = c.Client with { Rack = v } }),
        ConfigKey.Text("client", "image_keys",
            "Keys of encrypted images: a folder with a file POOL/IMAGE or 'default', one file, or a program.",
            c => c.Client.ImageKeys, (c, v) => c with { Client = c.Client with { ImageKeys = v } }),

        ConfigKey.TextList("nbd", "listen", "TCP addresses and unix sockets (anything with a slash) to listen on.",
            c => c.Nbd.Listen, (c, v) => c with { Nbd = c.Nbd with { Listen = v } }, AddressOrPath),
        ConfigKey.Mask("nbd", "core_mask",
            "Cores that serve NBD clients, one bit each; connections are dealt out to them. 0 = one reactor that "
                + "the kernel may place.",
            c => c.Nbd.CoreMask, (c, v) => c with { Nbd = c.Nbd with { CoreMask = v } }),
        ConfigKey.Text("nbd", "metrics_address", "HTTP endpoint for /metrics and /health; empty = none, port 0 = any.",
            c => c.Nbd.MetricsAddress, (c, v) => c with { Nbd = c.Nbd with { MetricsAddress = v } }, PlaceOrNone),
        MetricsToken("nbd", c => c.Nbd.MetricsKeys,
            (c, v) => c with { Nbd = c.Nbd with { MetricsKeys = v } }),
        MetricsTls("nbd", c => c.Nbd.MetricsKeys,
            (c, v) => c with { Nbd = c.Nbd with { MetricsKeys = v } }),
        ConfigKey.TextList("nbd", "trust_network", TrustedNetworks.SettingHelp,
            c => c.Nbd.TrustNetwork, (c, v) => c with { Nbd = c.Nbd with { TrustNetwork = v } },
            TrustedNetworks.WhyNot),
        ConfigKey.Text("nbd", "tls",
            "Whether root, the server's user and trusted networks must use TLS, too: offer (no) or require. All "
                + "others must.",
            c => c.Nbd.Tls, (c, v) => c with { Nbd = c.Nbd with { Tls = v } }),
        ConfigKey.Text("nbd", "tls_dir",
            "Folder with ca-cert.pem, server-cert.pem and server-key.pem, or with keys.psk, or with all of them. Empty = "
                + "no TLS.",
            c => c.Nbd.TlsDir, (c, v) => c with { Nbd = c.Nbd with { TlsDir = v } }),
        ConfigKey.TextList("nbd", "tls_clients",
            "Clients that TLS admits, as NAME:read or NAME:write. NAME is that of the certificate or of the line in "
                + "keys.psk. Empty = all, for writing.",
            c => c.Nbd.TlsClients, (c, v) => c with { Nbd = c.Nbd with { TlsClients = v } }, NameAndRight),

        ConfigKey.Text("vhost", "socket_dir",
            "Folder of the sockets at which virtual machines find their disks, and of the list of these.",
            c => c.Vhost.SocketDir, (c, v) => c with { Vhost = c.Vhost with { SocketDir = v } }),
        ConfigKey.Mask("vhost", "core_mask",
            "Cores that serve disks, one bit each; disks and their queues are dealt out to them. 0 = one reactor "
                + "that the kernel may place.",
            c => c.Vhost.CoreMask, (c, v) => c with { Vhost = c.Vhost with { CoreMask = v } }),
        ConfigKey.Choice("vhost", "poll",
            "How a reactor waits: adaptive (spin, then sleep), busy (never sleep) or sleep (never spin).",
            c => c.Vhost.Poll, (c, v) => c with { Vhost = c.Vhost with { Poll = v } }),
        ConfigKey.Text("vhost", "metrics_address",
            "HTTP endpoint for /metrics and /health; empty = none, port 0 = any.",
            c => c.Vhost.MetricsAddress, (c, v) => c with { Vhost = c.Vhost with { MetricsAddress = v } },
            PlaceOrNone),
        MetricsToken("vhost", c => c.Vhost.MetricsKeys,
            (c, v) => c with { Vhost = c.Vhost with { MetricsKeys = v } }),
        MetricsTls("vhost", c => c.Vhost.MetricsKeys,
            (c, v) => c with { Vhost = c.Vhost with { MetricsKeys = v } }),

        ConfigKey.TextList("nvmf", "listen",
            "Addresses at which hosts connect: over TCP, or with rdma:// before it over RDMA. All of them answer "
                + "discovery, too.",
            c => c.Nvmf.Listen, (c, v) => c with { Nvmf = c.Nvmf with { Listen = v } }, AddressOfHosts),
        ConfigKey.TextList("nvmf", "trust_network",
            "Networks, as ADDR/BITS, in which every machine and user may connect as a host that has no secret.",
            c => c.Nvmf.TrustNetwork, (c, v) => c with { Nvmf = c.Nvmf with { TrustNetwork = v } },
            TrustedNetworks.WhyNot),
        ConfigKey.Text("nvmf", "name",
            "Name of this gateway in the cluster; empty = that of the machine.",
            c => c.Nvmf.Name, (c, v) => c with { Nvmf = c.Nvmf with { Name = v } }),
        ConfigKey.Mask("nvmf", "core_mask",
            "Cores that serve hosts, one bit each. The queues of each host are dealt out to them. 0 = one reactor "
                + "that the kernel may place.",
            c => c.Nvmf.CoreMask, (c, v) => c with { Nvmf = c.Nvmf with { CoreMask = v } }),
        ConfigKey.Choice("nvmf", "poll",
            "How a reactor waits: adaptive (spin, then sleep), busy (never sleep) or sleep (never spin).",
            c => c.Nvmf.Poll, (c, v) => c with { Nvmf = c.Nvmf with { Poll = v } }),
        ConfigKey.Text("nvmf", "metrics_address",
            "HTTP endpoint for /metrics and /health; empty = none, port 0 = any.",
            c => c.Nvmf.MetricsAddress, (c, v) => c with { Nvmf = c.Nvmf with { MetricsAddress = v } },
            PlaceOrNone),
        MetricsToken("nvmf", c => c.Nvmf.MetricsKeys,
            (c, v) => c with { Nvmf = c.Nvmf with { MetricsKeys = v } }),
        MetricsTls("nvmf", c => c.Nvmf.MetricsKeys,
            (c, v) => c with { Nvmf = c.Nvmf with { MetricsKeys = v } }),

        ConfigKey.Text("map", "host", "Name under which this machine attaches images; empty = that of the machine.",
            c => c.Map.Host, (c, v) => c with { Map = c.Map with { Host = v } }),
        ConfigKey.Integer("map", "port", "Port on 127.0.0.1 to which the kernel connects.", 1, 1023,
            c => c.Map.Port, (c, v) => c with { Map = c.Map with { Port = (ushort)v } }),
        ConfigKey.Text("map", "state_dir", "Folder with the id of this machine, and the images that it maps at boot.",
            c => c.Map.StateDir, (c, v) => c with { Map = c.Map with { StateDir = v } },
            text => text.StartsWith('/') ? null : $"'{text}' is not an absolute path"),
        ConfigKey.Integer("map", "queues", "I/O queues of a new device; at least one for each serving core.", 1, 8,
            c => c.Map.Queues, (c, v) => c with { Map = c.Map with { Queues = (int)v } }),
        ConfigKey.Mask("map", "core_mask",
            "Cores that serve devices, one bit each. 0 = one reactor that the kernel may place.",
            c => c.Map.CoreMask, (c, v) => c with { Map = c.Map with { CoreMask = v } }),
        ConfigKey.Choice("map", "poll",
            "How a reactor waits: adaptive (spin, then sleep), busy (never sleep) or sleep (never spin).",
            c => c.Map.Poll, (c, v) => c with { Map = c.Map with { Poll = v } }),
        ConfigKey.Text("map", "metrics_address", "HTTP endpoint for /metrics and /health; empty = none, port 0 = any.",
            c => c.Map.MetricsAddress, (c, v) => c with { Map = c.Map with { MetricsAddress = v } }, PlaceOrNone),
        MetricsToken("map", c => c.Map.MetricsKeys, (c, v) => c with { Map = c.Map with { MetricsKeys = v } }),
        MetricsTls("map", c => c.Map.MetricsKeys, (c, v) => c with { Map = c.Map with { MetricsKeys = v } }),

        ConfigKey.Integer("worker", "jobs", "Backups, verifications and mirror cycles that run at a time.", 1, 64,
            c => c.Worker.Jobs, (c, v) => c with { Worker = c.Worker with { Jobs = (int)v } }),
        ConfigKey.Integer("worker", "nice", "Nice value of all threads: the higher, the more it yields the CPU.", 0, 19,
            c => c.Worker.Nice, (c, v) => c with { Worker = c.Worker with { Nice = (int)v } }),
        ConfigKey.Integer("worker", "busy_mib_per_s",
            "Limit for backups without --rate while the host has no spare core; 0 = none.", 0, 1_000_000,
            c => c.Worker.BusyMibPerSecond, (c, v) => c with { Worker = c.Worker with { BusyMibPerSecond = (int)v } }),
        ConfigKey.Text("worker", "metrics_address",
            "HTTP endpoint for /metrics and /health; empty = none, port 0 = any.",
            c => c.Worker.MetricsAddress, (c, v) => c with { Worker = c.Worker with { MetricsAddress = v } },
            PlaceOrNone),
        MetricsToken("worker", c => c.Worker.MetricsKeys,
            (c, v) => c with { Worker = c.Worker with { MetricsKeys = v } }),
        MetricsTls("worker", c => c.Worker.MetricsKeys,
            (c, v) => c with { Worker = c.Worker with { MetricsKeys = v } }),
    ];

    private static ConfigKey MetricsToken(string section, Func<FastblockConfig, MetricsKeys> get,
        Func<FastblockConfig, MetricsKeys, FastblockConfig> set) =>
        ConfigKey.Text(section, "metrics_token_file",
            "File with a token that readers of the metrics must show; empty = everybody may read them, but only at a "
                + "loopback address if the cluster requires keys.",
            c => get(c).TokenFile, (c, v) => set(c, get(c) with { TokenFile = v }));

    private static ConfigKey MetricsTls(string section, Func<FastblockConfig, MetricsKeys> get,
        Func<FastblockConfig, MetricsKeys, FastblockConfig> set) =>
        ConfigKey.Text(section, "metrics_tls_dir",
            "Folder with server-cert.pem and server-key.pem, to serve the metrics over HTTPS; empty = HTTP.",
            c => get(c).TlsFolder, (c, v) => set(c, get(c) with { TlsFolder = v }));

    private static string? Address(string text) =>
        NetAddress.TryParse(text, 0, out _) ? null : $"'{text}' is not an address (write 127.0.0.1:7300 or [::1]:7300)";

    /// <summary>Checks an address or a host name. Names are resolved when they are needed.</summary>
    private static string? AddressOrName(string text) =>
        MonNames.TrySplit(text, out _, out _) ? null : Address(text);

    private static string? AddressOfHosts(string text) =>
        Place(text.StartsWith(NetAddress.RdmaScheme, StringComparison.Ordinal)
            ? text[NetAddress.RdmaScheme.Length..] : text);

    private static string? Place(string text) => ListenPlace.TryParse(text, 0, out _) ? null : Address(text);

    private static string? PlaceOrNone(string text) => text.Length == 0 ? null : Place(text);

    private static string? AddressOrNone(string text) => text.Length == 0 ? null : Address(text);

    private static string? NameAndRight(string text)
    {
        int colon = text.LastIndexOf(':');
        return colon > 0 && text[colon..] is ":read" or ":write" ? null
            : $"'{text}' is not NAME:read or NAME:write";
    }

    private static string? AddressOrPath(string text) =>
        text.Contains('/', StringComparison.Ordinal) ? null : Address(text);
}
