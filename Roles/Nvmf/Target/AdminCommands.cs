using System;
using System.Collections.Generic;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>Commands of an admin queue. All of them end at once, but for requests for events.</summary>
internal sealed partial class AdminCommands(NvmeQueue queue, Gateway gateway) : IQueueCommands
{
    private const uint InactiveNamespace = 0;

    private NvmfController Controller => queue.Seat.Controller;

    public void Begin(NvmeRequest request)
    {
        gateway.Touch(Controller);
        if (request.Status != NvmeStatus.Success)
        {
            Fail(request, request.Status);
            return;
        }
        ref readonly NvmeCommand command = ref request.Command;
        if (command.Opcode == NvmeOpcode.Fabrics)
        {
            ExecuteFabrics(request);
            return;
        }
        bool isReady = (Controller.Status & NvmeProperty.Ready) != 0;
        if (!isReady && command.Opcode != NvmeOpcode.KeepAlive)
        {
            Fail(request, NvmeStatus.SequenceError);
            return;
        }
        switch (command.Opcode)
        {
            case NvmeOpcode.Identify:
                Identify(request);
                break;
            case NvmeOpcode.GetLogPage:
                GetLog(request);
                break;
            case NvmeOpcode.SetFeatures:
                SetFeature(request);
                break;
            case NvmeOpcode.GetFeatures:
                GetFeature(request);
                break;
            case NvmeOpcode.AsyncEvent:
                gateway.OnEventAsked(Controller);
                if (!Controller.Events.TryAdd(request)) { Fail(request, NvmeStatus.AsyncEventLimit); }
                break;
            case NvmeOpcode.KeepAlive:
                queue.Complete(request, NvmeStatus.Success);
                break;
            case NvmeOpcode.Abort:
                queue.Complete(request, NvmeStatus.Success, result: 1); // not aborted: it ends by itself
                break;
            default:
                Refuse(request, $"admin command {command.Opcode:X2}h", NvmeStatus.InvalidOpcode);
                break;
        }
    }

    public void OnData(NvmeRequest request) { } // no admin command asks for data

    public void OnRoom(NvmeRequest request) { } // nor for room

    public void OnGone()
    {
        Controller.Events.Drop();
        foreach (NvmeRequest request in queue.Requests)
        {
            if (request.IsInUse) { queue.Free(request); } // its data was arriving
        }
    }

    private void ExecuteFabrics(NvmeRequest request)
    {
        ref readonly NvmeCommand command = ref request.Command;
        switch (command.FabricsType)
        {
            case NvmeOpcode.PropertyGet:
                (ushort status, ulong value) = PropertyOf(command.Cdw11, isLong: (command.Cdw10 & 7) == 1);
                queue.Complete(request, status, value);
                break;
            case NvmeOpcode.PropertySet when command.Cdw11 == NvmeProperty.Configuration:
                gateway.Configure(Controller, (uint)(command.PropertyValue & uint.MaxValue));
                queue.Complete(request, NvmeStatus.Success);
                break;
            case NvmeOpcode.PropertySet:
                Fail(request, NvmeStatus.InvalidField);
                break;
            case NvmeOpcode.Connect:
                Fail(request, NvmeStatus.SequenceError);
                break;
            case NvmeOpcode.AuthenticationSend or NvmeOpcode.AuthenticationReceive when queue.Talk is { } talk:
                talk.Begin(request); // once more
                break;
            default:
                Refuse(request, $"fabrics command {command.FabricsType:X2}h", NvmeStatus.InvalidOpcode);
                break;
        }
    }

    private (ushort Status, ulong Value) PropertyOf(uint offset, bool isLong) => (offset, isLong) switch
    {
        // Entries of a queue, zero-based; queues are contiguous; 7.5 s to become ready; the NVM command set.
        (NvmeProperty.Capabilities, true) => (NvmeStatus.Success,
            (Controller.IsRdma ? NvmfLimits.RdmaEntries - 1UL : NvmfLimits.QueueEntries - 1UL)
                | 1UL << 16 | 15UL << 24 | 1UL << 37),
        (NvmeProperty.Version, false) => (NvmeStatus.Success, IdentifyPages.Version),
        (NvmeProperty.Configuration, false) => (NvmeStatus.Success, Controller.Configuration),
        (NvmeProperty.Status, false) => (NvmeStatus.Success, Controller.Status),
        _ => (NvmeStatus.InvalidField, 0),
    };

