using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Nvmf.Target;

/// <content>Follows the records: which subsystems there are, with which volumes, and for whom.</content>
internal sealed partial class Gateway
{
    /// <summary>Pause before a volume that could not be opened is tried again.</summary>
    private const long ReopenNanos = 2 * Units.NanosPerSecond;

    /// <summary>Time for which I/O waits for a key program that is slow or fails. Linux resets a controller whose
    /// command has waited for 30 s.</summary>
    private const long KeyProgramNanos = 20 * Units.NanosPerSecond;

    /// <summary>Time for which a stop waits for volumes that are being opened, or have just been removed. An open can
    /// wait for a key program, and a reader that is left behind only expires later.</summary>
    private const long UnservedNanos = Units.NanosPerSecond;

    private readonly Dictionary<(ImageId Image, ulong Variant), GatewayVolume> _volumes = [];
    private readonly SortedDictionary<string, SubsystemInfo> _subsystems = new(StringComparer.Ordinal);
    private readonly LogLineLimit _hiddenLines = new();
    private IReadOnlyList<PortRecord> _ports = [];
    private string _discovery = ""; // all that the log depends on
    private ulong _discoveryChanges;
    private bool _areFailuresDue;
    private int _opensAndCloses; // under way
    private volatile string _trouble = "";

    /// <summary>Any thread: one line about the volumes that cannot be opened; empty = there are none.</summary>
    public string Trouble => _trouble;

    /// <summary>Volumes that are served.</summary>
    public IReadOnlyCollection<GatewayVolume> Volumes => _volumes.Values;

    public IReadOnlyCollection<SubsystemInfo> Subsystems => _subsystems.Values;

    /// <summary>Addresses of all gateways.</summary>
    public IReadOnlyList<PortRecord> Ports => _ports;

    /// <summary>Ports that this gateway has on all addresses of its machine.</summary>
    public WildcardPorts Wildcards { get; } = new();

    public bool HasSubsystem(string nqn) => _subsystems.ContainsKey(nqn);

    public bool TryGetVolume(in NamespaceInfo info, [NotNullWhen(true)] out GatewayVolume? volume) =>
        _volumes.TryGetValue((info.Image, info.Variant), out volume);

    /// <summary>The subsystem by which hosts find the others.</summary>
    private static SubsystemInfo DiscoverySubsystem { get; } =
        new() { Nqn = Nqns.Discovery, Serial = "discovery", AnyHost = true };

    /// <summary>Serves exactly these subsystems. Called again at each change of the records, of an image's size, or of
    /// a gateway's address.</summary>
    /// <param name="ports">Addresses of all gateways.</param>
    public void Serve(IReadOnlyCollection<SubsystemInfo> subsystems, IReadOnlyList<PortRecord> ports)
    {
        if (_isStopping) { return; }
        _isServing = true;
        SubsystemInfo[] before = [.. _subsystems.Values];
        _subsystems.Clear();
        foreach (GatewayVolume volume in _volumes.Values) { volume.IsWanted = false; }
        HashSet<GatewayVolume> resized = [], withdrawn = [];
        foreach (SubsystemInfo subsystem in subsystems)
        {
            _subsystems.Add(subsystem.Nqn, subsystem);
            foreach (NamespaceInfo info in subsystem.Namespaces) { Want(info, resized, withdrawn); }
        }
        NoteDiscovery(ports);
        foreach (NvmfController controller in (NvmfController[])[.. _controllers.Values])
        {
            Follow(controller, resized);
        }
        foreach (GatewayVolume volume in (GatewayVolume[])[.. _volumes.Values])
        {
            if (volume.IsWanted) { continue; }
            _ = _volumes.Remove((volume.Image, volume.Variant));
            foreach (TargetCore core in _cores) { core.Reactor.Post(new Posted(volume.On(core).Close)); }
            CloseAsync(volume).Start();
        }
        foreach (SubsystemInfo subsystem in before) { WithdrawLost(subsystem); }
        foreach (GatewayVolume volume in withdrawn) { TellObeyed(volume); }
        FollowFailures();
    }

    /// <summary>Judges the held I/O of a volume again, on all cores.</summary>
    public void Resume(GatewayVolume volume)
    {
        foreach (TargetCore core in _cores) { core.Reactor.Post(new Posted(volume.On(core).Resume)); }
    }

