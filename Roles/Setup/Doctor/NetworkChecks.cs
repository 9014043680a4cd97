using System.Collections.Generic;
using static Fastblock.Roles.Setup.Doctor.DoctorReport;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary>Checks of the ways to monitors and OSDs: REACH, PATH_MTU and ROUND_TRIP.</summary>
internal sealed class NetworkChecks(HostSurvey host, DoctorReport report)
{
    private const long RoundTripMicros = 200;

    /// <summary>Bytes by which the options of TCP can make two segment sizes differ.</summary>
    private const long OptionBytes = 40;

    /// <summary>Segment size from which the receiver's first window may be its limit, and not an MTU.</summary>
    private const long HugeSegmentBytes = 16_384;

    /// <summary>One server of each host whose round trip is too long.</summary>
    private readonly List<Peer> _slow = [];

    public void Run()
    {
        if (host.WhyNoCluster is { } why)
        {
            foreach (string code in (string[])[Reach, PathMtu, RoundTrip]) { report.Skip(code, why); }
        }
        Wording.Groups(host.Peers.FindAll(peer => peer.Reach != Peer.Reached), peer => $"{peer.Host} {peer.Reach}")
            .ForEach(AddUnreached);
        foreach (List<Peer> peers in Wording.Groups(host.Peers, peer => peer.Host))
        {
            if (peers.Exists(peer => peer.Reach == Peer.Reached)) { CheckWay(peers); }
        }
        Wording.Groups(_slow, peer => peer.IsLocal ? "" : peer.Interface).ForEach(AddSlow);
    }

    /// <param name="peers">The servers at one address that fail in the same way.</param>
    private void AddUnreached(List<Peer> peers)
    {
        Peer first = peers[0];
        bool isOne = peers.Count == 1;
        string names = Wording.Join(peers.ConvertAll(peer => peer.Name));
        string ports = Wording.Join(peers.ConvertAll(peer => peer.Address[(peer.Address.LastIndexOf(':') + 1)..]));
        (string s, string it, string its) = isOne ? ("s", "it", "its") : ("", "them", "their");
        string open = $"open TCP {(isOne ? "port" : "ports")} {ports} in the firewalls on the way";
        (string found, string advice) = first.Reach switch
        {
            Peer.Refused => ($"refuse{s} connections", first.IsLocal ? $"start {it}" : $"start {it}, or {open}"),
            Peer.Silent => ($"{(isOne ? "does" : "do")} not answer", $"see whether {its} host runs, and {open}"),
            Peer.Mute => ($"accept{s} connections and say{s} nothing", isOne
                ? "see whether it hangs, and whether another program has its port"
                : $"see whether they hang, and whether other programs have the ports {ports}"),
            _ => ($"cannot be reached ({first.Reach})", $"check this host's route to {it}, and {open}"),
        };
        report.Add(Reach, $"{names} at {(isOne ? first.Address : first.Host)} {found}", advice);
    }

    /// <param name="peers">All servers at one address.</param>
    private void CheckWay(List<Peer> peers)
    {
        Peer peer = peers.Find(one => one.Large != 0) ?? peers.Find(one => one.Reach == Peer.Reached)!;
        string own = $"{peer.Interface} has MTU {peer.Mtu}";
        if (peer.Large < 0)
        {
            report.Add(PathMtu, $"{peer.Host} answers small requests, but 64 KiB get lost ({own})",
                "give both hosts and all switches between them the same MTU");
        }
        else if (!peer.IsLocal && peer.Segment is > 0 and < HugeSegmentBytes
            && peer.Segment + OptionBytes < peer.OwnSegment)
        {
            report.Add(PathMtu, $"packets to {peer.Host} carry {peer.Segment} bytes, not {peer.OwnSegment} ({own})",
                "give all hosts of this network the same MTU");
        }
        if (peer.Large == 0 && host.WhyNoCluster is null)
        {
            string reason = peers.Find(one => one.WhyNotAsked.Length > 0)?.WhyNotAsked ?? "a server does not answer";
            report.Skip(PathMtu, reason);
            report.Skip(RoundTrip, reason);
        }
        else if (peer.Large != 0 && peer.RoundTripMicros == 0)
        {
            report.Skip(RoundTrip, peer.Large < 0 ? "a path loses large packets" : "a monitor is too old to be timed");
        }
        else if (peer.RoundTripMicros > RoundTripMicros) { _slow.Add(peer); }
    }

    /// <param name="peers">The slow servers on this host, or behind one interface.</param>
    private void AddSlow(List<Peer> peers)
    {
        string names = Wording.Join(peers.ConvertAll(peer => $"{peer.Name} at {peer.Host}"));
        string times = Wording.Join(peers.ConvertAll(peer => $"{peer.RoundTripMicros}"));
        report.Add(RoundTrip, $"a request to {names} takes {times} us, more than {RoundTripMicros}",
            peers[0].IsLocal ? "see whether this host is overloaded, or its cores sleep deeply"
                : $"check interrupt coalescing ('ethtool -c {peers[0].Interface}'), the switches, and idle states and "
                    + "load at both ends");
    }
}
