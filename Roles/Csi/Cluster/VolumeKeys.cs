using System.Collections.Generic;
using System.Text;
using System.Threading;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Csi.Calls;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Cluster;

/// <summary>The secrets of one call. Each is a passphrase, or the text of a key file. None outlives the call.</summary>
internal sealed class VolumeKeys(ClusterLink cluster, IDictionary<string, string> secrets)
{
    private const string Own = "image-key", OfParent = "parent-key";

    /// <summary>A passphrase takes a core for a second. Several at once would get fewer rounds.</summary>
    private static readonly Lock OneAtATime = new();

    /// <summary>True if a new clone gets another secret than its source has.</summary>
    public bool DifferFromParent => secrets.ContainsKey(OfParent) && TextOf(OfParent) != TextOf(Own);

    /// <returns>Null if the volume is not encrypted.</returns>
    public string? TextFor(KnownVolume volume) => volume.Image.Encryption is null ? null : TextOf(Own);

    public DataKey Unlock(KnownVolume volume) => Unlock(volume, Own);

    /// <summary>Gives a new image its data key, and a clone that of its parent.</summary>
    public void Encrypt(ImageCreateRequest create, KnownVolume? parent)
    {
        ImageSecret secret = SecretOf(Own);
        DataKey? parentKey =
            parent?.Image.Encryption is null ? null : Unlock(parent, secrets.ContainsKey(OfParent) ? OfParent : Own);
        ImageAdmin.AddKey(create, parentKey, key => Wrap(key, secret, $"{create.Pool}/{create.Name}"));
    }

    private static ImageKeySlot Wrap(DataKey key, ImageSecret secret, string image)
    {
        lock (OneAtATime)
        {
            int rounds = secret.Kind is ImageSecretKind.Passphrase ? KeySlots.RoundsOfOneSecond(new BootClock()) : 0;
            (ImageKeySlot? slot, string why) = KeySlots.Wrap(key, secret, image, "csi", KernelSecrets.Instance, rounds);
            return slot ?? throw Refusal.Invalid($"{secret.Source}: {why}");
        }
    }

    private DataKey Unlock(KnownVolume volume, string name)
    {
        ImageSecret secret = SecretOf(name);
        ControlRequest request = new() { ImageKeys = new() { Image = volume.Id } };
        ImageKeyRecord slots = cluster.Ask($"the keys of {volume.Spec}", request).ImageKeysResult.Keys ?? new();
        lock (OneAtATime)
        {
            OpenedSlot opened = KeySlots.Unwrap(slots, secret, $"{volume.Spec}", volume.Image.Encryption!.Check);
            return opened.Key ?? throw Refusal.Of(StatusCode.PermissionDenied, $"{volume.Spec}: {opened.WhyNot}");
        }
    }

    private ImageSecret SecretOf(string name) =>
        ImageSecret.Parse(Encoding.UTF8.GetBytes(TextOf(name)), $"the secret '{name}'");

    private string TextOf(string name) =>
        secrets.TryGetValue(name, out string? text) && Encoding.UTF8.GetByteCount(text) <= ImageSecret.MaxBytes ? text
            : throw Refusal.Invalid($"an encrypted volume needs a secret with the entry '{name}', of at most "
                + $"{ImageSecret.MaxBytes} bytes");
}