    private void Identify(NvmeRequest request)
    {
        const byte One = 0, Whole = 1, List = 2, Descriptors = 3, Limits = 6;
        byte page = (byte)(request.Command.Cdw10 & 0xFF);
        uint nsid = request.Command.Nsid;
        Span<byte> bytes = stackalloc byte[IdentifyPages.SizeBytes];
        NamespaceView? view = Controller.ViewOf(nsid);
        bool isUnknown = nsid is InactiveNamespace or > ClusterLimits.MaxNamespaces;
        switch (page)
        {
            case Whole:
                IdentifyPages.WriteController(bytes, Controller.Subsystem, Controller.Id, gateway.Options.Version,
                    Controller.IsDiscovery, gateway.Offers, Controller.IsRdma);
                break;
            case One when !Controller.IsDiscovery && view is not null:
                IdentifyPages.WriteNamespace(bytes, view.Facts, gateway.Offers);
                break;
            case One when !Controller.IsDiscovery && !isUnknown:
                bytes.Clear(); // a number without a volume
                break;
            case List when !Controller.IsDiscovery && nsid < uint.MaxValue - 1:
                IdentifyPages.WriteList(bytes, NumbersAbove(nsid));
                break;
            case Descriptors when !Controller.IsDiscovery && view is not null:
                IdentifyPages.WriteDescriptors(bytes, view.Volume.Uuid);
                break;
            case Limits when !Controller.IsDiscovery && request.Command.Cdw11 >> 24 == 0:
                IdentifyPages.WriteLimits(bytes);
                break;
            case One or List or Descriptors:
                Fail(request, NvmeStatus.InvalidNamespace);
                return;
            default:
                Refuse(request, $"Identify {page:X2}h", NvmeStatus.InvalidField);
                return;
        }
        Answer(request, bytes, IdentifyPages.SizeBytes);
    }

    private uint[] NumbersAbove(uint after)
    {
        List<uint> numbers = [];
        foreach (NamespaceView? view in Controller.Views)
        {
            if (view?.Nsid > after) { numbers.Add(view.Nsid); }
        }
        return [.. numbers];
    }

    private void GetLog(NvmeRequest request)
    {
        ref readonly NvmeCommand command = ref request.Command;
        byte log = (byte)(command.Cdw10 & 0xFF);
        ulong offset = command.Cdw13 * (1UL << 32) + command.Cdw12;
        long bytes = ((command.Cdw11 & 0xFFFFL) * 65536 + (command.Cdw10 >> 16) + 1) * 4;
        byte[]? page = Controller.IsDiscovery ? (log == LogPages.Discovery ? gateway.DiscoveryPage(Controller) : null)
            : PageOf(log, isShort: (command.Cdw10 >> 8 & 1) != 0);
        if (page is null)
        {
            Refuse(request, $"log page {log:X2}h", NvmeStatus.InvalidLogPage);
            return;
        }
        if (bytes > NvmfLimits.TransferBytes || offset % 4 != 0 || offset > (ulong)page.Length)
        {
            Fail(request, NvmeStatus.InvalidField);
            return;
        }
        bool isKept = (command.Cdw10 >> 15 & 1) != 0;
        if (!isKept) { OnRead(log); }
        if (log == LogPages.Ana) { gateway.Keeper.Paths.LogRead(Controller.Path!); }
        Answer(request, page.AsSpan((int)offset), bytes);
    }

