using System;
using System.Globalization;
using System.Linq;
using System.Text;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Google.Protobuf;

namespace Fastblock.Roles.Client.Backups;

/// <summary>The file that marks a place as a repository. It tells a wrong place or key from damage.</summary>
internal static class RepoIdentity
{
    public const string FileName = "repository";

    private const string Title = "fastblock backup repository";
    private const int MaxBytes = 4096, CheckBytes = 16;

    /// <summary>Has an empty file for each key but the first.</summary>
    private const string KeyFolder = "keys";

    /// <summary>Makes a repository in an empty place. It may be repeated with the same uuid and key.</summary>
    /// <param name="storeKey">Runs if the place is free, before anything is written there.</param>
    public static async ReactorTask CreateAsync(Repository repo, Func<ReactorTask>? storeKey = null)
    {
        byte[] text = WithSum($"{Title}\nformat {Envelope.Version}\n{IdOf(repo)}\n{KeyOf(repo)}\n");
        byte[]? found = await repo.Store.GetAsync(FileName, 0, MaxBytes);
        if (found is null ? await HasSeriesAsync(repo) : !found.AsSpan().SequenceEqual(text))
        {
            throw new OperatorException(ExitCode.Exists, $"{repo.Store.Location} holds a repository already: add it "
                + "with --from and its repository file, or choose another place");
        }
        if (storeKey is not null) { await storeKey(); }
        if (found is null) { await repo.Store.PutAsync(FileName, [text]); }
        await RequireAsync(repo, writes: true);
    }

    /// <summary>Checks the place, the format and the key.</summary>
    /// <param name="writes">False for a reader, which goes on if only this file is lost or damaged.</param>
    public static async ReactorTask RequireAsync(Repository repo, bool writes)
    {
        string place = repo.Store.Location;
        string[] lines = await LinesAsync(repo);
        if (lines is not [_, _, string named, ..] || named == IdOf(repo)) { await RequireNewestKeyAsync(repo); }
        if (lines is [Title, string format, ..] && format.Split(' ') is ["format", string number]
            && uint.TryParse(number, CultureInfo.InvariantCulture, out uint version) && version > Envelope.Version)
        {
            throw Envelope.Newer($"the repository in {place}", version);
        }
        if (lines is not [Title, _, string id, string key, _, ..])
        {
            bool hasSeries = await HasSeriesAsync(repo);
            if (hasSeries && !writes) { return; }
            throw new StoreException(StoreFault.Unavailable, hasSeries ? DamageIn(place)
                : $"{place} holds no repository: check the address, and that its file system is mounted");
        }
        if (id != IdOf(repo))
        {
            throw new StoreException(StoreFault.Denied,
                $"{place} holds another repository than the expected one: check the address and the repository file");
        }
        if (key != KeyOf(repo))
        {
            throw new StoreException(StoreFault.Denied,
                $"the key does not open the repository in {place}: use the file that 'fastblock repo add' wrote");
        }
    }

    /// <summary>Tells the holders of former keys that there is a new one. They would take its files for damaged.
    /// </summary>
    public static ReactorTask MarkKeyAsync(Repository repo) =>
        repo.Store.PutAsync($"{KeyFolder}/{CheckOf(repo, repo.Access.Key)}", []);

    /// <returns>Null if the file is sound.</returns>
    public static async ReactorTask<string?> FindDamageAsync(Repository repo) =>
        (await LinesAsync(repo)).Length == 0 ? DamageIn(repo.Store.Location) : null;

    /// <summary>Writes, lists, reads and deletes a file.</summary>
    /// <returns>False if only the deletion was refused.</returns>
    public static async ReactorTask<bool> TryEachOperationAsync(Repository repo)
    {
        string name = $"probe-{repo.Options.Draw():x16}";
        byte[] bytes = Encoding.UTF8.GetBytes(name);
        bool isListed = false;
        await repo.Store.PutAsync(name, [bytes]);
        await repo.ListAsync("", name, entry => isListed |= entry.Name == name && entry.SizeBytes == bytes.Length);
        if (!isListed || !(await repo.Store.GetAsync(name, 1, 8)).AsSpan().SequenceEqual(bytes.AsSpan(1, 8)))
        {
            throw new StoreException(StoreFault.Unavailable, $"{repo.Store.Location} does not "
                + $"{(isListed ? "return" : "list")} a file that was just written, so it cannot hold backups safely");
        }
        try { await repo.Store.DeleteAsync(name); }
        catch (StoreException error) when (error.Fault == StoreFault.Denied) { return false; }
        return true;
    }

    /// <summary>Adds the last line, which has the checksum of all others.</summary>
    public static byte[] WithSum(string lines) => Encoding.UTF8.GetBytes(
        $"{lines}sum {Convert.ToHexStringLower(Envelope.SumOf(FileName, Encoding.UTF8.GetBytes(lines)))}\n");

    private static string DamageIn(string place) => $"the file '{FileName}' in {place} is lost or damaged, so nothing "
        + "is written there: restores still work, also with --repo FILE; put the file back, or add a new repository";

    /// <returns>None if the file is lost or damaged.</returns>
    private static async ReactorTask<string[]> LinesAsync(Repository repo)
    {
        byte[] file;
        try { file = await repo.GetAsync(FileName, 0, MaxBytes); }
        catch (DamageException) { return []; }
        string lines = Encoding.UTF8.GetString(file, 0, file.AsSpan().LastIndexOf("\nsum "u8) + 1);
        return file.AsSpan().SequenceEqual(WithSum(lines)) ? lines.Split('\n') : [];
    }

    private static async ReactorTask<bool> HasSeriesAsync(Repository repo)
    {
        bool found = false;
        await repo.ListAsync("", SeriesFolder.Parent, entry => found |= entry.Name == SeriesFolder.Parent);
        return found;
    }

    private static string IdOf(Repository repo) => $"id {Convert.ToHexStringLower(repo.Access.Uuid.Span)}";

    private static string KeyOf(Repository repo) => repo.Access.Key.IsEmpty ? "key none"
        : $"key {CheckOf(repo, RepoKeys.All(repo.Access).First())}";

    private static string CheckOf(Repository repo, ByteString key) =>
        Convert.ToHexStringLower(FileCipher.Derive(repo.Access, key, "check"), 0, CheckBytes);

    private static async ReactorTask RequireNewestKeyAsync(Repository repo)
    {
        if (repo.Access.Key.IsEmpty) { return; }
        string[] known = [.. RepoKeys.All(repo.Access).Select(key => CheckOf(repo, key))];
        string? unknown = null;
        await repo.ListAsync(KeyFolder, "", entry =>
        {
            bool isMarker = entry.Name.Length == 2 * CheckBytes && entry.Name.All(char.IsAsciiHexDigitLower);
            if (isMarker && !known.Contains(entry.Name)) { unknown = entry.Name; }
        });
        if (unknown is null) { return; }
        throw new StoreException(StoreFault.Denied, $"the repository in {repo.Store.Location} has a newer key "
            + $"({KeyFolder}/{unknown}): use the file that 'fastblock repo rotate' wrote, with 'repo add --from'");
    }
}