    /// <summary>Returns the discovery log for a host: what it may connect to.</summary>
    public byte[] DiscoveryPage(NvmfController controller)
    {
        List<SubsystemInfo> allowed = [];
        bool lacksSecret = false;
        foreach (SubsystemInfo subsystem in _subsystems.Values)
        {
            if (!IsListed(subsystem) || !subsystem.Admits(controller.Host.Host)) { continue; }
            if (controller.IsTrusted || subsystem.TryGetSecured(controller.Host.Host, out _))
            {
                allowed.Add(subsystem);
            }
            else { lacksSecret = true; }
        }
        if (lacksSecret && allowed.Count == 0 && Options.SecretOfAll is null)
        {
            SayRefused(controller.Address, controller.Host, NoSecret);
        }
        // A host elsewhere cannot use an address of this machine alone.
        bool isHere = controller.Port is not { } port || IPAddress.IsLoopback(port.Address.Address);
        List<PortRecord> ports = Wildcards.Replace(_ports, controller.Port?.Address.Address);
        if (!isHere) { _ = ports.RemoveAll(one => IPAddress.IsLoopback(one.Address.Address)); }
        return DiscoveryLog.Write(_discoveryChanges, allowed, ports, controller.Port, controller.Host.Host);
    }

    /// <summary>False if a tenant has chosen hosts of the subsystem. It can name any host, and hosts connect to all
    /// that discovery shows them.</summary>
    private bool IsListed(SubsystemInfo subsystem) =>
        subsystem.AllowedBy.Length == 0 || _backend.PartOf(subsystem.Pool) is not { IsTenant: true };

    /// <summary>Tells hosts that wait for news if the discovery log has changed.</summary>
    private void NoteDiscovery(IReadOnlyList<PortRecord> ports)
    {
        StringBuilder text = new();
        foreach (PortRecord port in ports) { _ = text.Append(port).Append('\n'); }
        foreach (SubsystemInfo one in _subsystems.Values)
        {
            if (!IsListed(one)) { continue; }
            _ = text.Append(one.Nqn).Append(one.AnyHost).AppendJoin(' ', one.Hosts)
                .Append(one.SecretsVersion).Append('\n');
        }
        _ports = ports;
        string now = text.ToString();
        if (now == _discovery) { return; }
        _discovery = now;
        _discoveryChanges++;
        foreach (NvmfController controller in _controllers.Values)
        {
            if (controller.IsDiscovery) { controller.Events.Raise(IdentifyPages.DiscoveryEvents); }
        }
    }

    private SubsystemInfo? SubsystemOf(string nqn) =>
        _subsystems.TryGetValue(nqn, out SubsystemInfo? subsystem) ? subsystem : null;

    private void Want(in NamespaceInfo info, HashSet<GatewayVolume> resized, HashSet<GatewayVolume> withdrawn)
    {
        if (_backend.Describe(in info) is not { } facts) { return; }
        if (!_volumes.TryGetValue((info.Image, info.Variant), out GatewayVolume? volume))
        {
            volume = new GatewayVolume(in info, facts.Uuid, facts.Name, _cores.Count)
            {
                IsReadOnly = facts.IsReadOnly,
                SizeBytes = facts.SizeBytes,
                AtomicBytes = facts.AtomicBytes,
            };
            _volumes.Add((info.Image, info.Variant), volume);
            OpenAsync(volume, info).Start();
        }
        if (volume.SizeBytes != facts.SizeBytes) { _ = resized.Add(volume); }
        (volume.IsWanted, volume.SizeBytes, volume.Name) = (true, facts.SizeBytes, facts.Name);
        if (volume.WithdrawnAt != facts.WithdrawnAt) { _ = withdrawn.Add(volume); }
        volume.WithdrawnAt = facts.WithdrawnAt;
    }

    /// <summary>Lets all cores answer reads again, after the hosts that have lost a volume are shut out.</summary>
    private void TellObeyed(GatewayVolume volume)
    {
        ulong? epoch = volume.WithdrawnAt;
        foreach (TargetCore core in _cores)
        {
            core.Reactor.Post(new Posted(() => volume.On(core).ObeyedWithdrawal = epoch));
        }
        Resume(volume);
    }