    private byte[]? PageOf(byte log, bool isShort)
    {
        byte[] page;
        switch (log)
        {
            case LogPages.Supported:
                LogPages.WriteSupported(page = new byte[LogPages.SupportedBytes]);
                return page;
            case LogPages.Errors:
                LogPages.WriteError(page = new byte[LogPages.ErrorBytes], in Controller.LastError, Controller.IsRdma);
                return page;
            case LogPages.Health:
                LogPages.WriteHealth(page = new byte[LogPages.HealthBytes], gateway.HealthOf(Controller));
                return page;
            case LogPages.Firmware:
                LogPages.WriteFirmware(page = new byte[LogPages.FirmwareBytes], gateway.Options.Version);
                return page;
            case LogPages.ChangedNamespaces:
                LogPages.WriteChanged(page = new byte[LogPages.ChangedBytes], Controller.ChangedNamespaces);
                return page;
            case LogPages.Reservations:
                page = new byte[LogPages.NoticeBytes];
                bool hasNews = Controller.Notices.TryPeek(out (ReservationNotice Notice, uint Nsid) news);
                ulong oldest = hasNews ? Controller.NoticeCount + 1 - (ulong)Controller.Notices.Count : 0;
                LogPages.WriteNotice(page, oldest, news.Notice, Controller.Notices.Count, news.Nsid);
                return page;
            case LogPages.Effects:
                LogPages.WriteEffects(page = new byte[LogPages.EffectsBytes], gateway.Offers);
                return page;
            case LogPages.Ana:
                List<AnaGroup> groups = GroupsNow();
                // As long as the log can become: hosts read as much, in pieces.
                page = new byte[LogPages.AnaBytes((int)ClusterLimits.MaxNamespaces, hasMembers: true)];
                LogPages.WriteAna(page, gateway.Keeper.Paths.Changes, groups, hasMembers: !isShort);
                return page;
            default:
                return null;
        }
    }

    private List<AnaGroup> GroupsNow()
    {
        List<AnaGroup> groups = [];
        foreach (NamespaceView? view in Controller.Views)
        {
            if (view is null) { continue; }
            PathVolume? path = view.Volume.Path;
            bool isBest = path is not null && HostPaths.IsOptimized(Controller.Path!, path);
            AnaState state = isBest ? AnaState.Optimized
                : view.Volume.IsInaccessible ? AnaState.Inaccessible : AnaState.NonOptimized;
            groups.Add(new AnaGroup(view.Nsid, state, gateway.Keeper.Paths.Changes));
        }
        return groups;
    }

    private void OnRead(byte log)
    {
        if (log == LogPages.ChangedNamespaces) { Controller.OnChangesRead(); }
        if (log == LogPages.Reservations)
        {
            _ = Controller.Notices.TryDequeue(out _);
            Controller.Events.OnRead(IdentifyPages.ReservationEvents);
            if (Controller.Notices.Count > 0) { Controller.Events.Raise(IdentifyPages.ReservationEvents); }
        }
        if (log == LogPages.Discovery) { Controller.Events.OnRead(IdentifyPages.DiscoveryEvents); }
    }

    /// <summary>Sends as many bytes as the host wants: those of a page, then zeros.</summary>
    private void Answer(NvmeRequest request, ReadOnlySpan<byte> page, long bytes)
    {
        if (request.Command.SglBytes < bytes)
        {
            Fail(request, NvmeStatus.SglLengthInvalid);
            return;
        }
        if (page.Length >= bytes)
        {
            queue.CompleteWith(request, page[..(int)bytes]);
            return;
        }
        byte[] whole = new byte[bytes];
        page.CopyTo(whole);
        queue.CompleteWith(request, whole);
    }

    /// <summary>Refuses a command, or a part of one, that this target does not have.</summary>
    private void Refuse(NvmeRequest request, string kind, ushort status)
    {
        Controller.NoteRefusal(kind, status);
        Fail(request, status);
    }

    private void Fail(NvmeRequest request, ushort status)
    {
        ref LogPages.ErrorEntry last = ref Controller.LastError;
        last = new LogPages.ErrorEntry(last.Count + 1, 0, request.Command.Cid, status, 0, request.Command.Nsid);
        queue.Complete(request, status);
    }
}
