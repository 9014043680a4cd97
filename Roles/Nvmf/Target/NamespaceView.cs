using System.Threading;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Nvmf.Pages;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>One volume as one controller shows it. The first core changes it, all cores read it.</summary>
internal sealed class NamespaceView(NvmfController controller, uint nsid, GatewayVolume volume)
{
    private bool _isOpen;
    private bool _mayRead = volume.Reservation.MayRead(controller.Host.HostId);
    private bool _mayWrite = volume.Reservation.MayWrite(controller.Host.HostId);
    private int _isAsked;

    public NvmfController Controller => controller;
    public uint Nsid => nsid;
    public GatewayVolume Volume => volume;

    /// <summary>True if the volume, or its place in this subsystem, is write-protected.</summary>
    public required bool IsReadOnly { get; init; }

    /// <summary>True if writes pass. Otherwise they wait: the host may have lost its other path, or not know yet that
    /// it has a better one.</summary>
    public bool IsOpen
    {
        get => Volatile.Read(ref _isOpen);
        set => Volatile.Write(ref _isOpen, value);
    }

    /// <summary>True once the controller does not show the volume any more. The path then stays shut.</summary>
    public bool IsWithdrawn => controller.ViewOf(nsid) != this;

    /// <summary>What reservations leave to the host.</summary>
    public bool MayRead { get => Volatile.Read(ref _mayRead); set => Volatile.Write(ref _mayRead, value); }

    /// <inheritdoc cref="MayRead"/>
    public bool MayWrite { get => Volatile.Read(ref _mayWrite); set => Volatile.Write(ref _mayWrite, value); }

    /// <summary>True if reservations allow an operation. Flushes stand for changes of the reservation itself.</summary>
    public bool Allows(ImageOp op) => op switch
    {
        ImageOp.Read => MayRead,
        ImageOp.Flush => true,
        _ => MayWrite,
    };

    public VolumeFacts Facts =>
        new(nsid, volume.Uuid, volume.SizeBytes, IsReadOnly, volume.AtomicBytes, volume.BlockBytes);

    /// <summary>Notes that writes wait for a decision.</summary>
    /// <returns>True if the gateway does not know yet.</returns>
    public bool TryAsk() => Interlocked.Exchange(ref _isAsked, 1) == 0;

    /// <summary>First core: called before waiting writes are answered or resumed. Later ones ask again.</summary>
    public void TakeAsked() => Volatile.Write(ref _isAsked, 0);
}
