using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary>The secret that is to open an image from now on. Blocks. A key file that is made here is never deleted:
/// another command may have made it the only key of an image.</summary>
/// <param name="image">pool/image.</param>
/// <param name="note">Null = the name of the file.</param>
/// <param name="countRounds">Gives the rounds of PBKDF2 for a passphrase.</param>
internal sealed class NewImageKey(SecretPlace place, string image, string? note, Func<int> countRounds)
{
    /// <summary>Ways in which the old secret may open the image after the planned rotation.</summary>
    private readonly List<string> _waysLeft = [];

    private ImageSecret? _secret;
    private string? _madeFile;

    /// <summary>Path of the key file if this command has made it.</summary>
    public string? MadeFile => _madeFile;

    public ImageKeyKind Kind => KeySlots.KindOf(Secret.Kind);

    /// <summary>Says as what the secret was taken.</summary>
    public string Text => Secret.Kind switch
    {
        ImageSecretKind.Program => $"the program {Secret.Source}",
        ImageSecretKind.KeyFile => $"the {(_madeFile is null ? "" : "new ")}key file {Secret.Source}",
        _ => place.IsTyped ? "the passphrase" : $"the text of {Secret.Source} as a passphrase",
    };

    private ImageSecret Secret => _secret ??= place.ReadOrMake(image, KernelSecrets.Instance, out _madeFile);
    private string Note => note ?? Path.GetFileName(Secret.Source);

    /// <summary>Ends the message of a refusal.</summary>
    public string LeftText => _madeFile is null ? ""
        : $"; the new file {_madeFile} was left, since another command may use it";

    /// <summary>Throws unless the monitors have made a change. Without their answer it may still take effect.</summary>
    /// <param name="refused">Begins the message of a refusal.</param>
    /// <param name="unknown">Begins the message of an unknown outcome.</param>
    /// <param name="left">Ends the message of a refusal.</param>
    public static void Require(ControlReply reply, string refused, string unknown, string left = "")
    {
        bool isUnknown = reply.Status is ControlStatus.StatusTimeout or ControlStatus.StatusNoConnection;
        try { ClusterSession.Require(reply, isUnknown ? unknown : refused); }
        catch (OperatorException error) when (!isUnknown)
        {
            throw new OperatorException(error.Code, error.Message + left) { Reason = error.Reason };
        }
    }

    /// <summary>Throws unless the monitors have taken this key.</summary>
    public void RequireTaken(ControlReply reply, string refused, string unknown) =>
        Require(reply, refused, unknown, LeftText);

    /// <summary>True if the secret exists, and opens another image.</summary>
    /// <param name="check">Of that image's data key.</param>
    public bool Opens(ImageKeyRecord slots, string other, ulong check) =>
        place.Has(image) && KeySlots.Unwrap(slots, Secret, other, check).Key is not null;

    /// <summary>Makes a slot that has been tried.</summary>
    public ImageKeySlot Wrap(DataKey key)
    {
        CoreDumps.Forbid();
        (ImageKeySlot? slot, string wrong) = KeySlots.Wrap(key, Secret, image, Note, KernelSecrets.Instance,
            Secret.Kind == ImageSecretKind.Passphrase ? countRounds() : 0);
        return slot ?? throw new OperatorException(ExitCode.Failed,
            $"{Secret.Source}: {wrong}; nothing was changed{LeftText}");
    }

    /// <summary>Makes the slot of a new image. Another command may wrap another data key under the same name, before or
    /// after the monitors decide. So a program must show that this does the slot no harm.</summary>
    public ImageKeySlot WrapFirst(DataKey key)
    {
        ImageKeySlot slot = Wrap(key);
        if (Secret.Kind != ImageSecretKind.Program) { return slot; }
        _ = KeyProgram.Wrap(Secret.Source, image, DataKey.Create(KernelSecrets.Instance)); // a refusal is safe, too
        return KeySlots.Opens(Secret, slot, image, key.Check) is true ? slot
            : throw new OperatorException(ExitCode.Failed,
                $"{Secret.Source} did not give a data key back after it had wrapped another, so image '{image}' was "
                    + "not made: let the program store each key under a new name, or refuse to replace one");
    }

