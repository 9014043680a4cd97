using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using Xunit;

namespace Fastblock.Tests.Unit.Tls;

/// <summary>A folder with the files that QEMU uses, for servers and clients: ca-cert.pem, server-cert.pem,
/// server-key.pem, client-cert.pem, client-key.pem, keys.psk. Made by the openssl program.</summary>
internal sealed class TlsFiles : IDisposable
{
    public const string PskName = "vm2";

    public TlsFiles(string clientName = "vm1", int serverDays = 365)
    {
        Run("req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=authority",
            "-addext", "keyUsage=keyCertSign", // as in QEMU's guide: without cRLSign
            "-days", "3650", "-keyout", At("ca-key.pem"), "-out", At("ca-cert.pem"));
        Make("server", "localhost", serverDays);
        Make("client", clientName, 365);
        File.WriteAllText(At("keys.psk"), $"{PskName}:{Convert.ToHexStringLower(Psk)}\n");
    }

    public static byte[] Psk { get; } =
        Convert.FromHexString("00112233445566778899aabbccddeeff0123456789abcdef0123456789abcdef");

    public string Folder { get; } = Directory.CreateTempSubdirectory("fastblock-tls-").FullName;

    public string At(string file) => Path.Combine(Folder, file);

    /// <summary>Makes a certificate and its key.</summary>
    /// <param name="kind">The files are KIND-cert.pem and KIND-key.pem.</param>
    public void Make(string kind, string name, int days)
    {
        Run("req", "-new", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", $"/CN={name}",
            "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1", "-keyout", At($"{kind}-key.pem"), "-out",
            At("request.pem"));
        Run("x509", "-req", "-in", At("request.pem"), "-CA", At("ca-cert.pem"), "-CAkey", At("ca-key.pem"),
            "-copy_extensions", "copy", "-days", $"{days}", "-out", At($"{kind}-cert.pem"));
    }

    /// <summary>Writes ca-crl.pem, which lists the certificate of the client.</summary>
    /// <param name="isOutdated">True for a list whose time has ended.</param>
    public void RevokeClient(bool isOutdated)
    {
        File.WriteAllText(At("index"), "");
        File.WriteAllText(At("ca.cnf"), $"[ca]\ndefault_ca=own\n[own]\ndatabase={At("index")}\ndefault_md=sha256\n");
        string[] authority = ["ca", "-config", At("ca.cnf"), "-cert", At("ca-cert.pem"), "-keyfile", At("ca-key.pem")];
        Run([.. authority, "-revoke", At("client-cert.pem")]);
        Run([.. authority, "-gencrl", "-crl_lastupdate", "20200101000000Z", "-crl_nextupdate",
            isOutdated ? "20210101000000Z" : "20990101000000Z", "-out", At("ca-crl.pem")]);
    }

    public void Dispose() => Directory.Delete(Folder, recursive: true);

    private static void Run(params IReadOnlyList<string> arguments)
    {
        ProcessStartInfo start = new("openssl", arguments) { RedirectStandardError = true };
        using Process process = Process.Start(start)!;
        string error = process.StandardError.ReadToEnd();
        process.WaitForExit();
        Assert.True(process.ExitCode == 0, error);
    }
}
