using System;
using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Nbd;

/// <summary>The fixed newstyle negotiation of one connection, without I/O: bytes in, answers out.
/// <code>
/// server: NBDMAGIC IHAVEOPT flags      client: flags
/// client: IHAVEOPT option length data  server: one or more replies ... until EXPORT_NAME or GO, then commands
/// </code>
/// After STARTTLS a new object continues: nothing that the client has said before counts.
/// Control path: allocates. Every length is checked against a limit before it is used.</summary>
/// <param name="only">The one export of the server; null = each name is a <see cref="Question"/>.</param>
internal sealed class NbdHandshake(NbdExport? only, NbdTlsRule tls = NbdTlsRule.Off)
{
    public const uint AllocationId = 1;
    public const uint BitmapId = 2;
    private const string BaseAllocation = "base:allocation";
    private static readonly UTF8Encoding Utf8 = new(false, throwOnInvalidBytes: false); // invalid bytes never throw

    private readonly ArrayBufferWriter<byte> _output = new(512);
    private bool _haveClientFlags;
    private bool _noZeroes;
    private int _options;
    private int _maxOptions = NbdLimits.MaxOptions;
    private int _skipBytes;
    private NbdExport? _contextsOf;

    /// <summary>The answer to an INFO that was the last option. A GO for that name gets the same.</summary>
    private (string Name, NbdExport Export, long SizeBytes)? _told;

    /// <summary>Valid after <see cref="HandshakeStep.Ask"/>.</summary>
    public ExportQuestion Question { get; private set; }

    /// <summary>The answer to the question. It serves one option.</summary>
    public ExportAnswer? Answer { get; set; }

    /// <summary>The client's choice; null until the handshake is complete.</summary>
    public NbdExport? Export { get; private set; }

    /// <summary>Returns an export as this client gets it; null = the handshake has to wait, and to ask again.</summary>
    public Func<NbdExport, NbdExport?> Offer { get; init; } = export => export;

    /// <summary>Reason why the client may not use the export; null = it may.</summary>
    public string? Refusal { get; init; }

    /// <summary>True if the client accepts structured replies.</summary>
    public bool IsStructured { get; private set; }

    /// <summary>True if the client has chosen base:allocation, and so may ask for block status.</summary>
    public bool HasAllocation { get; private set; }

    /// <summary>The same for the export's dirty bitmap.</summary>
    public bool HasBitmap => Bitmap is not null;

    /// <summary>The bitmap that the client has chosen; of several, the oldest.</summary>
    public DirtyBitmap? Bitmap { get; private set; }

    /// <summary>Bytes to be sent now; call <see cref="ClearOutput"/> afterwards.</summary>
    public ReadOnlySpan<byte> Output => _output.WrittenSpan;

    public void ClearOutput() => _output.ResetWrittenCount();

    /// <summary>Writes the server's greeting; must be the first call.</summary>
    public void Greet()
    {
        U64(NbdWire.NBDMAGIC);
        U64(NbdWire.IHAVEOPT);
        U16(NbdWire.FLAG_FIXED_NEWSTYLE | NbdWire.FLAG_NO_ZEROES);
    }

    /// <summary>Continues after the client's flags, which it sends only once.</summary>
    public void ContinueAfter(NbdHandshake plain) =>
        (_haveClientFlags, _noZeroes) = (plain._haveClientFlags, plain._noZeroes);

    /// <summary>Reads bytes from the client.</summary>
    /// <param name="consumed">Number of bytes used. The rest must be offered again, followed by more.</param>
    public HandshakeStep Process(ReadOnlySpan<byte> input, out int consumed)
    {
        consumed = 0;
        HandshakeStep step = HandshakeStep.More;
        while (step == HandshakeStep.More)
        {
            int before = consumed;
            step = Next(input[consumed..], ref consumed);
            if (consumed == before) { break; }
        }
        // Bytes behind the request were not encrypted, so anybody can have put them there.
        return step == HandshakeStep.StartTls && consumed < input.Length ? HandshakeStep.Refuse : step;
    }

