using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nbd;

/// <summary>The state that all users of one image, or of one snapshot, share.</summary>
/// <param name="snapshot">0 = the live image.</param>
internal sealed class ServedImage(ImageId id, ulong snapshot, ImageClient reader) : IImageFaultListener
{
    private const long LookNanos = 2 * Units.NanosPerMilli;

    public ImageId Id => id;
    public ulong Snapshot => snapshot;
    public required WriterSeat Seat { get; set; }

    /// <summary>Serves all connections but the writer.</summary>
    public ImageClient Reader => reader;

    /// <summary>The client of the one use that owns the image, or is taking it. The monitors cannot keep a second
    /// one out: to them the whole server is one owner.</summary>
    public ImageClient? Writer { get; set; }

    /// <summary>Number of opens of the reader, and of closes, that are under way.</summary>
    public int Changes { get; set; }

    /// <summary>True if the reader has ended for good. New connections get another one.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Waits for the end of the <see cref="Changes"/>, or throws.</summary>
    public async ReactorTask SettleAsync(long deadline)
    {
        while (Changes > 0)
        {
            if (reader.Reactor.NowNanos >= deadline)
            {
                throw new OperatorException(ExitCode.Timeout, "it is still being opened or closed for another client");
            }
            await reader.Reactor.Delay(LookNanos);
        }
    }

    void IImageFaultListener.OnImageFault(Errno status, string text) => HasFailed = true;
}
