using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Store;

/// <summary>The images that the map service of each machine has attached. After a reboot, the service knows only the
/// machine's id, and must detach them.</summary>
internal sealed class MappedImages
{
    private readonly Dictionary<string, HashSet<ulong>> _byMachine = []; // its order never counts

    /// <returns>Null if there are none. Not to be changed.</returns>
    public HashSet<ulong>? Of(string machine) => _byMachine.GetValueOrDefault(machine);

    /// <summary>Takes the change of one record; null = there is none.</summary>
    public void Replace(ImageInfo? old, ImageInfo? now)
    {
        foreach (AttachmentRecord one in old?.Attachments.All ?? [])
        {
            if (Of(one.Machine) is { } ids && ids.Remove(old!.Id.Value) && ids.Count == 0)
            {
                _ = _byMachine.Remove(one.Machine);
            }
        }
        foreach (AttachmentRecord one in now?.Attachments.All ?? [])
        {
            if (!one.ByMap || one.Machine.Length == 0) { continue; }
            _ = (_byMachine[one.Machine] = Of(one.Machine) ?? []).Add(now!.Id.Value);
        }
    }
}