    private HandshakeStep Next(ReadOnlySpan<byte> input, ref int consumed)
    {
        if (_skipBytes > 0)
        {
            int skip = Math.Min(_skipBytes, input.Length);
            _skipBytes -= skip;
            consumed += skip;
            return HandshakeStep.More;
        }
        if (!_haveClientFlags) { return TakeClientFlags(input, ref consumed); }
        if (input.Length < NbdWire.OptionHeaderBytes) { return HandshakeStep.More; }
        if (BinaryPrimitives.ReadUInt64BigEndian(input) != NbdWire.IHAVEOPT || ++_options > _maxOptions)
        {
            return HandshakeStep.Refuse;
        }
        uint option = BinaryPrimitives.ReadUInt32BigEndian(input[8..]);
        uint length = BinaryPrimitives.ReadUInt32BigEndian(input[12..]);
        if (option != NbdWire.OPT_GO) { _told = null; }
        if (length > NbdLimits.MaxOptionBytes)
        {
            if (length > NbdLimits.MaxSkippedOptionBytes || option == NbdWire.OPT_EXPORT_NAME)
            {
                return HandshakeStep.Refuse;
            }
            consumed += NbdWire.OptionHeaderBytes;
            _skipBytes = (int)length;
            if (option == NbdWire.OPT_SET_META_CONTEXT) { (HasAllocation, Bitmap) = (false, null); }
            Reply(option, NbdWire.REP_ERR_TOO_BIG);
            return HandshakeStep.More;
        }
        if (input.Length < NbdWire.OptionHeaderBytes + (int)length)
        {
            _options--; // the option will be read again
            return HandshakeStep.More;
        }
        HandshakeStep step = Handle(option, input.Slice(NbdWire.OptionHeaderBytes, (int)length));
        if (step == HandshakeStep.Ask) { _options--; } else { consumed += NbdWire.OptionHeaderBytes + (int)length; }
        return step;
    }

    private HandshakeStep TakeClientFlags(ReadOnlySpan<byte> input, ref int consumed)
    {
        if (input.Length < sizeof(uint)) { return HandshakeStep.More; }
        uint flags = BinaryPrimitives.ReadUInt32BigEndian(input);
        consumed += sizeof(uint);
        if ((flags & ~(uint)(NbdWire.FLAG_FIXED_NEWSTYLE | NbdWire.FLAG_NO_ZEROES)) != 0)
        {
            return HandshakeStep.Refuse;
        }
        _noZeroes = (flags & NbdWire.FLAG_NO_ZEROES) != 0;
        _haveClientFlags = true;
        return HandshakeStep.More;
    }

    private HandshakeStep Handle(uint option, ReadOnlySpan<byte> data)
    {
        if (option == NbdWire.OPT_STARTTLS && tls != NbdTlsRule.Off) { return OnStartTls(data); }
        if ((tls == NbdTlsRule.Required || Refusal is not null) && option != NbdWire.OPT_ABORT)
        {
            if (option == NbdWire.OPT_EXPORT_NAME) { return HandshakeStep.Refuse; }
            if (Refusal is null) { Refuse(option, NbdWire.REP_ERR_TLS_REQD, "this server talks only over TLS"); }
            else { Refuse(option, NbdWire.REP_ERR_POLICY, Refusal); }
            return HandshakeStep.More;
        }
        switch (option)
        {
            case NbdWire.OPT_EXPORT_NAME:
                return OnExportName(data);
            case NbdWire.OPT_ABORT:
                Reply(option, NbdWire.REP_ACK);
                return HandshakeStep.Bye;
            case NbdWire.OPT_LIST:
                return OnList(data);
            case NbdWire.OPT_INFO or NbdWire.OPT_GO:
                return OnInfo(option, data);
            case NbdWire.OPT_STRUCTURED_REPLY:
                Reply(option, data.IsEmpty ? NbdWire.REP_ACK : NbdWire.REP_ERR_INVALID);
                IsStructured |= data.IsEmpty;
                return HandshakeStep.More;
            case NbdWire.OPT_LIST_META_CONTEXT or NbdWire.OPT_SET_META_CONTEXT:
                return OnMetaContext(option, data);
            default:
                Reply(option, NbdWire.REP_ERR_UNSUP);
                return HandshakeStep.More;
        }
    }

    private HandshakeStep OnStartTls(ReadOnlySpan<byte> data)
    {
        bool isRight = data.IsEmpty && tls != NbdTlsRule.Active;
        Reply(NbdWire.OPT_STARTTLS, isRight ? NbdWire.REP_ACK : NbdWire.REP_ERR_INVALID);
        return isRight ? HandshakeStep.StartTls : HandshakeStep.More;
    }

