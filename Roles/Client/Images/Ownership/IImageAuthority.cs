using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Images.Ownership;

/// <summary>Services that an <see cref="ImageClient"/> needs from the monitors. Deadlines are in the reactor's clock. A
/// call that misses its deadline returns TimedOut, and may have taken effect.</summary>
internal interface IImageAuthority
{
    /// <summary>The newest map that has been received; updated in place.</summary>
    ClusterMap Map { get; }

    /// <inheritdoc cref="Monitors.MonClient.OwnPlace"/>
    PlaceAliases? OwnPlace => null;

    /// <param name="image">The listener hears of no change that only concerns other images.</param>
    void AddListener(IRouteListener listener, ImageId image);

    /// <summary>Lets all listeners hear of every change until the map has this epoch.</summary>
    void NotifyAllUntil(Epoch epoch) { }

    void RemoveListener(IRouteListener listener);

    /// <summary>Waits until a map as new as the monitors' has been received.</summary>
    ReactorTask<Errno> WaitForMapAsync(long deadlineNanos);

    /// <inheritdoc cref="Monitors.MonClient.WatchImageAsync(ImageId, long)"/>
    async ReactorTask<bool> WatchImageAsync(ImageId id, long deadlineNanos) => true;

    /// <inheritdoc cref="Monitors.MonClient.WatchImageAsync(ImageId, long)"/>
    async ReactorTask<bool> WatchImageAsync(string pool, string name, long deadlineNanos) => true;

    /// <inheritdoc cref="Monitors.MonClient.AskForEpoch"/>
    void AskForEpoch(Epoch epoch) { }

    /// <summary>Why no monitor is connected, in words; empty = one is, or nothing is known.</summary>
    string Refusal => "";

    /// <inheritdoc cref="Monitors.MonClient.WhyNoMap"/>
    string WhyNoMap => "";

    /// <inheritdoc cref="Monitors.MonClient.RefusedSinceNanos"/>
    long? RefusedSinceNanos => null;

    /// <inheritdoc cref="Monitors.MonClient.Advice"/>
    string Advice(string option) => "";

    /// <inheritdoc cref="Monitors.MonClient.Unseen"/>
    string Unseen(string option, string doing = "see it") => "";

    /// <inheritdoc cref="Monitors.MonClient.CodeOfMissing"/>
    ErrorCode CodeOfMissing(string pool) => ErrorCode.None;

    /// <summary>Asks for the wrapped data key of an encrypted image.</summary>
    /// <returns>The key slots, or the reason why there are none.</returns>
    ReactorTask<(Errno Status, ImageKeyRecord? Slots, string Text)> KeysAsync(ImageId image, long deadlineNanos);

    /// <summary>Finds a snapshot by its name, and waits for a map that has it.</summary>
    /// <returns>The snapshot, or the reason why there is none.</returns>
    ReactorTask<(Errno Status, SnapshotRecord? Found, string Text)> FindSnapshotAsync(ImageId image, string name,
        long deadlineNanos);

    /// <summary>Sends an owner's answer in the round of a snapshot. It may get lost.</summary>
    void Report(GateReport report);

    /// <summary>Asks to own the image.</summary>
    /// <param name="onlyFrom">Process that must own the image now; Guid.Empty = any, or none.</param>
    ReactorTask<OwnershipGrant> AcquireAsync(ImageId image, string description, ImageOpenMode mode, Guid onlyFrom,
        ImageClientOptions options, long deadlineNanos);

    /// <summary>Returns the time for a renewal: the latest one, or an earlier one of other images.</summary>
    long RenewalDue(long latestNanos) => latestNanos;

    /// <summary>Renews the ownership, and reports the recent I/O.</summary>
    /// <returns>None; Stale = another client owns the image now; anything else: the outcome is unknown, ask
    /// again.</returns>
    ReactorTask<(Errno Status, float LimitShare)> RenewAsync(ImageId image, ulong generation, IoLoad load,
        long deadlineNanos);

    /// <summary>Announces that this client has opened the image for reading, or has closed it. Readers are listed, but
    /// do not exclude other clients.</summary>
    /// <returns>None and the time to live; anything else: the monitors may not know, announce again.</returns>
    ReactorTask<OwnershipGrant> AnnounceReaderAsync(ImageId image, ulong snapshot, string description, bool isOpen,
        IoLoad load, long deadlineNanos);

    /// <param name="allClosed">True if every PG has opened and closed the session: no change can follow.</param>
    ReactorTask<Errno> ReleaseAsync(ImageId image, ulong generation, bool allClosed, long deadlineNanos);
}
