using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary>The facts that several checks need: servers, their devices, and the ways to the cluster.</summary>
internal sealed class HostSurvey
{
    /// <summary>Folder of the links that udev makes to the disks of OSDs.</summary>
    private const string Links = "/dev/fastblock";

    private readonly string[] _settings;

    /// <param name="devices">Devices to check besides those of this host's OSDs.</param>
    /// <param name="measureCluster">Returns what <see cref="ClusterProbe.Measure"/> does.</param>
    public HostSurvey(HostFiles files, FastblockConfig config, IReadOnlyList<string> devices,
        Func<string> measureCluster)
    {
        Files = files;
        Hardware = new Hardware(files);
        Servers = LocalServer.FindAll(files);
        Online = CoreList.Parse(files.Line("/sys/devices/system/cpu/online"));
        _settings = files.Measure("settings", () => (config.Osd.Poll is WaitStrategy.Busy ? "poll=busy\n" : "")
            + (config.Osd.Lease is LeaseMode.On ? "lease=on\n" : "") + $"device={config.Osd.Device}").Split('\n');
        foreach (string line in files.Measure("cluster", measureCluster).Split('\n'))
        {
            if (HostFiles.WhyFailed(line) is { } why) { WhyNoCluster = why; }
            else if (Peer.Parse(line) is { } peer) { Peers.Add(peer); }
            else { WhyNoCluster = "the record of the cluster is damaged"; }
        }
        string given = files.Measure("devices", () => string.Join('\n', new List<string>(devices).ConvertAll(
            device => IsPath(device) ? Path.GetFullPath(device) : device)));
        if (HostFiles.WhyFailed(given) is null)
        {
            foreach (string device in given.Split('\n')) { AddDevice(device); }
        }
        foreach (LocalServer server in Servers) { AddDevice(DeviceOf(server)); }
        foreach (string name in files.Names(Links, "osd-")) { AddDevice($"{Links}/{name}"); }
    }

    public HostFiles Files { get; }
    public Hardware Hardware { get; }
    public List<LocalServer> Servers { get; }

    /// <summary>Cores that are online; none = not known.</summary>
    public List<int> Online { get; }

    public List<Peer> Peers { get; } = [];

    /// <summary>Reason why <see cref="Peers"/> is not complete; null if it is.</summary>
    public string? WhyNoCluster { get; }

    /// <summary>Files, block devices and disks under SPDK that OSDs use or will use.</summary>
    public List<string> Devices { get; } = [];

    /// <summary>True if all OSDs here poll without sleeping.</summary>
    public bool OsdsNeverSleep => Described.Count > 0 ? Described.TrueForAll(osd => osd.NeverSleeps)
        : Array.IndexOf(_settings, "poll=busy") >= 0;

    /// <summary>True if an OSD here reads under a lease that a pause of this machine would break.</summary>
    public bool OsdsTrustClock => Described.Count > 0 ? Described.Exists(osd => osd.TrustsClock)
        : Array.IndexOf(_settings, "lease=on") >= 0;

    /// <summary>The OSDs of this host that have described themselves.</summary>
    public List<Peer> Described => Peers.FindAll(peer => peer.IsDescribed);

    /// <summary>Returns the device of an OSD; empty for other servers, and if it has none.</summary>
    public string DeviceOf(LocalServer server)
    {
        string device = server.Role != "osd" ? "" : server.Device.Length > 0 ? server.Device
            : Array.Find(_settings, line => line.StartsWith("device=", StringComparison.Ordinal))?[7..] ?? "";
        return device == "mem" ? "" : IsPath(device) && device[0] != '/' ? $"/proc/{server.Pid}/cwd/{device}" : device;
    }

    /// <summary>Returns the cards that carry the cluster's traffic; all cards if that is not known.</summary>
    public List<string> Cards()
    {
        HashSet<string> used = [.. Peers.ConvertAll(peer => peer.Interface)];
        List<string> cards = [];
        foreach (string name in Files.Names("/sys/class/net"))
        {
            if (Peers.Count > 0 && !used.Contains(name)) { continue; }
            cards.AddRange(Hardware.CardsOf(name).FindAll(card => !cards.Contains(card)));
        }
        return cards;
    }

    public static bool IsPath(string device) =>
        device.Length > 0 && !device.StartsWith("spdk:", StringComparison.Ordinal);

    private void AddDevice(string device)
    {
        string real = IsPath(device) ? Files.Resolve(device) ?? device : device;
        if (real.Length > 0 && !Devices.Contains(real)) { Devices.Add(real); }
    }
}