    /// <summary>Adapts a controller to the records, and tells its host what has changed.</summary>
    private void Follow(NvmfController controller, HashSet<GatewayVolume> resized)
    {
        if (controller.IsDiscovery) { return; }
        if (SubsystemOf(controller.Host.Subsystem) is not { } subsystem || !subsystem.Admits(controller.Host.Host))
        {
            End(controller);
            return;
        }
        if (LacksProof(controller, subsystem))
        {
            _log.Info($"host {controller.Host.Host} at {controller.Address} loses controller {controller.Id}: it has "
                + "connected without the secret or TLS key that it needs");
            End(controller);
            return;
        }
        controller.Subsystem = subsystem;
        if (controller.Path is null) { return; } // its host has not proved yet who it is
        NamespaceView?[] old = controller.Views, views = ViewsOf(controller);
        for (uint nsid = 0; nsid < Math.Max(old.Length, views.Length); nsid++)
        {
            NamespaceView? before = nsid < old.Length ? old[nsid] : null;
            NamespaceView? now = nsid < views.Length ? views[nsid] : null;
            if (before is not null && before != now) { before.IsOpen = false; }
            if (before != now || (now is not null && resized.Contains(now.Volume)))
            {
                _ = controller.ChangedNamespaces.Add(nsid);
            }
        }
        controller.Views = views;
        if (controller.ChangedNamespaces.Count > 0) { controller.Events.Raise(IdentifyPages.NamespaceEvents); }
    }

    /// <summary>Ends the writes to volumes that a subsystem has lost, and that stay open for others.</summary>
    private void WithdrawLost(SubsystemInfo before)
    {
        SubsystemInfo? now = SubsystemOf(before.Nqn);
        if (ReferenceEquals(now, before)) { return; }
        foreach (NamespaceInfo info in before.Namespaces)
        {
            bool stays = now is not null && now.TryGetNamespace(info.Nsid, out NamespaceInfo one) && one.IsSameAs(info)
                && one.IsReadOnly == info.IsReadOnly;
            if (stays || !TryGetVolume(info, out GatewayVolume? volume)) { continue; }
            foreach (TargetCore core in _cores) { core.Withdraw(volume); }
            Resume(volume);
            if (volume.Path is { } path) { Keeper.Paths.Withdraw(path, before.Nqn, First.Reactor.NowNanos); }
        }
    }

    /// <summary>Returns the volumes of a controller by their numbers. Views that it has already are kept.</summary>
    private NamespaceView?[] ViewsOf(NvmfController controller)
    {
        IReadOnlyList<NamespaceInfo> infos = controller.Subsystem.Namespaces;
        if (infos.Count == 0) { return []; }
        NamespaceView?[] views = new NamespaceView?[infos[^1].Nsid + 1];
        foreach (NamespaceInfo info in infos)
        {
            if (!_volumes.TryGetValue((info.Image, info.Variant), out GatewayVolume? volume)) { continue; }
            if (!MayShow(controller, in info, volume)) { continue; }
            controller.Shown[info.Nsid] = volume.Uuid;
            NamespaceView? known = controller.ViewOf(info.Nsid);
            bool isReadOnly = volume.IsReadOnly || info.IsReadOnly;
            views[info.Nsid] = known?.Volume == volume && known.IsReadOnly == isReadOnly ? known
                : new NamespaceView(controller, info.Nsid, volume) { IsReadOnly = isReadOnly };
        }
        return views;
    }

    /// <summary>False if the host may mean another volume by this number. The monitors refuse a second one, but those
    /// of 0.4.0 did not, and recovered ones may have forgotten the first.</summary>
    private bool MayShow(NvmfController controller, in NamespaceInfo info, GatewayVolume volume)
    {
        bool hasShownOther = controller.Shown.TryGetValue(info.Nsid, out Guid shown) && shown != volume.Uuid;
        if ((!info.IsReused && !hasShownOther) || Sabotage.Is(SabotageKind.NamespaceUnidentified)) { return true; }
        if (_hiddenLines.ShouldSay(First.Reactor.NowNanos, out _))
        {
            _log.Warn($"volume {volume.Name} is not served in {controller.Host.Subsystem}, because another image has "
                + $"had number {info.Nsid}: take it out, and add it with an unused number");
        }
        return false;
    }

    /// <summary>Answers the I/O of volumes that will not open by waiting, such as those without a key. A host whose
    /// command gets no answer resets the controller of all its volumes. Linux tries no other path after an error, so
    /// the path is inaccessible while there may be another.</summary>
    private void FollowFailures()
    {
        int failed = 0;
        string first = "";
        foreach (GatewayVolume volume in _volumes.Values)
        {
            if (volume.Failure is { } failure && failed++ == 0) { first = $"{volume.Name}: {failure.Text}"; }
            bool isInaccessible = IsOwnFault(volume.Failure) && _backend.HasOtherGateway;
            bool isRefused = First.Reactor.NowNanos >= volume.RefuseNanos;
            if (isInaccessible == volume.IsInaccessible && isRefused == volume.IsRefused) { continue; }
            bool isNews = isInaccessible != volume.IsInaccessible;
            (volume.IsInaccessible, volume.IsRefused) = (isInaccessible, isRefused);
            foreach (TargetCore core in _cores)
            {
                CoreVolume there = volume.On(core);
                core.Reactor.Post(new Posted(
                    () => (there.IsInaccessible, there.IsRefused) = (isInaccessible, isRefused)));
            }
            Resume(volume);
            if (isNews) { Keeper.Paths.AnnounceChange(First.Reactor.NowNanos); }
        }
        _trouble = failed == 0 ? "" : $"{failed} of {_volumes.Count} volumes cannot be opened; {first}";
    }

