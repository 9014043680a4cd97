using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images.Routing;

namespace Fastblock.Roles.Client.Images;

/// <summary>Limits and times of an <see cref="ImageClient"/>; the simulator sets them tiny.</summary>
internal sealed record ImageClientOptions
{
    /// <summary>Uuid of this client process, for hellos and ownership.</summary>
    public Guid Instance { get; init; }

    /// <summary>True if this process serves no subsystems. OSDs then let it read with an old map.</summary>
    public bool IsNoGateway { get; init; }

    /// <summary>True if each read of a clone's snapshot asks the clone's PG before the parent's. Only that PG refuses
    /// a gateway that has missed a withdrawal.</summary>
    public bool AsksCloneFirst { get; init; }

    /// <summary>True if clients on other reactors will join this one: see <see cref="ImageClient.Share"/>.</summary>
    public bool IsShared { get; init; }

    /// <summary>True if the client goes on as a reader when another client takes the image, and may become its owner
    /// again: see <see cref="ImageClient.OwnAsync"/>.</summary>
    public bool ReadsAfterTakeover { get; init; }

    /// <summary>True if this client may own an unfinished image, in order to finish it.</summary>
    public bool Finishes { get; init; }

    /// <summary>Turn of the series for which this client owns a standby; 0 = it owns none. With an old turn it gets no
    /// image, so a late worker cannot take a promoted one.</summary>
    public ulong StandbyTurn { get; init; }

    /// <summary>Number of the attachment for which this client acts; 0 = none. The client gets the image from any
    /// owner, and ends with the attachment.</summary>
    public ulong Attachment { get; init; }

    /// <summary>True if the image's limits do not bind this client, which has a pace of its own.</summary>
    public bool IgnoresLimits { get; init; }

    /// <summary>Tells whether a change waits for room instead of failing; null = it fails. Any thread.</summary>
    public Func<bool>? WaitsWhenFull { get; init; }

    /// <summary>True if changes that fail for lack of room get a log line. A command reports that itself.</summary>
    public bool LogsNoSpace { get; init; }

    /// <summary>Pause between the attempts of changes that wait for room.</summary>
    public long FullRetryNanos { get; init; } = Units.NanosPerSecond;

    /// <summary>Location of this client: reads go to the nearest replica. Null = reads go to the leader.</summary>
    public ClientLocation? Place { get; init; }

    /// <summary>Finds the keys of encrypted images. Null = this client opens none.</summary>
    public IImageKeys? Keys { get; init; }

    /// <summary>True if an encrypted image is read and written as it is stored, without its key.</summary>
    public bool KeepsCiphertext { get; init; }

    /// <summary>True if that holds for an encrypted clone, too. Each block is then under the key of the image that
    /// stores it, and the caller has to tell them apart.</summary>
    public bool MixesKeys { get; init; }

    /// <summary>Gets a line when the client is cut off from an OSD; null = no lines.</summary>
    public Log? Log { get; init; }

    /// <summary>Shared by the cores that write to one <see cref="Log"/>; null = there is one core.</summary>
    public CutOffOsds? CutOffs { get; init; }

    /// <summary>Maximum number of requests to OSDs at a time; further I/O waits in the client. Enough for 16 MiB of 4
    /// KiB I/O.</summary>
    public int MaxRequests { get; init; } = 4096;

    /// <summary>Maximum number of requests of all images of a reactor together. Beyond it each image gets only one, and
    /// further I/O waits.</summary>
    public int MaxRequestsOfCore { get; init; } = 1 << 20;

    /// <summary>Maximum requests in flight for one I/O: a discard of a whole image must not fill the table.</summary>
    public int MaxRequestsPerIo { get; init; } = 64;

    /// <summary>Maximum parts in flight, for all I/Os together, that write zeros and keep the space.
    /// A part has up to 512 KiB.</summary>
    public int MaxZeroFills { get; init; } = 8;

    /// <summary>Silence of an OSD after which a request goes to the next replica. Doubles while the silence lasts. If
    /// the OSD answers probes, the client waits instead: repetitions would only add to its load. No longer than
    /// replicas take to notice a lost leader: a longer wait would gain nothing.</summary>
    public long RequestTimeoutNanos { get; init; } = 500 * Units.NanosPerMilli;

    /// <summary>Maximum of <see cref="RequestTimeoutNanos"/> after doubling.</summary>
    public long RequestTimeoutMaxNanos { get; init; } = 8 * Units.NanosPerSecond;

    /// <summary>Time without an answer after which a request to a live OSD is sent again: the OSD may have lost track
    /// of it. Far longer than an overloaded OSD takes. Doubles up to <see cref="RequestLostMaxNanos"/>, until answers
    /// are prompt again.</summary>
    public long RequestLostNanos { get; init; } = 10 * Units.NanosPerSecond;

    /// <inheritdoc cref="RequestLostNanos"/>
    public long RequestLostMaxNanos { get; init; } = 80 * Units.NanosPerSecond;

    /// <summary>Maximum time for a connection to come up, before the PGs that wait for
    /// it try their next replica.</summary>
    public long ConnectWaitNanos { get; init; } = 250 * Units.NanosPerMilli;

    /// <summary>Pause after every replica of a PG has refused; grows to <see cref="BackOffMaxNanos"/>. Must stay below
    /// half the time of an election.</summary>
    public long BackOffMinNanos { get; init; } = Units.NanosPerMilli;

    /// <inheritdoc cref="BackOffMinNanos"/>
    public long BackOffMaxNanos { get; init; } = 50 * Units.NanosPerMilli;

    /// <summary>Pause between attempts to connect to one OSD; doubles up to <see cref="ReconnectMaxNanos"/>.</summary>
    public long ReconnectMinNanos { get; init; } = 5 * Units.NanosPerMilli;

    /// <inheritdoc cref="ReconnectMinNanos"/>
    public long ReconnectMaxNanos { get; init; } = 500 * Units.NanosPerMilli;

    /// <summary>Maximum time that closing waits for the PGs and the monitors. Those that it does not reach learn of
    /// the end from the next owner.</summary>
    public long CloseTimeoutNanos { get; init; } = 2 * Units.NanosPerSecond;

    /// <summary>Maximum time that closing waits for the PGs after it has given up I/O. A stuck PG will not answer, and
    /// a front end that stops needs its remaining time to give the image back.</summary>
    public long StuckCloseNanos { get; init; } = 200 * Units.NanosPerMilli;

    /// <summary>Maximum time that a reader's closing waits for the monitors.</summary>
    public long ReaderCloseNanos { get; init; } = 200 * Units.NanosPerMilli;
}
