using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Manual;

/// <summary>Finds the words that can end a command line. The name of a value in the help, such as POOL/IMAGE or
/// file|mem, says what to offer for it.</summary>
internal sealed class Completion
{
    /// <summary>Most words that are offered. A shell's list is useless long before.</summary>
    public const int WordsMax = 10_000;

    private readonly List<Option> _options = [];
    private readonly List<string> _arguments = [];
    private readonly string _word;
    private Command _command;
    private Command? _parent;
    private Option? _open;

    /// <summary>Beginning of the word before its value, as in --device=.</summary>
    private readonly string _prefix = "";

    /// <param name="line">The line up to the cursor, beginning with the name of the program.</param>
    public Completion(Command root, string line)
    {
        _command = root;
        _options.AddRange(root.Options);
        List<string> words = Split(line);
        for (int i = 1; i < words.Count - 1; i++) { Take(words[i]); }
        _word = words[^1];
        if (_open is null && _word.IndexOf('=', StringComparison.Ordinal) is > 0 and int at
            && OptionOf(_word[..at]) is { } option)
        {
            (_open, _prefix) = (option, _word[..(at + 1)]);
        }
    }

    /// <summary>Options of the line that every command takes, each followed by its value. They name the
    /// cluster.</summary>
    public List<string> CommonWords { get; } = [];

    /// <summary>Words with their descriptions, after <see cref="Find"/>.</summary>
    public List<(string Word, string About)> Words { get; } = [];

    /// <summary>True if the word may be the name of a file, after <see cref="Find"/>.</summary>
    public bool TakesFiles { get; private set; }

    /// <summary>True if the cluster is to be asked for its groups.</summary>
    public bool WantsGroups { get; private set; }

    /// <summary>True if the cluster is to be asked for its repositories.</summary>
    public bool WantsRepos { get; private set; }

    /// <summary>The image or group whose snapshots the cluster is to be asked for; null = none.</summary>
    public string? SnapshotsOf { get; private set; }

    /// <summary>The image or group whose backups the repository is to be asked for; null = none.</summary>
    public string? BackupsOf { get; private set; }

    /// <summary>The value of --repo in the line; null = none.</summary>
    public string? Repo { get; private set; }

    /// <param name="ask">Asks the cluster, with true also for its clients; null = no answer. Called at most once, and
    /// only for names.</param>
    public void Find(Func<bool, ClusterNames?> ask)
    {
        if (_open is not null)
        {
            OfferValues(_open.Name == "--host" ? "HOST" : _open.HelpName ?? "", ask);
            return;
        }
        if (!_word.StartsWith('-'))
        {
            foreach (Command sub in _command.Subcommands)
            {
                if (_arguments.Count == 0) { Offer(sub.Name, CommandText.Summary(sub.Description)); }
            }
            if (NextArgument() is { } argument)
            {
                OfferValues(argument.Name, ask);
                return;
            }
            if (Words.Count > 0) { return; }
        }
        foreach (Option option in _options) { Offer(option.Name, CommandText.Summary(option.Description)); }
    }

    /// <summary>Splits a line as shells do. The last word may be empty, or have an open quote.</summary>
    private static List<string> Split(string line)
    {
        List<string> words = [""];
        char? quote = null;
        for (int i = 0; i < line.Length; i++)
        {
            char letter = line[i];
            if (letter == '\\' && quote != '\'' && i + 1 < line.Length) { words[^1] += line[++i]; }
            else if (letter == quote) { quote = null; }
            else if (quote is null && letter is ('\'' or '"')) { quote = letter; }
            else if (quote is not null || !char.IsWhiteSpace(letter)) { words[^1] += letter; }
            else if (words[^1].Length > 0) { words.Add(""); }
        }
        return words;
    }

    private void Take(string word)
    {
        string[] parts = word.Split('=', 2);
        if (_open is not null) { TakeValue(word); }
        else if (word.StartsWith('-'))
        {
            _open = OptionOf(parts[0]) is { Arity.MinimumNumberOfValues: > 0 } option ? option : null;
            if (_open is not null && parts.Length > 1) { TakeValue(parts[1]); }
        }
        else if (_arguments.Count == 0 && SubcommandOf(word) is { } sub)
        {
            (_parent, _command) = (_command, sub);
            _ = _options.RemoveAll(option => !option.Recursive);
            _options.InsertRange(0, sub.Options);
        }
        else { _arguments.Add(word); }
    }

