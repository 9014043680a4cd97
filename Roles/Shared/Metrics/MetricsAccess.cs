using System;
using System.IO;
using System.Text;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Shared.Tls.Keys;

namespace Fastblock.Roles.Shared.Metrics;

/// <summary>Decides who may read the metrics of a server, and whether they are encrypted. Safe on every
/// thread.</summary>
internal sealed class MetricsAccess
{
    /// <summary>Shorter tokens could be guessed.</summary>
    private const int TokenLengthMin = 16;

    public const int FileBytesMax = 4096;

    private readonly Lock _lock = new();
    private readonly string _path;
    private readonly Log _log;
    private readonly Func<bool>? _isShut;
    private string? _token;
    private FileStamp _stamp;

    /// <summary>Reads the token and the keys. Throws an <see cref="OperatorException"/> if they cannot be
    /// used.</summary>
    /// <param name="isOpen">True if other machines reach the address, and there is no token.</param>
    public MetricsAccess(MetricsKeys keys, Log log, bool isOpen = false)
    {
        _isShut = isOpen ? keys.AreKeysRequired : null;
        (Section, _path, _log) = (keys.Section, keys.TokenFile, log);
        if (keys.TlsFolder.Length > 0)
        {
            Tls = new TlsFolder(keys.TlsFolder, $"{Section}.metrics_tls_dir", asksClients: false, log);
        }
        if (!NeedsToken) { return; }
        _stamp = FileStamp.Of(_path);
        _token = TryRead(_path, out string whyNot)
            ?? throw new OperatorException(ExitCode.Usage, $"{Section}.metrics_token_file = '{_path}': {whyNot}");
    }

    /// <summary>Section of the settings, for messages.</summary>
    public string Section { get; }

    /// <summary>Null if requests come without encryption.</summary>
    public TlsFolder? Tls { get; }

    /// <summary>True if readers must show a token.</summary>
    public bool NeedsToken => _path.Length > 0;

    /// <summary>Decides about a request by its Authorization header: "Bearer TOKEN", or "Basic ..." with the token as
    /// password, which browsers send.</summary>
    public bool Admits(string authorization)
    {
        if (!NeedsToken) { return _isShut?.Invoke() != true; }
        string[] words = authorization.Split(' ', 2, StringSplitOptions.TrimEntries);
        if (words.Length < 2) { return false; }
        if (words[0].Equals("Bearer", StringComparison.OrdinalIgnoreCase)) { return IsToken(words[1]); }
        if (!words[0].Equals("Basic", StringComparison.OrdinalIgnoreCase)) { return false; }
        byte[] decoded = new byte[words[1].Length];
        if (!Base64Text.TryDecode(words[1], decoded, out int bytes)) { return false; }
        string pair = Encoding.UTF8.GetString(decoded, 0, bytes);
        return IsToken(pair[(pair.IndexOf(':', StringComparison.Ordinal) + 1)..]);
    }

    /// <summary>Takes as long for a token that is nearly right as for any other.</summary>
    private bool IsToken(string shown)
    {
        string token = Current();
        int differences = shown.Length ^ token.Length;
        for (int i = 0; i < shown.Length; i++) { differences |= shown[i] ^ token[i % token.Length]; }
        return differences == 0;
    }

    private string Current()
    {
        lock (_lock)
        {
            FileStamp stamp = FileStamp.Of(_path);
            if (stamp == _stamp) { return _token!; }
            _stamp = stamp;
            if (TryRead(_path, out string whyNot) is { } changed) { _token = changed; }
            else { _log.Warn($"the token for metrics has changed and cannot be used, so the old one stays: {whyNot}"); }
            return _token!;
        }
    }

    /// <summary>Reads a token from its file.</summary>
    public static string? TryRead(string path, out string whyNot)
    {
        whyNot = $"the file must have one line with {TokenLengthMin} or more letters and digits";
        try
        {
            string token = path.Length == 0 ? "" : SmallFile.ReadText(path, FileBytesMax).Trim();
            return token.Length >= TokenLengthMin && !token.AsSpan().ContainsAnyExceptInRange('!', '~') ? token : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            whyNot = failure.Message;
            return null;
        }
    }
}
