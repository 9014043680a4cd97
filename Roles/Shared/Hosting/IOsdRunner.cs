using System;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Starts and stops the OSD on one device of this machine. Every method may be repeated.</summary>
internal interface IOsdRunner : IDisposable
{
    /// <summary>Starts the OSD unless it runs.</summary>
    void Start(OsdInfo osd);

    /// <summary>Returns when the OSD has ended.</summary>
    void Stop(uint id);

    /// <summary>Throws, with the end of its log, if the OSD that was started has given up.</summary>
    void RequireAlive(uint id);

    /// <summary>Gives the options of an OSD to its successor.</summary>
    void HandOver(uint id, OsdInfo successor) { }
}
