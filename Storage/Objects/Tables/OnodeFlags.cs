using System;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>States of an object in memory; see <see cref="Onode"/>.</summary>
[Flags]
internal enum OnodeFlags : ushort
{
    None = 0,

    /// <summary>The object exists: something was applied to it. Without this flag only reservations or
    /// a pending deletion keep it.</summary>
    Exists = 1,

    /// <summary>The key-value store holds (or is about to hold) a record of it.</summary>
    Recorded = 2,

    /// <summary>The object's record must be written, or deleted when the object no longer exists. The
    /// object is in the dirty queue.</summary>
    Dirty = 4,

    /// <summary>A move home, an installation or a repair is working on the object. Its
    /// units stay where they are.</summary>
    Busy = 8,

    /// <summary>Some promised units may no longer be needed. This is checked when
    /// the last reservation goes.</summary>
    LoosePromises = 16,

    /// <summary>The object is newer than its record in ways that no overlay entry shows
    /// (discards). It is in the stale list.</summary>
    Stale = 64,

    /// <summary>The contents were removed while the object was busy. The task that works on
    /// it must not bring them back.</summary>
    Removed = 128,

    /// <summary>Some blocks of the object are lost; see LostMarks.cs.</summary>
    Lost = 256,

    /// <summary>The key-value store holds (or is about to hold) a record of lost blocks.</summary>
    LostRecorded = 512,

    /// <summary>Blocks were discarded while the object was busy.</summary>
    Discarded = 1024,
}