    private void TakeValue(string value)
    {
        // The shell has not expanded the line yet.
        if (value.StartsWith("~/", StringComparison.Ordinal))
        {
            value = Environment.GetEnvironmentVariable("HOME") + value[1..];
        }
        if (_open!.Name is "--config" or "--mon" or "--key" or "--timeout") { CommonWords.AddRange(_open.Name, value); }
        if (_open.Name is "--repo") { Repo = value; }
        _open = null;
    }

    private Option? OptionOf(string name) =>
        _options.Find(option => option.Name == name || option.Aliases.Contains(name));

    private Command? SubcommandOf(string name)
    {
        foreach (Command sub in _command.Subcommands)
        {
            if (sub.Name == name || sub.Aliases.Contains(name)) { return sub; }
        }
        return null;
    }

    private Argument? NextArgument()
    {
        int before = _arguments.Count;
        foreach (Argument argument in _command.Arguments)
        {
            if (before < argument.Arity.MaximumNumberOfValues) { return argument; }
            before -= argument.Arity.MaximumNumberOfValues;
        }
        return null;
    }

    private void OfferValues(string valueName, Func<bool, ClusterNames?> ask)
    {
        ClusterNames? names = null;
        bool isAsked = false;
        string[] kinds = valueName.Split('|');
        foreach (string kind in kinds)
        {
            if (kinds.Length > 1 && char.IsLower(kind[0])) { Offer(_prefix + kind); }
            else if (OfferOwn(kind) is { } offerNames)
            {
                if (!isAsked) { (names, isAsked) = (ask(kind is "NAME" or "HOST"), true); }
                if (names is not null) { offerNames(names); }
            }
        }
    }

    /// <summary>Offers the values of a kind that need no cluster.</summary>
    /// <returns>The step that offers the others; null = there are none.</returns>
    private Action<ClusterNames>? OfferOwn(string kind)
    {
        bool isNew = _command.Name is ("create" or "clone") && _parent?.Name is ("pool" or "image");
        switch (kind, _open is null ? _parent?.Name : null)
        {
            case ("PATH" or "FILE" or "PROGRAM" or "DIR" or "FOLDER" or "FIRST" or "SECOND", _):
                TakesFiles = true;
                return null;
            case ("REPO", _):
                WantsRepos = true;
                return names => OfferAll(names.Repos);
            case ("POOL/NAME[@BACKUP]", _) when _word.Split('@') is [string saved, _]:
                Offer($"{saved}@latest");
                BackupsOf = saved;
                return names => OfferAll(names.Backups.Select(name => $"{saved}@{name}"));
            case ("POOL/NAME" or "POOL/NAME[@BACKUP]", _):
                WantsGroups = _word.Contains('/', StringComparison.Ordinal);
                return names =>
                {
                    OfferNames(names.Map, wantsPool: false, isNew: false);
                    OfferAll(names.Groups);
                };
            case ("SNAP", _) when _arguments.Count > 0:
                SnapshotsOf = _arguments[0].Split('@')[0];
                return names => OfferAll(names.Snapshots);
            case (_, _) when kind.StartsWith("POOL/", StringComparison.Ordinal) && _word.Split('@') is [string of, _]:
                (SnapshotsOf, WantsGroups) = (of[_prefix.Length..], kind == "POOL/GROUP@SNAP");
                return _command.Name == "create" ? null
                    : names => OfferAll(names.Snapshots.Select(name => $"{SnapshotsOf}@{name}"));
            case ("POOL/GROUP", _) when _command.Name == "create":
                return names => OfferNames(names.Map, wantsPool: false, isNew: true);
            case ("POOL/GROUP" or "POOL/GROUP@SNAP", _):
                WantsGroups = true;
                return names => OfferAll(names.Groups.Select(name => kind == "POOL/GROUP" ? name : $"{name}@"));
            case ("POOL/IMAGE@SNAP", _):
                return names => OfferNames(names.Map, wantsPool: false, isNew: false, end: "@");
            case ("POOL/IMAGE" or "POOL/IMAGE[@SNAP]", _):
            case ("POOL", _) when !isNew:
                return names => OfferNames(names.Map, kind == "POOL", isNew);
            case ("ID", "osd"):
                return names => OfferOsds(names, "");
            case ("ID", "mon"):
                return names => OfferMons(names, "");
            case ("SERVER", _):
                return OfferServers;
            case ("HOST", _) when _open?.Name == "--writer":
                return names => OfferWriters(names.Map);
            case ("HOST", _):
                return names => OfferAll(names.Hosts());
            case ("NAME", "auth") when _command.Name != "add":
                return names => OfferAll(names.Clients);
            case ("ROLE[.N]", _):
                OfferAll(RunTimeSettings.Roles);
                return _word.Contains('.', StringComparison.Ordinal) ? OfferServers : null;
            case ("NAME", "config"):
                OfferSettings();
                return null;
            case ("VALUE", "config"):
                OfferChoices(RunTimeSettings.Find(RunTimeSettings.RoleOf(_arguments[0]), _arguments[1], out _));
                return null;
            case ("LEVEL", _):
                OfferChoices(RunTimeSettings.Find("osd", "log.level", out _));
                return null;
            default:
                return null;
        }
    }

