using System;
using System.Buffers.Binary;
using System.Linq;
using System.Reflection;
using Fastblock.Native.Base;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;
using NvmeCommand = Fastblock.Tests.Unit.Nvmf.Kit.NvmeCommand;

namespace Fastblock.Tests.Unit.Nvmf.Wire;

/// <summary>Statuses and announced abilities, against the numbers in libnvme's types.h and against what the commands
/// do.</summary>
public sealed class NumberTests
{
    private readonly TargetBench _bench = new();

    [Fact]
    public void Every_status_has_its_number() => Assert.Equal(
        "Success 000, InvalidOpcode 001, InvalidField 002, TransferError 004, InternalError 006, FusedFailed 009, "
            + "FusedMissing 00A, InvalidNamespace 00B, SequenceError 00C, SglLengthInvalid 00F, SglTypeInvalid 011, "
            + "AtomicUnitExceeded 014, SglOffsetInvalid 016, HostIdFormat 018, WriteProtected 020, TransportError 022, "
            + "OutOfRange 080, NoSpace 081, NamespaceNotReady 082, ReservationConflict 083, AsyncEventLimit 105, "
            + "InvalidLogPage 109, NotSaveable 10D, ConnectFormat 180, ConnectBusy 181, ConnectParameters 182, "
            + "ConnectHost 184, ProofRequired 191, WriteFault 280, Unrecovered 281, CompareFailed 285, "
            + "Inaccessible 302, AccessTransition 303",
        string.Join(", ", typeof(NvmeStatus).GetFields(BindingFlags.Public | BindingFlags.Static)
            .Where(field => field.Name != nameof(NvmeStatus.DoNotRetry))
            .Select(field => $"{field.Name} {(ushort)field.GetRawConstantValue()! & 0x7FF:X3}")));

    [Fact]
    public void The_effects_log_and_oncs_name_exactly_the_commands_that_exist()
    {
        HostController host = _bench.Host();
        byte[] effects = host.Admin.Run(NvmeCommand.GetLog(5, 4096)).Ok().Received;
        for (int opcode = 0; opcode < 256; opcode++)
        {
            bool exists = host.Queues[0].Run(NvmeCommand.Any((byte)opcode, 1)).Status != 1;
            Assert.True(exists == IsListed(256 + opcode), $"I/O command {opcode:X2}h");
            if (opcode == 0x7F) { continue; } // fabrics commands have no entries
            exists = host.Admin.Run(NvmeCommand.Any((byte)opcode)).Status != 1;
            Assert.True(exists == IsListed(opcode), $"admin command {opcode:X2}h");
        }
        int optional = BinaryPrimitives.ReadUInt16LittleEndian(host.Page.AsSpan(520));
        foreach ((int bit, int opcode) in ((int, int)[])[(0, 5), (1, 4), (2, 9), (3, 8), (5, 0xD), (7, 0xC), (8, 0x19)])
        {
            Assert.Equal(IsListed(256 + opcode), (optional >> bit & 1) != 0);
        }
        _bench.AssertAtRest();

        bool IsListed(int entry) => (effects[entry * 4] & 1) != 0;
    }

    [Fact]
    public void Reservations_are_those_of_revision_1_3_with_long_identifiers()
    {
        HostController host = _bench.Host();
        Assert.Equal(0xFF, host.Admin.Run(NvmeCommand.Identify(0, 1)).Ok().Received[31]);
        Assert.Equal(0x18, host.Queues[0].Run(NvmeCommand.ReportReservations(1, 4096, isExtended: false)).Status);
        _bench.AssertAtRest();
    }

    /// <summary>A host takes a gap in the numbers for lost news.</summary>
    [Fact]
    public void Each_notice_about_a_reservation_has_its_own_number()
    {
        HostController host = _bench.Host();
        NvmfController controller = _bench.Gateway.Controllers.Single();
        for (; controller.NoticeCount < 2; controller.NoticeCount++)
        {
            controller.Notices.Enqueue(((ReservationNotice)1, 1));
        }
        Assert.Equal([(1, 1), (2, 0), (0, 0)], Enumerable.Range(0, 3)
            .Select(_ => host.Admin.Run(NvmeCommand.GetLog(0x80, 64)).Ok().Received)
            .Select(page => ((int)page[0], (int)page[9])).ToArray());
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_write_that_the_disks_fail_is_no_read_error()
    {
        HostQueue queue = _bench.Host().Queues[0];
        _bench.Image.FailsWrites = true;
        Assert.Equal(0x280, queue.Run(NvmeCommand.Write(1, 0, 1), new byte[Units.SectorBytes]).Status);
        _bench.AssertAtRest();
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 1)]
    public void An_error_names_its_transport(bool isRdma, byte type)
    {
        byte[] page = new byte[LogPages.ErrorBytes];
        LogPages.WriteError(page, new LogPages.ErrorEntry(1, 0, 0, 2, 0, 0), isRdma);
        Assert.Equal(type, page[29]);
    }
}
