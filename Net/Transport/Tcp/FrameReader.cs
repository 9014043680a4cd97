using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Secure;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>Cuts a byte stream into frames. A short frame is delivered in place. A body longer than the staging buffer
/// gathers in <see cref="LongBodies"/>. A payload goes to a pooled buffer, without a copy for the part that has not
/// arrived yet.</summary>
/// <param name="maxWholeBytes">Maximum size at which a header with its body is awaited in one piece.</param>
internal sealed class FrameReader(BufferPool buffers, LongBodies longBodies, int maxWholeBytes, IFrameSink sink)
{
    private enum Phase : byte { Header, Body, Payload }

    private Phase _phase;
    private FrameHeader _header;
    private readonly byte[] _headerBytes = new byte[FrameHeader.SizeBytes];
    private LongBody? _long;
    private byte[] _body = [];   // a short body that was encrypted, or whose payload arrives
    private int _bodyFilled;
    private PooledBuffer? _payload;

    /// <summary>Checks and decrypts what arrives; null = a plain connection. It sees each frame once, in
    /// order.</summary>
    public FrameSeal? Seal { get; set; }

    /// <summary>Purpose of the payloads.</summary>
    public BufferUse Use { get; set; }

    /// <summary>Size of the payload for which no buffer was free; 0 = not waiting.</summary>
    public int WantedBytes { get; private set; }

    /// <summary>See <see cref="IStreamHandler.OnReceived"/>.</summary>
    public int Read(IFrameStream stream, ReadOnlySpan<byte> bytes)
    {
        int consumed = 0;
        while (stream.IsOpen && !stream.IsPaused && _phase is not Phase.Payload)
        {
            int used = _phase is Phase.Body ? TakeBody(stream, bytes[consumed..])
                : TakeFrame(stream, bytes[consumed..]);
            if (used == 0) { break; }
            consumed += used;
        }
        return consumed;
    }

    /// <summary>Delivers the frame after its payload is complete.</summary>
    public void OnFilled(IFrameStream stream)
    {
        _phase = Phase.Header;
        PooledBuffer payload = _payload!;
        _payload = null;
        if (IsEncrypted(_header.Type))
        {
            Span<byte> bytes = payload.Span(0, _header.PayloadBytes);
            Seal!.Transform(bytes, bytes);
        }
        if (!IsEncrypted(_header.Type) || Seal!.Matches(_headerBytes))
        {
            Deliver(in _header, _long is not null ? _long.Bytes : _body.AsSpan(0, _bodyFilled), payload);
        }
        else
        {
            stream.Close(Errno.BadMessage);
        }
        payload.Release();
        ForgetBody();
    }

    /// <summary>Tries again to get a buffer. If there is one, the stream continues.</summary>
    public bool TryResume(IFrameStream stream)
    {
        Invariant.Require(WantedBytes > 0 && _payload is null);
        _payload = buffers.TryRent(WantedBytes, Use);
        if (_payload is null) { return false; }
        WantedBytes = 0;
        // A long body is already consumed; a short one was left in the stream and is read again.
        if (_phase is Phase.Body) { BeginPayload(stream); }
        stream.Resume();
        return true;
    }

    /// <summary>Frees everything after the stream has ended.</summary>
    public void Clear()
    {
        _payload?.Release();
        _payload = null;
        WantedBytes = 0;
        _body = [];
        ForgetBody();
    }

