using System.CommandLine;
using System.IO;
using System.Security.Cryptography;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.Integration;
using Fastblock.Tests.Unit.Kit;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Backups;

/// <summary>Goal: of the file that 'repo add --ca' gets, only the certificates are kept anywhere.</summary>
public sealed class CertificateTests : SeriesFixture
{
    private static readonly string Server = PemEncoding.WriteString("CERTIFICATE", "server"u8) + "\n";
    private static readonly string Root = PemEncoding.WriteString("CERTIFICATE", "root"u8) + "\n";
    private static readonly string Key = PemEncoding.WriteString("EC PRIVATE KEY", "hush"u8) + "\n";
    private static readonly string Combined = $"Bag Attributes\n{Server}{Key}a password\n{Root}";

    [Fact]
    public void The_command_takes_only_certificates()
    {
        Assert.Equal(Server + Root, Given(Combined).Ca);
        Assert.All([Key, ""], text =>
            Assert.Equal(ExitCode.Usage, Assert.Throws<OperatorException>(() => Given(text)).Code));
    }

    [Fact]
    public void The_monitors_store_only_certificates()
    {
        ControlRequest add = NewRepo("vault");
        add.RepoAdd.Access.Ca = Combined;
        Ok(Mon.Do(add));
        Assert.Equal(Server + Root, Stored().Ca);

        add = NewRepo("vault");
        add.RepoAdd.Access.Ca = Key;
        Ok(Mon.Do(add));
        Assert.Equal("no certificate", Stored().Ca);
    }

    [Fact]
    public void A_new_leader_cleans_what_the_previous_release_has_stored()
    {
        RepoAccess old = new(Stored()) { Ca = Combined };
        Store(changes => changes.Put(BackupKeys.Access(Table.FindRepo("vault")!.Id), old.ToByteArray()));
        Tend(Day);
        Assert.Equal(new RepoAccess(old) { Ca = Server + Root }, Stored());
    }

    private RepoAccess Stored() => Ok(Mon.Do(new() { RepoAccess = new() { Name = "vault" } })).RepoAccess;

    private static RepoAccess Given(string text)
    {
        using TempDirectory folder = new();
        string file = folder.File("server.pem");
        File.WriteAllText(file, text);
        ParseResult parsed = CommandTree.Root.Parse(["repo", "add", "safe", "--ca", file]);
        return RepoAddress.Apply(parsed, place: null,
            new() { Endpoint = "https://127.0.0.1", Bucket = "b", AccessKey = "a", SecretKey = "s" });
    }
}
