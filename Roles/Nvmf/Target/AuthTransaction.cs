using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Nvmf.Auth;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>Authentication Send and Receive of one connection, by which its host proves that it has its secret. It may
/// do so again at any time, as Linux does when its secret is changed. Belongs to the connection's core.</summary>
internal sealed class AuthTransaction : TimerEntry
{
    /// <summary>Time for the whole proof. After it the connection ends.</summary>
    private const long LimitNanos = 30 * Units.NanosPerSecond;

    /// <summary>Time in which a refused host can ask for the reason.</summary>
    private const long ReasonNanos = Units.NanosPerSecond;

    /// <summary>Time in which it can read the reason. Then the connection ends.</summary>
    private const long FarewellNanos = 100 * Units.NanosPerMilli;

    /// <summary>Protocol and its version, in the first word of both commands.</summary>
    private const uint Protocol = 0xE901_0100;

    private readonly NvmeQueue _queue;
    private readonly Gateway _gateway;
    private readonly HostSecrets _secrets;
    private readonly Action _onProved;
    private ChapExchange? _proof;
    private NvmeRequest? _working; // its message waits for another thread
    private bool _hasProved;
    private bool _isRefused;

    /// <param name="onProved">Called when the host has proved for the first time that it has the secret.</param>
    public AuthTransaction(NvmeQueue queue, Gateway gateway, HostSecrets secrets, Action onProved)
    {
        (_queue, _gateway, _secrets, _onProved) = (queue, gateway, secrets, onProved);
        queue.Core.Reactor.Arm(this, queue.Core.Reactor.NowNanos + LimitNanos);
    }

    /// <summary>True if the host has left: nothing need be computed for it.</summary>
    public bool IsGone => _queue.IsGone;

    /// <summary>True if the command belongs to a proof.</summary>
    public static bool Concerns(in NvmeCommand command) => command.Opcode == NvmeOpcode.Fabrics
        && command.FabricsType is NvmeOpcode.AuthenticationSend or NvmeOpcode.AuthenticationReceive;

    /// <summary>Executes such a command.</summary>
    public void Begin(NvmeRequest request)
    {
        ref readonly NvmeCommand command = ref request.Command;
        bool isSend = command.FabricsType == NvmeOpcode.AuthenticationSend;
        long bytes = command.Cdw11;
        bool isSound = (command.Cdw10 & ~0xFFu) == Protocol && bytes > 0
            && (isSend ? bytes == request.DataBytes : bytes <= ChapMessage.MaxBytes && command.SglBytes >= bytes);
        if (_working is not null || !isSound)
        {
            _queue.Complete(request, isSound ? NvmeStatus.SequenceError : NvmeStatus.InvalidField);
            return;
        }
        if (_proof is null)
        {
            NvmfController controller = _queue.Seat.Controller;
            _proof = new ChapExchange(controller.Host.Subsystem, controller.Host.Host,
                controller.NewSecrets ?? _secrets, _queue.Core.NextChallenge(), KernelSecrets.Instance);
            if (!IsArmed) { _queue.Core.Reactor.Arm(this, _queue.Core.Reactor.NowNanos + LimitNanos); }
        }
        if (isSend) { Take(request); } else { Answer(request, (int)bytes); }
    }

    /// <summary>Called when the connection has ended.</summary>
    public void OnGone()
    {
        _queue.Core.Reactor.Disarm(this);
        if (!_hasProved && !_isRefused)
        {
            _isRefused = true;
            _gateway.OnUnproved(_queue, "it left before it had authenticated itself: has it a secret?");
        }
        if (_working is not null) { return; } // called again when the work is done
        _proof?.Close();
        _proof = null;
    }

    public override void OnTimer(long nowNanos)
    {
        if (_hasProved && !_isRefused) // a second proof that the host did not end changes nothing
        {
            if (_working is null) { EndProof(); }
            return;
        }
        if (!_isRefused)
        {
            _isRefused = true;
            _gateway.OnUnproved(_queue, $"it did not authenticate itself within {LimitNanos / Units.NanosPerSecond} s");
        }
        _queue.Abort();
    }

    private void Take(NvmeRequest request)
    {
        ChapWork? work = _proof!.Take(request.Buffer!.Span(request.DataAt, request.DataBytes));
        if (work is null)
        {
            EndMessage(request);
            return;
        }
        _working = request;
        _queue.Core.Exchanges.Add(this, work);
    }

    /// <summary>Called when another thread has done the work.</summary>
    public void Continue(ChapWork work)
    {
        NvmeRequest request = _working!;
        _working = null;
        _proof!.Resume(work);
        if (_queue.IsGone) { OnGone(); } // which has freed the request
        else { EndMessage(request); }
    }

    private void EndMessage(NvmeRequest request)
    {
        _queue.Complete(request, NvmeStatus.Success); // the host hears of a failure when it asks
        Look(ReasonNanos);
    }

    private void Answer(NvmeRequest request, int bytes)
    {
        Span<byte> message = stackalloc byte[ChapMessage.MaxBytes];
        message.Clear();
        if (_proof!.Write(message[..bytes]) == 0)
        {
            _queue.Complete(request, NvmeStatus.InvalidField);
            return;
        }
        _queue.CompleteWith(request, message[..bytes]);
        Look(FarewellNanos);
    }

    /// <summary>Acts on the end of a proof.</summary>
    /// <param name="patience">Time until the connection of a refused host ends.</param>
    private void Look(long patience)
    {
        if (_queue.IsGone) { return; }
        if (_proof is { HasFailed: true } failed)
        {
            if (!_isRefused) { _gateway.OnUnproved(_queue, failed.Why); }
            _isRefused = true;
            _queue.Core.Reactor.Arm(this, _queue.Core.Reactor.NowNanos + patience);
        }
        else if (_proof is { HasProved: true })
        {
            EndProof();
            if (_hasProved) { return; }
            _hasProved = true;
            _onProved();
        }
    }

    private void EndProof()
    {
        _queue.Core.Reactor.Disarm(this);
        _proof!.Close();
        _proof = null;
    }
}
