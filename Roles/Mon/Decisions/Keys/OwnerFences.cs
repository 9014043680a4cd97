using System;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions.Keys;

/// <summary>Ends the ownership of images whose owner may not write to them any more. OSDs refuse its requests by
/// themselves. Without this, others would have to wait until it counts as dead.</summary>
internal sealed class OwnerFences(MonFacts facts)
{
    /// <summary>Rights with which all present owners may write.</summary>
    private ClientTable? _checked;

    /// <summary>Ends ownerships in the same transaction as the change of rights. Those that do not fit into one
    /// transaction are left to the next tick.</summary>
    /// <param name="clients">Rights after the change.</param>
    public async ReactorTask EndAsync(MonChanges changes, ClientTable clients)
    {
        if (facts.Map.Cluster!.Auth is AuthMode.AuthOff || ReferenceEquals(clients, _checked)) { return; }
        int most = MonLimits.ImagesPerTransaction, ended = 0;
        foreach (ImageInfo image in facts.Map.Images)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (!image.HasWriters || image.State is not ImageState.Ready) { continue; }
            WriterRecord[] all = image.ListWriters();
            WriterRecord[] staying = Array.FindAll(all, one => one.Client.Length == 0
                || (clients.TryGet(one.Client, out ClientInfo? its) && its.MayWrite(image)));
            if (staying.Length == all.Length) { continue; }
            if (ended == most) { return; }
            ended++;
            ImageInfo after = image.EndWriters(staying);
            changes.Put(after);
            facts.ImageUsers.ForgetEnded(after);
        }
        if (ended == 0) { _checked = clients; }
    }
}
