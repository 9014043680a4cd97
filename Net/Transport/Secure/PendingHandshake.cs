using System;
using System.Threading;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Secure;

/// <summary>One connection in its handshake. Its reactor sends and receives. The <see cref="HandshakeWorker"/> computes
/// one step at a time and posts the outcome back.</summary>
/// <param name="connects">True on the side that connects.</param>
/// <param name="origin">Stands for the peer's address: the worker serves origins in turn.</param>
internal sealed class PendingHandshake(Reactor reactor, IKeyRing keys, OwnKey own, bool connects, int origin,
    IHandshakeOwner owner) : IRunnable
{
    /// <summary>Maximum number of steps. A handshake needs two or three, and a few more if it comes in
    /// pieces.</summary>
    private const int MaxSteps = 32;

    private const int Outside = 0, Inside = 1, Left = 2;

    private int _place = Outside;
    private int _steps;
    private byte[] _received = [];
    private TlsHandshake? _handshake;
    private Admission? _admission;

    public bool Connects => connects;

    public int Origin => origin;

    /// <summary>Records to send; valid in <see cref="IHandshakeOwner.OnHandshakeStep"/>, also with a failure.</summary>
    public byte[] ToSend { get; private set; } = [];

    /// <summary>Reason why the connection has to end; null = there is none.</summary>
    public string? Failure { get; private set; }

    /// <summary>Gives the next whole records to the worker; none to begin on the connecting side. OnHandshakeStep
    /// follows. Until then nothing more may come.</summary>
    public void Enter(ReadOnlySpan<byte> records)
    {
        _received = records.ToArray();
        Volatile.Write(ref _place, Inside);
        HandshakeWorker.Shared.Enter(this);
    }

    /// <summary>Takes the outcome of the whole handshake; null = it goes on.</summary>
    public Admission? TakeAdmission()
    {
        Admission? admission = _admission;
        _admission = null;
        return admission;
    }

    /// <summary>Ends the handshake; idempotent. OnHandshakeStep does not come any more.</summary>
    public void Leave()
    {
        // If the worker is at work, it gives back what it holds.
        if (Interlocked.Exchange(ref _place, Left) is Outside) { Free(); }
    }

    void IRunnable.Run()
    {
        if (Volatile.Read(ref _place) is Outside) { owner.OnHandshakeStep(this); }
    }

    /// <summary>Computes one step, on the worker's thread.</summary>
    internal void Work(TlsContexts contexts)
    {
        if (Volatile.Read(ref _place) is Inside)
        {
            _handshake ??= new TlsHandshake(contexts, keys, own, connects);
            _admission = _handshake.Continue(_received, out byte[] toSend, out string? failure);
            ToSend = toSend;
            Failure = failure ?? (++_steps == MaxSteps ? "the handshake came in too many pieces" : null);
        }
        if (Interlocked.CompareExchange(ref _place, Outside, Inside) is Inside) { reactor.Post(this); }
        else { Free(); }
    }

    private void Free()
    {
        _handshake?.Dispose();
        _handshake = null;
        _admission?.Dispose();
        _admission = null;
    }
}
