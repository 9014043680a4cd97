using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>fastblock image clone</c>. Each clone is one request, so a failure may leave some of them.</summary>
internal sealed class CloneCommand(ClusterSession session, ParseResult parsed, ImageSpec parent)
{
    /// <summary>Requests in flight. Other commands queue behind them at the monitors.</summary>
    private const int Depth = 8;

    private static readonly Option<int?> Count = new("--count")
    {
        Description = "Make N clones, called IMAGE-1 to IMAGE-N.",
        HelpName = "N",
    };

    private static readonly Option<string?> Size = new("--size", "-s")
    {
        Description = "A larger size than the snapshot's.",
        HelpName = "SIZE",
    };

    private static readonly Option<bool> Encrypt = new("--encrypt")
    {
        Description = "Encrypt the clone's own data, with a key that --image-key opens. Clones of an encrypted image "
            + "always do.",
    };

    private static readonly Option<string?> ParentSecret = new("--parent-key")
    {
        Description = "What opens an encrypted parent, if --image-key does not.",
        HelpName = "FILE|-|PROGRAM",
    };

    private readonly SecretPlace _place = new(session.Config.Client.ImageKeys);
    private readonly Queue<(ImageSpec Spec, NewImageKey? Key, ReactorTask<ControlReply> Reply)> _asked = new();
    private readonly List<(ImageSpec Spec, NewImageKey? Key, ImageCreateResult Result)> _made = [];
    private OperatorException? _failure;
    private DataKey? _parentKey;
    private bool _sharesParentKey;

    private bool Encrypts => _parentKey is not null || parsed.GetValue(Encrypt);

    public static Command Create()
    {
        Argument<string> snapshot = new("POOL/IMAGE@SNAP") { Description = "The parent. It needs no protection." };
        Argument<string[]> names = new("POOL/IMAGE")
        {
            Description = "The new images, in any pools.",
            Arity = ArgumentArity.OneOrMore,
        };
        return new ManualCommand("clone", "Make images that begin with the contents of a snapshot, without a copy.",
            "fastblock image clone vol/debian@v1 vol/vm1", "fastblock image clone vol/debian@v1 fast/web --count 100")
        {
            snapshot, names, Count, Size, ImageCommand.Writers, Encrypt, CommonOptions.ImageKey, ParentSecret,
            ParentKeyRule.Share, SpreadOption.Option, LabelText.Option, RepeatOptions.IfMissing,
        }.Does(parsed =>
        {
            ImageSpec parent = ImageSpec.ParseSnapshot(parsed.GetRequiredValue(snapshot));
            ImageSpec[] clones = ParseNames(parsed.GetRequiredValue(names), parsed.GetValue(Count));
            ImageCreateRequest model = new()
            {
                SizeBytes = parsed.GetValue(Size) is { } size ? ImageCommand.ParseImageSize(size) : 0,
                Writers = ImageCommand.WritersOf(parsed),
                Spread = SpreadOption.Of(parsed),
                Labels = { LabelText.Of(parsed) },
                IfMissing = parsed.GetValue(RepeatOptions.IfMissing),
            };
            return ClusterSession.Run(parsed,
                session => new CloneCommand(session, parsed, parent).RunAsync(clones, model));
        });
    }

    private static ImageSpec[] ParseNames(string[] names, int? count)
    {
        ImageSpec[] specs = Array.ConvertAll(names, ImageSpec.Parse);
        string? wrong = count is < 1 or > ClusterLimits.MaxImages ? $"--count: must be 1 to {ClusterLimits.MaxImages}"
            : count is not null && specs.Length > 1 ? "--count goes with one name"
            : specs.Distinct().Count() < specs.Length ? "a name is given twice" : null;
        return wrong is not null ? throw new OperatorException(ExitCode.Usage, wrong) : count is null ? specs
            : [.. Enumerable.Range(1, count.Value).Select(number => ImageSpec.Parse($"{specs[0]}-{number}"))];
    }