    /// <returns>Null if the question has to be asked first.</returns>
    private ExportAnswer? Find(ExportQuestion question)
    {
        if (only is not null)
        {
            return question.Name is null ? new() { Names = [only.Name] }
                : only.Matches(question.Name) ? new() { Export = only, Bitmaps = only.Bitmap is { } one ? [one] : [] }
                : new();
        }
        ExportAnswer? answer = Answer;
        (Question, Answer) = (question, null);
        return answer;
    }

    private ExportAnswer? FindToServe(string name)
    {
        ExportAnswer? answer = Find(new(name, Chosen: Bitmap, ChosenFor: _contextsOf));
        if (answer?.Export is not { } export) { return answer; }
        return Offer(export) is { } offered ? answer with { Export = offered } : null;
    }

    private HandshakeStep Choose(NbdExport export)
    {
        // Contexts hold only for the image for which they were set. Its name may have gone to another one since.
        if (export.Id != _contextsOf?.Id) { (HasAllocation, Bitmap) = (false, null); }
        Export = export;
        return HandshakeStep.Transmission;
    }

    private HandshakeStep OnExportName(ReadOnlySpan<byte> data)
    {
        if (FindToServe(Utf8.GetString(data)) is not { } answer) { return HandshakeStep.Ask; }
        if (answer.Export is not { } export) { return HandshakeStep.Refuse; }
        U64((ulong)export.Image.SizeBytes);
        U16(export.TransmissionFlags(IsStructured));
        if (!_noZeroes)
        {
            _output.GetSpan(124)[..124].Clear();
            _output.Advance(124);
        }
        return Choose(export);
    }

    private HandshakeStep OnList(ReadOnlySpan<byte> data)
    {
        if (!data.IsEmpty)
        {
            Reply(NbdWire.OPT_LIST, NbdWire.REP_ERR_INVALID);
            return HandshakeStep.More;
        }
        if (Find(new ExportQuestion(Name: null)) is not { } answer) { return HandshakeStep.Ask; }
        if (answer.Names is not { } names) { return Refuse(NbdWire.OPT_LIST, answer); }
        foreach (string text in names)
        {
            byte[] name = Encoding.UTF8.GetBytes(text);
            Reply(NbdWire.OPT_LIST, NbdWire.REP_SERVER, sizeof(uint) + name.Length);
            U32((uint)name.Length);
            _output.Write(name);
        }
        if (only is null) { _maxOptions = NbdLimits.MaxOptions + (NbdLimits.OptionsPerListed * names.Count); }
        Reply(NbdWire.OPT_LIST, NbdWire.REP_ACK);
        return HandshakeStep.More;
    }

    private HandshakeStep OnInfo(uint option, ReadOnlySpan<byte> data)
    {
        if (!TryString(ref data, out string name) || data.Length < sizeof(ushort)
            || data.Length != sizeof(ushort) + BinaryPrimitives.ReadUInt16BigEndian(data) * sizeof(ushort))
        {
            Reply(option, NbdWire.REP_ERR_INVALID);
            return HandshakeStep.More;
        }
        if (_told?.Name != name)
        {
            _told = null; // the finder gives that export back
            if (FindToServe(name) is not { } answer) { return HandshakeStep.Ask; }
            if (answer.Export is not { } found) { return Refuse(option, answer); }
            _told = (name, found, found.Image.SizeBytes);
        }
        (_, NbdExport export, long sizeBytes) = _told!.Value;
        for (data = data[sizeof(ushort)..]; !data.IsEmpty; data = data[sizeof(ushort)..])
        {
            ushort wanted = BinaryPrimitives.ReadUInt16BigEndian(data);
            if (wanted == NbdWire.INFO_NAME) { InfoText(option, wanted, export.Name); }
            if (wanted == NbdWire.INFO_DESCRIPTION)
            {
                InfoText(option, wanted, $"fastblock image {export.Image.Name}");
            }
        }
        // Sent without a request: a client that ignores it loses nothing.
        Reply(option, NbdWire.REP_INFO, 14);
        U16(NbdWire.INFO_BLOCK_SIZE);
        U32((uint)export.Image.SectorBytes);
        U32(Units.BlockBytes);
        U32(NbdLimits.MaxRequestBytes);
        Reply(option, NbdWire.REP_INFO, 12);
        U16(NbdWire.INFO_EXPORT);
        U64((ulong)sizeBytes);
        U16(export.TransmissionFlags(IsStructured));
        Reply(option, NbdWire.REP_ACK);
        return option == NbdWire.OPT_GO ? Choose(export) : HandshakeStep.More;
    }