    /// <returns>Number of bytes used; 0 = wait for more, for a buffer, or for the end of the stream.</returns>
    private int TakeFrame(IFrameStream stream, ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < FrameHeader.SizeBytes) { return 0; }
        if (!FrameHeader.TryRead(bytes, out FrameHeader header, hasTag: Seal is not null)
            || !sink.Allows(header.Type, header.BodyBytes, header.PayloadBytes)
            || (Use is BufferUse.Client && header.BodyBytes > NetLimits.MaxClientControlBytes))
        {
            stream.Close(Errno.Protocol);
            return 0;
        }
        int whole = FrameHeader.SizeBytes + header.BodyBytes;
        if (whole > maxWholeBytes)
        {
            _long = longBodies.TryBegin(stream, header.BodyBytes);
            if (_long is null)
            {
                stream.Close(Errno.NoBuffers);
                return 0;
            }
            _header = header;
            bytes[..FrameHeader.SizeBytes].CopyTo(_headerBytes);
            _phase = Phase.Body;
            return FrameHeader.SizeBytes;
        }
        if (bytes.Length < whole) { return 0; }
        // The buffer first: a frame that waits for one is read again, and its tag can be checked only once.
        if (header.PayloadBytes > 0 && !TryHaveBuffer(stream, header.PayloadBytes)) { return 0; }
        ReadOnlySpan<byte> body = bytes[FrameHeader.SizeBytes..whole];
        if (IsEncrypted(header.Type))
        {
            Seal!.Begin(bytes, whole + header.PayloadBytes);
            Seal.Transform(body, KeepBody(body.Length));
            body = _body.AsSpan(0, _bodyFilled);
        }
        else if (!Matches(in header, bytes, body))
        {
            stream.Close(Errno.BadMessage);
            return 0;
        }
        if (bytes.Length - whole >= header.PayloadBytes)
        {
            return TakePayload(stream, in header, bytes, whole, body) ? whole + header.PayloadBytes : 0;
        }
        _header = header;
        bytes[..FrameHeader.SizeBytes].CopyTo(_headerBytes);
        if (!IsEncrypted(header.Type)) { body.CopyTo(KeepBody(body.Length)); }
        BeginPayload(stream);
        return whole;
    }

    /// <summary>Delivers a frame that has arrived whole, which is the common case up to 4 KiB. The one copy aligns the
    /// payload, or decrypts it.</summary>
    private bool TakePayload(IFrameStream stream, in FrameHeader header, ReadOnlySpan<byte> bytes, int whole,
        ReadOnlySpan<byte> body)
    {
        PooledBuffer? payload = _payload;
        _payload = null;
        bool isGenuine = true;
        if (payload is not null)
        {
            ReadOnlySpan<byte> from = bytes.Slice(whole, header.PayloadBytes);
            Span<byte> to = payload.Span(0, header.PayloadBytes);
            if (IsEncrypted(header.Type)) { Seal!.Transform(from, to); }
            else { from.CopyTo(to); }
        }
        if (IsEncrypted(header.Type)) { isGenuine = Seal!.Matches(bytes); }
        if (isGenuine) { Deliver(in header, body, payload); }
        else { stream.Close(Errno.BadMessage); }
        payload?.Release();
        return isGenuine;
    }

    private int TakeBody(IFrameStream stream, ReadOnlySpan<byte> bytes)
    {
        int take = Math.Min(bytes.Length, _header.BodyBytes - _long!.Filled);
        longBodies.Append(_long, bytes[..take]);
        if (!_long.IsComplete) { return take; }
        bool isGenuine = true;
        if (IsEncrypted(_header.Type))
        {
            Seal!.Begin(_headerBytes, FrameHeader.SizeBytes + _header.BodyBytes + _header.PayloadBytes);
            Seal.Transform(_long.Bytes, _long.Bytes);
            if (_header.PayloadBytes == 0) { isGenuine = Seal.Matches(_headerBytes); }
        }
        else
        {
            isGenuine = Matches(in _header, _headerBytes, _long.Bytes);
        }
        if (!isGenuine)
        {
            stream.Close(Errno.BadMessage);
            return take;
        }
        if (_header.PayloadBytes > 0)
        {
            if (!TryHaveBuffer(stream, _header.PayloadBytes)) { return take; }
            BeginPayload(stream);
            return take;
        }
        _phase = Phase.Header;
        Deliver(in _header, _long.Bytes, null);
        ForgetBody();
        return take;
    }

    private void Deliver(in FrameHeader header, ReadOnlySpan<byte> body, PooledBuffer? payload) =>
        sink.OnFrame(new Frame
        {
            Type = header.Type,
            Body = body,
            Payload = payload,
            PayloadBytes = header.PayloadBytes,
        });

    private bool IsEncrypted(FrameType type) => Seal is not null && Seal.Encrypts(type);

    /// <summary>Checks a frame that stayed readable: its tag or, without keys, its checksum.</summary>
    private bool Matches(in FrameHeader header, ReadOnlySpan<byte> headerBytes, ReadOnlySpan<byte> body) =>
        Seal is null ? header.Matches(headerBytes, body)
            : Seal.Verify(headerBytes, body, FrameHeader.SizeBytes + body.Length + header.PayloadBytes);

    private bool TryHaveBuffer(IFrameStream stream, int bytes)
    {
        if (_payload is not null) { return true; } // rented after a wait
        if (bytes > buffers.LargestBytes)
        {
            stream.Close(Errno.NoBuffers); // no such buffer will ever be free
            return false;
        }
        _payload = buffers.TryRent(bytes, Use);
        if (_payload is not null) { return true; }
        WantedBytes = bytes;
        stream.Pause();
        sink.OnStarved();
        return false;
    }

    private void BeginPayload(IFrameStream stream)
    {
        _phase = Phase.Payload;
        stream.ReceiveInto(_payload!, 0, _header.PayloadBytes);
    }

    /// <summary>Returns memory for a short body that is needed for longer than its bytes in the stream.</summary>
    private Span<byte> KeepBody(int bytes)
    {
        if (_body.Length < bytes) { _body = new byte[Math.Max(bytes, 1024)]; }
        _bodyFilled = bytes;
        return _body.AsSpan(0, bytes);
    }

    private void ForgetBody()
    {
        _bodyFilled = 0;
        if (_long is null) { return; }
        longBodies.Release(_long);
        _long = null;
    }
}
