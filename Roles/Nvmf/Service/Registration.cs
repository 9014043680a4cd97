using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>Tells the monitors that this gateway is there, and gets its number from them.</summary>
/// <param name="ports">Addresses at which hosts reach the gateway.</param>
/// <param name="onNumber">Called with the gateway's number, also when it changes: the gateway was forgotten.</param>
/// <param name="onLost">Called once if another process has taken the gateway's name.</param>
internal sealed class Registration(ClusterSession session, string name, IReadOnlyList<PortRecord> ports,
    ServedEpoch served, Action<int> onNumber, Action<string> onLost, Log log)
{
    private const long AnswerNanos = 10 * Units.NanosPerSecond;

    /// <summary>Pause after a failure, and until the monitors say something else.</summary>
    private const long RetryNanos = Units.NanosPerSecond;

    private const long StopNanos = 500 * Units.NanosPerMilli;

    private long _pauseNanos = RetryNanos;
    private bool _isStopping;
    private bool _isTelling;
    private bool _isDenied;
    private string _last = "";

    private int _number; // 0 = not known yet

    /// <summary>Why the monitors have not registered the gateway; empty = they have, or were not asked. From any
    /// thread.</summary>
    public string WhyNot => _number == 0 || _isDenied ? _last : "";

    /// <summary>Called with true when the key has lost the right to run a gateway, and with false when it has the right
    /// again.</summary>
    public Action<bool>? OnDenied { get; set; }

    /// <inheritdoc cref="GatewayInfo.NeedsProof"/>
    public required bool NeedsProof { get; init; }

    /// <summary>Registers the gateway, however long the monitors need, and goes on renewing. Ends early after
    /// <see cref="GiveUp"/>.</summary>
    public async ReactorTask StartAsync()
    {
        while (_number == 0 && !_isStopping)
        {
            ControlReply reply = await AskAsync(isStopping: false, AnswerNanos);
            if (reply.Status is ControlStatus.StatusExists)
            {
                throw new OperatorException(ExitCode.Exists, reply.Text);
            }
            Take(reply);
            if (_number == 0) { await session.Reactor.Delay(RetryNanos); }
            // Without its record, this gateway would take the others for clients that keep their images.
            else { _ = await session.Mon.WaitForEpochAsync(new Epoch(reply.Revision), AnswerNanos); }
        }
        served.OnServed = () => TellServedAsync().Start();
        RenewAsync().Start();
    }

    /// <summary>Does not ask the monitors again.</summary>
    public void GiveUp() => _isStopping = true;

    /// <summary>Tells the monitors that the gateway has ended.</summary>
    public async ReactorTask StopAsync()
    {
        GiveUp();
        if (_number != 0) { _ = await AskAsync(isStopping: true, StopNanos); }
    }

    private async ReactorTask RenewAsync()
    {
        while (true)
        {
            await session.Reactor.Delay(_pauseNanos);
            if (_isStopping) { return; }
            ControlReply reply = await AskAsync(isStopping: false, AnswerNanos);
            if (_isStopping) { return; }
            if (reply.Status is ControlStatus.StatusPermission or ControlStatus.StatusExists && !session.Mon.IsRefused)
            {
                FabricsMap fabrics = session.Mon.Map.Fabrics;
                // The map of a limited key has aliases instead of names.
                bool isKnown = fabrics.TryGetGateway(name, out GatewayInfo? known)
                    || fabrics.TryGetGatewayOf(session.Instance, out known);
                bool isReplaced = isKnown && known!.Instance != session.Instance;
                if (isReplaced || reply.Status is ControlStatus.StatusExists)
                {
                    onLost(reply.Text);
                    return;
                }
                OnDenied?.Invoke(_isDenied = true);
            }
            Take(reply);
        }
    }

    /// <summary>Announces at once, since a command may wait. The renewals repeat what is lost.</summary>
    private async ReactorTask TellServedAsync()
    {
        if (_isTelling) { return; }
        _isTelling = true;
        for (ulong told = 0; told != served.Value && !_isStopping;)
        {
            told = served.Value;
            if ((await AskAsync(isStopping: false, RetryNanos)).Status is not ControlStatus.StatusOk) { break; }
        }
        _isTelling = false;
    }

    private void Take(ControlReply reply)
    {
        if (reply is { Status: ControlStatus.StatusOk, GatewayAnnounceResult: { } result })
        {
            int number = (int)Math.Min(result.Number, ClusterLimits.MaxGateways);
            if (number != _number) { onNumber(_number = number); }
            _pauseNanos = Math.Max(result.TtlMs, 3) * Units.NanosPerMilli / 3;
            _last = "";
            if (_isDenied) { OnDenied?.Invoke(_isDenied = false); }
            return;
        }
        if ((_number == 0 || _isDenied) && reply.Text != _last)
        {
            log.Warn($"the monitors have not registered this gateway: {reply.Text}");
        }
        _last = reply.Text;
    }

    private ReactorTask<ControlReply> AskAsync(bool isStopping, long timeoutNanos)
    {
        GatewayAnnounceRequest request = new()
        {
            Name = name,
            Instance = UuidBytes.ToBytes(session.Instance),
            Host = HostName.Full,
            Stopping = isStopping,
            Version = ThisAssembly.Version,
            ServedEpoch = served.Value,
            NeedsProof = NeedsProof,
        };
        foreach (PortRecord port in ports)
        {
            (port.IsRdma ? request.RdmaAddresses : request.Addresses).Add(port.Address.ToString());
        }
        return session.Mon.RequestAsync(new ControlRequest { GatewayAnnounce = request }, timeoutNanos);
    }
}
