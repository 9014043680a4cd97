using System;
using Fastblock.Roles.Nvmf.Wire;

namespace Fastblock.Roles.Nvmf.Target;

/// <content>Set Features and Get Features.</content>
internal sealed partial class AdminCommands
{
    private const byte Arbitration = 0x01;
    private const byte Power = 0x02;
    private const byte Temperature = 0x04;
    private const byte ErrorRecovery = 0x05;
    private const byte WriteCache = 0x06;
    private const byte Queues = 0x07;
    private const byte Atomicity = 0x0A;
    private const byte AsyncEvents = 0x0B;
    private const byte KeepAliveTimer = 0x0F;
    private const byte HostBehavior = 0x16;
    private const byte HostIdentifier = 0x81;
    private const byte ReservationMask = 0x82;
    private const byte ReservationPersistence = 0x83;

    private const int HostBehaviorBytes = 512;
    private const uint Supported = 3; // what Get Features wants to know
    private const uint CanChange = 1 << 2;

    private void SetFeature(NvmeRequest request)
    {
        ref readonly NvmeCommand command = ref request.Command;
        byte feature = (byte)(command.Cdw10 & 0xFF);
        uint value = command.Cdw11;
        if (command.Cdw10 >> 31 != 0)
        {
            Fail(request, NvmeStatus.NotSaveable);
            return;
        }
        switch (feature)
        {
            case Queues:
                // Zero-based, for both directions; FFFFh is no number.
                if ((value & 0xFFFF) == 0xFFFF || value >> 16 == 0xFFFF) { Fail(request, NvmeStatus.InvalidField); }
                else
                {
                    uint most = Math.Min(value & 0xFFFF, value >> 16);
                    Controller.QueuesGranted = int.Min(gateway.QueuesFor((int)most + 1, Controller.IsRdma),
                        gateway.MostQueuesOf(Controller.Subsystem));
                    most = (uint)Controller.QueuesGranted - 1;
                    queue.Complete(request, NvmeStatus.Success, most << 16 | most);
                }
                break;
            case AsyncEvents:
                Controller.Events.Wanted = value;
                queue.Complete(request, NvmeStatus.Success);
                break;
            case KeepAliveTimer:
                Controller.KeepAliveMillis = value;
                gateway.Touch(Controller);
                queue.Complete(request, NvmeStatus.Success);
                break;
            case ReservationPersistence when (value & 1) == 0: // reservations outlive every gateway
                Fail(request, NvmeStatus.InvalidField);
                break;
            case Arbitration or Power or Temperature or ErrorRecovery or Atomicity or HostBehavior
                or ReservationMask or ReservationPersistence:
                queue.Complete(request, NvmeStatus.Success); // without effect
                break;
            case HostIdentifier:
                Fail(request, NvmeStatus.SequenceError); // it came with the Connect
                break;
            default:
                Refuse(request, $"Set Features {feature:X2}h", NvmeStatus.InvalidField);
                break;
        }
    }

    private void GetFeature(NvmeRequest request)
    {
        byte feature = (byte)(request.Command.Cdw10 & 0xFF);
        bool asksAbility = (request.Command.Cdw10 >> 8 & 7) == Supported;
        uint? value = feature switch
        {
            Queues => (uint)(Controller.QueuesGranted - 1) * 0x10001,
            AsyncEvents => Controller.Events.Wanted,
            KeepAliveTimer => Controller.KeepAliveMillis,
            Arbitration or Power or Temperature or ErrorRecovery or WriteCache or Atomicity => 0,
            HostBehavior or HostIdentifier or ReservationMask => 0,
            ReservationPersistence => 1,
            _ => null,
        };
        if (value is null)
        {
            Refuse(request, $"Get Features {feature:X2}h", NvmeStatus.InvalidField);
            return;
        }
        if (asksAbility)
        {
            queue.Complete(request, NvmeStatus.Success, feature is AsyncEvents or KeepAliveTimer ? CanChange : 0);
            return;
        }
        switch (feature)
        {
            case HostBehavior:
                Answer(request, default, HostBehaviorBytes);
                break;
            case HostIdentifier:
                bool isLong = (request.Command.Cdw11 & 1) != 0;
                Span<byte> id = stackalloc byte[16];
                _ = Controller.Host.HostId.TryWriteBytes(id, bigEndian: true, out _);
                if (isLong) { Answer(request, id, id.Length); } else { Fail(request, NvmeStatus.InvalidField); }
                break;
            default:
                queue.Complete(request, NvmeStatus.Success, value.Value);
                break;
        }
    }
}