    private void OfferOsds(ClusterNames names, string role) =>
        names.Map.Osds.ForEach(osd => Offer($"{_prefix}{role}{osd.Id.Value}", osd.Host));

    private void OfferMons(ClusterNames names, string role)
    {
        foreach (MonInfo mon in names.Mons) { Offer($"{_prefix}{role}{mon.Id.Value}", mon.Address.ToString()); }
    }

    /// <summary>Offers the hosts that write to the image in the line, or are kept away from it.</summary>
    private void OfferWriters(ClusterMap map)
    {
        if (_arguments.Count > 0 && ImageSpec.TryParse(_arguments[0], out ImageSpec? spec)
            && map.TryGetImage(spec.Pool, spec.Image, out ImageInfo? image))
        {
            OfferAll(image.ListWriters().Select(one => one.Host).Union(image.ListBans(0).Select(one => one.Host))
                .Where(host => host.Length > 0));
        }
    }

    private void OfferServers(ClusterNames names)
    {
        OfferMons(names, "mon.");
        OfferOsds(names, "osd.");
        if (_command.Name == "ok-to-stop") { OfferAll(names.Hosts()); }
    }

    /// <summary>Offers the settings that the role in the line takes at run time.</summary>
    private void OfferSettings()
    {
        string role = RunTimeSettings.RoleOf(_arguments[0]);
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            if (RunTimeSettings.Find(role, key.FullName, out _) is null) { continue; }
            bool isShort = key.Section == role && !_word.Contains('.', StringComparison.Ordinal);
            Offer(isShort ? key.Name : key.FullName, CommandText.Summary(key.Help));
        }
    }

    /// <summary>Offers the words that a setting accepts, of those that any setting takes at run time.</summary>
    private void OfferChoices(ConfigKey? key)
    {
        string[] names =
        [
            .. Enum.GetNames<LogLevel>(), .. Enum.GetNames<WaitStrategy>(), .. Enum.GetNames<FullPolicy>(),
        ];
        foreach (string name in names)
        {
            string word = name.ToLowerInvariant();
            if (key is not null && RunTimeSettings.TrySet(key, new FastblockConfig(), word).WhyNot is null)
            {
                Offer(_prefix + word);
            }
        }
    }

    private void OfferAll(IEnumerable<string> words)
    {
        foreach (string word in words) { Offer(_prefix + word); }
    }

    /// <summary>Offers images like files: first their pool with a slash, then the images in it.</summary>
    private void OfferNames(ClusterMap map, bool wantsPool, bool isNew, string end = "")
    {
        if (!_word.Contains('/', StringComparison.Ordinal))
        {
            foreach (PoolInfo pool in map.Pools) { Offer($"{_prefix}{pool.Name}{(wantsPool ? "" : "/")}"); }
            return;
        }
        if (wantsPool || isNew) { return; }
        bool wantsTrash = _parent?.Name == "trash" && _command.Name != "mv";
        foreach (ImageInfo image in map.Images)
        {
            if ((wantsTrash ? image.Trash is not null : image.IsNamed)
                && map.TryGetPool(image.Pool, out PoolInfo? pool))
            {
                Offer($"{_prefix}{pool.Name}/{image.Name}{end}");
            }
        }
    }

    private void Offer(string word, string about = "")
    {
        if (Words.Count < WordsMax && word.StartsWith(_word, StringComparison.Ordinal)) { Words.Add((word, about)); }
    }
}
