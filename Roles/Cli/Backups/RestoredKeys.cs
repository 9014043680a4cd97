using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>Gives an unfinished image the key slots of a backup. That needs none of the keys.</summary>
internal sealed class RestoredKeys(CopyRun run, ImageSpec spec, ManifestImage saved, bool areOld)
{
    /// <summary>An image has no slots after 'mon recover', but a new one needs a slot. It gets a void one.</summary>
    private readonly List<ImageKeySlot> _slots = [.. saved.Keys.DefaultIfEmpty(CloneStages.VoidSlot)];

    public async ReactorTask StoreAsync(ulong image)
    {
        string refused = $"image '{spec}' did not get its keys";
        IList<ImageKeySlot> present =
            (await run.Calls.AskAsync(new() { ImageKeys = new() { Image = image } }, refused))
                .ImageKeysResult.Keys.Slots;
        List<uint> stale = [.. present.Where(one => !Has(_slots, one)).Select(one => one.Number)];
        foreach (ImageKeySlot? slot in _slots.Where(one => !Has(present, one)).DefaultIfEmpty())
        {
            if (slot is null && stale.Count == 0) { break; }
            _ = await run.Calls.AskAsync(
                new() { ImageKeyChange = new() { Image = image, Add = slot, Remove = { stale } } }, refused);
            stale.Clear();
        }
    }

    /// <summary>Says which keys open the image.</summary>
    public void Tell()
    {
        string origin = $"{saved.Pool}/{saved.Name}";
        Notice.Tell($"image '{spec}' is encrypted, " + (saved.Keys.Count == 0
            ? "and its backup has no key slot: add one with the file from 'fastblock image key export'"
            : $"with the keys of '{origin}' from "
                + (areOld ? "this backup" : "its newest backup, in any series (--old-keys: from this one)")
                + (origin == $"{spec}" ? "" : "; key folders and programs get the new name")));
    }

    private static bool Has(IList<ImageKeySlot> slots, ImageKeySlot slot) =>
        slots.Any(one => one.Wrapped == slot.Wrapped);
}