    /// <summary>True for a failure that is this gateway's own, such as a missing key. Another gateway may open the
    /// volume.</summary>
    private static bool IsOwnFault(ImageOpenResult? failure) =>
        failure?.Status is Errno.NotPermitted or Errno.NotSupported;

    /// <summary>Fails the I/O of a volume from a time on, unless the volume has opened by then.</summary>
    private async ReactorTask RefuseAsync(GatewayVolume volume, long fromNanos)
    {
        if (fromNanos >= volume.RefuseNanos) { return; }
        volume.RefuseNanos = fromNanos;
        await First.Reactor.Delay(Math.Max(0, fromNanos - First.Reactor.NowNanos));
        FollowFailuresSoon();
    }

    /// <summary>Thousands of volumes may fail, or open again, in one turn of the reactor.</summary>
    private void FollowFailuresSoon()
    {
        if (_areFailuresDue) { return; }
        _areFailuresDue = true;
        First.Reactor.Enqueue(new Posted(() =>
        {
            _areFailuresDue = false;
            if (!_isStopping) { FollowFailures(); }
        }));
    }

    private bool IsServed(GatewayVolume volume) => _volumes.GetValueOrDefault((volume.Image, volume.Variant)) == volume;

    private async ReactorTask OpenAsync(GatewayVolume volume, NamespaceInfo info)
    {
        while (!_isStopping && IsServed(volume))
        {
            long began = First.Reactor.NowNanos;
            _opensAndCloses++;
            (IVolume? opened, ImageOpenResult result) = await _backend.OpenAsync(info);
            if (opened is not null) { await UseAsync(volume, opened); }
            _opensAndCloses--;
            if (opened is not null) { return; }
            // Silent monitors do not bring a missing key.
            if (result != volume.Failure && (IsOwnFault(result) || !IsOwnFault(volume.Failure)))
            {
                _log.Warn($"volume {volume.Name} cannot be opened, and is tried again: {result.Text}");
                volume.Failure = result;
                if (IsOwnFault(result)) { RefuseAsync(volume, result.MayPass ? began + KeyProgramNanos : 0).Start(); }
                FollowFailuresSoon();
            }
            await First.Reactor.Delay(ReopenNanos);
        }
    }

    private async ReactorTask UseAsync(GatewayVolume volume, IVolume opened)
    {
        if (_isStopping || !IsServed(volume)) // removed meanwhile
        {
            await opened.CloseAsync();
            return;
        }
        volume.Path = Keeper.Add(volume.Image, opened, volume);
        foreach (TargetCore core in _cores)
        {
            core.Reactor.Post(new Posted(() =>
            {
                volume.On(core).Image = opened.ImageOn(core.Index);
                volume.On(core).Resume();
            }));
        }
        if (volume.Failure is null) { return; }
        _log.Info($"volume {volume.Name} is open");
        (volume.Failure, volume.RefuseNanos) = (null, long.MaxValue);
        FollowFailuresSoon();
    }

    private async ReactorTask CloseAsync(GatewayVolume volume)
    {
        if (volume.Path is { } path)
        {
            volume.Path = null;
            _opensAndCloses++;
            await Keeper.RemoveAsync(path);
            _opensAndCloses--;
        }
    }

    private async ReactorTask CloseVolumesAsync()
    {
        int left = _volumes.Count;
        foreach (GatewayVolume volume in _volumes.Values) { CloseOneAsync(volume).Start(); }
        long deadline = First.Reactor.NowNanos + UnservedNanos;
        while (left > 0 || (_opensAndCloses > 0 && First.Reactor.NowNanos < deadline))
        {
            await First.Reactor.Delay(Units.NanosPerMilli);
        }
        _volumes.Clear();

        async ReactorTask CloseOneAsync(GatewayVolume volume)
        {
            await CloseAsync(volume);
            left--;
        }
    }
}