    private HandshakeStep OnMetaContext(uint option, ReadOnlySpan<byte> data)
    {
        bool isSet = option == NbdWire.OPT_SET_META_CONTEXT;
        // A failed or repeated SET clears an earlier one.
        if (isSet) { (HasAllocation, Bitmap) = (false, null); }
        if (!IsStructured || !TryString(ref data, out string name) || data.Length < sizeof(uint))
        {
            Reply(option, NbdWire.REP_ERR_INVALID);
            return HandshakeStep.More;
        }
        uint count = BinaryPrimitives.ReadUInt32BigEndian(data);
        data = data[sizeof(uint)..];
        bool allocation = count == 0 && !isSet, allBitmaps = allocation; // LIST without queries selects all contexts
        HashSet<string> bitmaps = [];
        for (uint i = 0; i < count; i++)
        {
            if (!TryString(ref data, out string query))
            {
                Reply(option, NbdWire.REP_ERR_INVALID);
                return HandshakeStep.More;
            }
            allocation |= query == BaseAllocation || (query == "base:" && !isSet);
            allBitmaps |= query is "qemu:" or DirtyBitmap.Prefix && !isSet;
            if (query.StartsWith(DirtyBitmap.Prefix, StringComparison.Ordinal)) { _ = bitmaps.Add(query); }
        }
        if (!data.IsEmpty)
        {
            Reply(option, NbdWire.REP_ERR_INVALID);
            return HandshakeStep.More;
        }
        if (Find(new(name, WithBitmaps: allBitmaps || bitmaps.Count > 0)) is not { } answer)
        {
            return HandshakeStep.Ask;
        }
        if (answer.Export is not { } export) { return Refuse(option, answer); }
        if (allocation) { NameContext(option, isSet ? AllocationId : 0, BaseAllocation); }
        if (isSet) { (HasAllocation, _contextsOf) = (allocation, export); }
        foreach (DirtyBitmap one in answer.Bitmaps.Where(one => allBitmaps || bitmaps.Contains(one.Context)))
        {
            NameContext(option, isSet ? BitmapId : 0, one.Context);
            if (!isSet) { continue; }
            Bitmap = one;
            break;
        }
        Reply(option, NbdWire.REP_ACK);
        return HandshakeStep.More;
    }

    private void NameContext(uint option, uint id, string name)
    {
        byte[] context = Encoding.UTF8.GetBytes(name);
        Reply(option, NbdWire.REP_META_CONTEXT, sizeof(uint) + context.Length);
        U32(id);
        _output.Write(context);
    }

    /// <summary>Reads a 32-bit length and that many bytes of UTF-8.</summary>
    private static bool TryString(ref ReadOnlySpan<byte> data, out string text)
    {
        text = "";
        if (data.Length < sizeof(uint)) { return false; }
        uint length = BinaryPrimitives.ReadUInt32BigEndian(data);
        if (length > NbdLimits.MaxNameBytes || length > data.Length - sizeof(uint)) { return false; }
        text = Utf8.GetString(data.Slice(sizeof(uint), (int)length));
        data = data[(sizeof(uint) + (int)length)..];
        return true;
    }

    private void InfoText(uint option, ushort type, string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        Reply(option, NbdWire.REP_INFO, sizeof(ushort) + bytes.Length);
        U16(type);
        _output.Write(bytes);
    }

    private HandshakeStep Refuse(uint option, ExportAnswer answer)
    {
        Refuse(option, answer.Error, answer.Text);
        return HandshakeStep.More;
    }

    /// <summary>Answers with an error and a text, which clients show.</summary>
    private void Refuse(uint option, uint error, string text)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        Reply(option, error, bytes.Length);
        _output.Write(bytes);
    }

    private void Reply(uint option, uint type, int dataBytes = 0)
    {
        U64(NbdWire.OptionReplyMagic);
        U32(option);
        U32(type);
        U32((uint)dataBytes);
    }

    private void U16(ushort value)
    {
        BinaryPrimitives.WriteUInt16BigEndian(_output.GetSpan(2), value);
        _output.Advance(2);
    }

    private void U32(uint value)
    {
        BinaryPrimitives.WriteUInt32BigEndian(_output.GetSpan(4), value);
        _output.Advance(4);
    }

    private void U64(ulong value)
    {
        BinaryPrimitives.WriteUInt64BigEndian(_output.GetSpan(8), value);
        _output.Advance(8);
    }
}
