using System;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Transport.Tls;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Tls.Keys;

/// <summary>Keys of a server in a folder. The files have the names that QEMU uses: ca-cert.pem, server-cert.pem,
/// server-key.pem, keys.psk, ca-crl.pem. They are read again before a handshake if they have changed. While they are
/// unusable, a server that asks its clients admits none: the change may have been meant to revoke one. Safe on every
/// thread.</summary>
internal sealed class TlsFolder : ITlsContextSource
{
    /// <summary>A certificate that ends within so many days is worth a warning.</summary>
    public const int WarnDays = 30;

    private const int FileBytesMax = 16 << 20;

    /// <summary>Least time before unusable files are read again although they have not changed.</summary>
    private const long RetryMillis = 1000;

    private static readonly string[] Names =
        ["ca-cert.pem", "server-cert.pem", "server-key.pem", "keys.psk", "ca-crl.pem"];

    private readonly Lock _lock = new();
    private readonly string _path;
    private readonly bool _asksClients;
    private readonly Log _log;
    private TlsContext _context;
    private FileStamp[] _stamp;
    private long _readMillis;
    private bool _hasHadSecrets;
    private string? _trouble;

    /// <summary>Reads the keys. Throws an <see cref="OperatorException"/> if they cannot be used.</summary>
    /// <param name="setting">Setting that names the folder, for messages.</param>
    /// <param name="asksClients">True if each client must prove who it is, by a certificate or a shared
    /// secret.</param>
    public TlsFolder(string path, string setting, bool asksClients, Log log)
    {
        (_path, _asksClients, _log) = (path, asksClients, log);
        if (OpenSslLibrary.WhyMissing is string missing)
        {
            throw new OperatorException(ExitCode.Failed, $"{setting}: there is no TLS without OpenSSL: {missing}");
        }
        _stamp = StampOf();
        _context = TryRead(isChanged: true, out string whyNot)
            ?? throw new OperatorException(ExitCode.Usage, $"{setting} = '{path}': {whyNot}");
    }

    /// <summary>Text for people while changed files cannot be used; else null.</summary>
    public string? Trouble
    {
        get
        {
            _ = Take();
            return _trouble;
        }
    }

    /// <summary>Text for people if the server's certificate ends soon; else null.</summary>
    public string? Warning
    {
        get
        {
            string file = Path.Combine(_path, "server-cert.pem");
            return Take().DaysLeft switch
            {
                null or > WarnDays => null,
                < 0 => $"the certificate {file} has ended: clients refuse it",
                int days => $"the certificate {file} ends in {days} days: clients will refuse it then",
            };
        }
    }

    public TlsContext Take()
    {
        lock (_lock)
        {
            FileStamp[] stamp = StampOf();
            bool isChanged = !stamp.AsSpan().SequenceEqual(_stamp);
            // A read may have failed for a passing reason, such as a lack of descriptors.
            bool isRetryDue = _trouble is not null && Environment.TickCount64 - _readMillis >= RetryMillis;
            if (!isChanged && !isRetryDue) { return _context; }
            _stamp = stamp;
            _readMillis = Environment.TickCount64;
            if (TryRead(isChanged, out string whyNot) is { } usable)
            {
                _context = usable;
                _trouble = null;
            }
            else if (isChanged) { OnUnusable(whyNot); }
            return _context;
        }
    }

    private void OnUnusable(string whyNot)
    {
        _trouble = $"the changed keys in {_path} cannot be used";
        if (!_asksClients)
        {
            _log.Warn($"the keys in {_path} have changed and cannot be used, so the old ones stay: {whyNot}");
            return;
        }
        _log.Warn($"new TLS clients are refused until the keys in {_path} can be used again: {whyNot}");
        // No handshake succeeds without a certificate and without secrets.
        TlsContext? closed = TlsContext.TryCreate(new TlsServerOptions { Psks = PskTable.Parse("", out _) }, out _);
        Invariant.Require(closed is not null);
        _context = closed;
    }

    private FileStamp[] StampOf() => Array.ConvertAll(Names, name => FileStamp.Of(Path.Combine(_path, name)));

    /// <param name="isChanged">False if these files were tried before, and their faults are logged.</param>
    private TlsContext? TryRead(bool isChanged, out string whyNot)
    {
        foreach (string name in Names)
        {
            // OpenSSL reads a file to its end.
            string path = Path.Combine(_path, name);
            if (Libc.stat(path, out FileStatus file) == 0 && (!file.IsRegularFile || file.SizeBytes > FileBytesMax))
            {
                whyNot = $"{path} must be a file of at most {FileBytesMax >> 20} MiB";
                return null;
            }
        }
        string? authority = Find(Names[0]), certificate = Find(Names[1]);
        string? key = Find(Names[2]), secrets = Find(Names[3]);
        PskTable? psks = null;
        if (_asksClients && (secrets is not null || _hasHadSecrets))
        {
            psks = ReadSecrets(Path.Combine(_path, Names[3]), out whyNot);
            if (psks is null || (whyNot.Length > 0 && !_hasHadSecrets)) { return null; }
            // The old secrets must not stay: a client may have been removed.
            if (whyNot.Length > 0 && isChanged)
            {
                _log.Warn($"clients without a valid line of keys.psk are refused: {whyNot}");
            }
            _hasHadSecrets = true;
        }
        bool isIncomplete = certificate is null != key is null || (_asksClients && certificate is not null
            && authority is null);
        if (isIncomplete || (certificate is null && psks is null))
        {
            whyNot = _asksClients
                ? "it must have ca-cert.pem, server-cert.pem and server-key.pem, or keys.psk, or all of them"
                : "it must have server-cert.pem and server-key.pem";
            return null;
        }
        TlsServerOptions options = new()
        {
            CertificatePath = certificate,
            KeyPath = key,
            AuthorityPath = _asksClients && certificate is not null ? authority : null,
            RevokedPath = Find(Names[4]),
            Psks = psks,
        };
        if (TlsContext.TryCreate(options, out whyNot) is { } context) { return context; }
        foreach (string? path in (string?[])[authority, certificate, key, options.RevokedPath])
        {
            if (path is null || !whyNot.StartsWith(path, StringComparison.Ordinal) || !IsIndented(path)) { continue; }
            whyNot = $"{path} is indented, and OpenSSL reads no such file: remove the blanks before its lines";
        }
        return null;
    }

    private static bool IsIndented(string path)
    {
        try
        {
            return SmallFile.ReadText(path, FileBytesMax).Replace('\t', ' ')
                .Contains(" -----BEGIN", StringComparison.Ordinal);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <returns>Null if the file is there, but cannot be read.</returns>
    private static PskTable? ReadSecrets(string path, out string whyNot)
    {
        try
        {
            PskTable table = PskTable.Parse(SmallFile.ReadText(path, FileBytesMax), out whyNot);
            if (whyNot.Length > 0) { whyNot = $"{path}: {whyNot}"; }
            return table;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            whyNot = $"{path} cannot be read: {failure.Message}";
            return failure is FileNotFoundException ? PskTable.Parse("", out _) : null;
        }
    }

    private string? Find(string name)
    {
        string path = Path.Combine(_path, name);
        return File.Exists(path) ? path : null;
    }
}