    private async ReactorTask<ExitCode> RunAsync(ImageSpec[] clones, ImageCreateRequest model)
    {
        ClusterMap map = await (clones is [{ } only] ? session.MapOfAsync(only) : session.MapAsync());
        ImageInfo image = (await ImageShowCommands.FindAsync(session, parent.Live)).Image;
        ControlReply found = await session.Snapshots.FindAsync(image.Id, parent.Snapshot!);
        ClusterSession.Require(found, "no clone was made");
        SnapshotStatus snapshot = found.SnapshotListResult.Snapshots[0];
        foreach (ImageSpec clone in clones)
        {
            PoolInfo pool = ImageShowCommands.FindPool(session, map, clone.Pool, "--manage");
            if (model.IfMissing || !map.TryGetImage(pool.Id, clone.Image, out _)) { continue; }
            throw new OperatorException(ExitCode.Exists, $"no clone was made: there is an image {clone} already");
        }
        await OpenParentAsync(image);
        model.Parent = new AncestorRecord { Image = image.Id.Value, Snapshot = snapshot.Record.Id };
        foreach (ImageSpec clone in clones.TakeWhile(_ => _failure is null))
        {
            try { await AskAsync(clone, new ImageCreateRequest(model) { Pool = clone.Pool, Name = clone.Image }); }
            catch (OperatorException error) { _failure = error; }
            await DrainAsync(_made.Count == 0 ? 0 : Depth - 1); // the first one finds the usual refusals
        }
        await DrainAsync(0);
        if (_made.Count > 0) { Print(Math.Max(model.SizeBytes, snapshot.Record.SizeBytes)); }
        return _failure is null ? ExitCode.Ok : throw new OperatorException(_failure.Code,
            _failure.Message + (clones.Length > 1 ? $"; {_made.Count} of {clones.Length} clones were made" : ""))
        { Reason = _failure.Reason };
    }

    private async ReactorTask OpenParentAsync(ImageInfo image)
    {
        string? secret = parsed.GetValue(ParentSecret);
        string? wrong = image.Encryption is not null
            ? (_place.IsNowhere ? "is encrypted, and so are its clones: give --image-key" : null)
            : secret is not null ? "is not encrypted: leave --parent-key out"
            : session.Config.Client.IsImageKeyGiven && !Encrypts ? "is not encrypted: --image-key needs --encrypt"
            : null;
        if (wrong is not null) { throw new OperatorException(ExitCode.Usage, $"image '{parent.Live}' {wrong}"); }
        if (image.Encryption is null) { return; }
        bool isSame = secret is null || (secret == session.Config.Client.ImageKeys && Console.IsInputRedirected);
        // A folder may have another secret for each image.
        _sharesParentKey = parsed.GetValue(ParentKeyRule.Share) || (isSame && !_place.IsFolder);
        _parentKey = await ImageKeySubcommands.UnlockAsync(session, parent.Live, image,
            isSame ? _place : new SecretPlace(secret!), secret is null ? "; --parent-key names the parent's key" : "");
    }

    private async ReactorTask AskAsync(ImageSpec clone, ImageCreateRequest create)
    {
        NewImageKey? first = null;
        session.RenewTimeout();
        if (Encrypts && await ImageKeySubcommands.NeedsKeyAsync(session, create))
        {
            (_, first) = await ImageKeySubcommands.AddFirstKeyAsync(session, clone, create, _place, _parentKey,
                _sharesParentKey);
        }
        session.RenewTimeout();
        _asked.Enqueue((clone, first, session.Images.CreateAsync(create)));
    }

    private async ReactorTask DrainAsync(int left)
    {
        while (_asked.Count > left)
        {
            (ImageSpec clone, NewImageKey? key, ReactorTask<ControlReply> asked) = _asked.Dequeue();
            ControlReply reply = await asked;
            try
            {
                NewImageKey.Require(reply, $"image '{clone}' was not made",
                    $"it is unknown whether image '{clone}' was made: see 'fastblock image children {parent}'",
                    key?.LeftText ?? "");
                if (Encrypts && reply.ImageCreateResult.Existed)
                {
                    await ImageKeySubcommands.RequireOpensAsync(session, clone, _place);
                }
                _made.Add((clone, key, reply.ImageCreateResult));
            }
            catch (OperatorException error) { _failure ??= error; }
        }
    }

    private void Print(long sizeBytes) => CommandOutput.PrintObject(session.Json, json =>
    {
        json.WriteString("parent", parent.ToString());
        json.WriteNumber("size_bytes", sizeBytes);
        json.WriteBoolean("encrypted", Encrypts);
        json.WriteStartArray("clones");
        foreach ((ImageSpec clone, NewImageKey? key, ImageCreateResult result) in _made)
        {
            json.WriteStartObject();
            json.WriteString("image", clone.ToString());
            json.WriteNumber("id", result.Id);
            if (parsed.GetValue(RepeatOptions.IfMissing)) { json.WriteBoolean("existed", result.Existed); }
            json.WriteString("key_file", key?.MadeFile);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }, string.Join('\n', _made.Select(one => one.Result.Existed ? $"image '{one.Spec}' exists already"
        : $"image '{one.Spec}' cloned from '{parent}', {SizeText.Format(sizeBytes)}"
        + (one.Key is null ? "" : $", encrypted; its key is {one.Key.Text}"))));
}