    /// <summary>Works out what 'key add' or 'key rotate' asks of the monitors. A secret gets one slot only, and a
    /// rotation removes all slots of the old one.</summary>
    /// <param name="keys">Has the old secret.</param>
    /// <param name="check">Of the image's data key.</param>
    /// <returns>The request; or null and the slot of this key, if an earlier command has done the work.</returns>
    public (ImageKeyChangeRequest? Request, uint Had) Plan(ImageKeyring keys, ImageKeyRecord record, ulong check,
        bool isRotation)
    {
        OpenedSlot opened = keys.Unlock(image, check, record, out ImageSecret? old);
        if (opened.Key is null || old is null)
        {
            uint had = isRotation && old is not null ? SlotAfterRotation(record, check, old) : 0;
            return had > 0 ? (null, had)
                : throw new OperatorException(ExitCode.Permission, $"image '{image}': {opened.WhyNot}")
                { Reason = ErrorCode.NoImageKey };
        }
        if (isRotation) { RequireReplaceable(old, opened.Number); }
        else if (record.Slots.Count >= ClusterLimits.MaxImageKeys && !place.Has(image))
        {
            throw new OperatorException(ExitCode.Failed,
                $"image '{image}' has {ClusterLimits.MaxImageKeys} keys, which is the limit: remove one first");
        }
        List<uint> own = KeySlots.SlotsOf(record.Slots, Secret, image, check, Note);
        if (!isRotation && own.Count > 0) { return (null, own[0]); }
        ImageKeyChangeRequest request = new() { Add = Wrap(opened.Key) };
        if (!isRotation) { return (request, 0); }
        request.Remove.Add(opened.Number);
        foreach (ImageKeySlot slot in record.Slots)
        {
            if (slot.Number == opened.Number) { continue; }
            bool? goes = own.Contains(slot.Number) ? true : KeySlots.Opens(old, slot, image, check);
            if (goes is true) { request.Remove.Add(slot.Number); }
            if (goes is null)
            {
                _waysLeft.Add($"key {slot.Number} stays, and {old.Source} may still open it: the program failed when "
                    + $"that was tried; unless the key is another program's, 'fastblock image key rm {image} "
                    + $"{slot.Number}'");
            }
        }
        if (old.Kind == ImageSecretKind.Program && old.Source != Secret.Source
            && KeySlots.Opens(old, request.Add, image, check) is true)
        {
            _waysLeft.Add($"{old.Source} opens the new key, too: take its rights away at the key server");
        }
        return (request, 0);
    }

    /// <summary>Fails a rotation that was carried out, unless the old secret is known to open nothing. A refusal in
    /// advance would block every rotation beside the slot of another program.</summary>
    public void RequireOldKeyEnded()
    {
        if (_waysLeft.Count == 0) { return; }
        throw new OperatorException(ExitCode.Failed,
            $"image '{image}' has its new key, but {string.Join("; ", _waysLeft)}");
    }

    private void RequireReplaceable(ImageSecret old, uint number)
    {
        if (number == 0)
        {
            throw new OperatorException(ExitCode.Usage,
                "the data key itself cannot be replaced: copy the image into a new one, or use 'image key add'");
        }
        // A program may wrap with a newer key of its server.
        if (old.Kind != ImageSecretKind.Program && old.Kind == Secret.Kind
            && old.Bytes.AsSpan().SequenceEqual(Secret.Bytes))
        {
            throw new OperatorException(ExitCode.Usage, "the new key is the same as the old one: give --new-key "
                + "another file, and move that into the place of the old one afterwards");
        }
    }

    /// <summary>Finds this key's slot when the old secret opens none.</summary>
    /// <returns>0 if there is none, or another slot may be the one that was meant.</returns>
    private uint SlotAfterRotation(ImageKeyRecord record, ulong check, ImageSecret old)
    {
        bool isProgram = old.Kind == ImageSecretKind.Program;
        if (old.Kind == ImageSecretKind.DataKey || !place.Has(image) || (isProgram && old.Source == Secret.Source))
        {
            return 0;
        }
        List<uint> own = KeySlots.SlotsOf(record.Slots, Secret, image, check, Note);
        bool mayBePassphrase = isProgram && KeyProgram.MayBePassphrase(old.Source);
        foreach (ImageKeySlot slot in record.Slots)
        {
            bool mayBeOld = slot.Kind == KeySlots.KindOf(old.Kind) || old.Doubt.Length > 0
                || (mayBePassphrase && slot.Kind == ImageKeyKind.ImageKeyPassphrase);
            if (mayBeOld && !own.Contains(slot.Number)) { return 0; }
        }
        return own.Count > 0 ? own[0] : 0;
    }
}
