using System;
using System.IO;
using System.Text;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.Integration;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Stores;

/// <summary>Repository files and credentials, as people keep them. Each secret has the word "hush".</summary>
public sealed class AccessFileTests : IDisposable
{
    private const string Head = "format = 1\nuuid = '30313233-3435-3637-3839-616263646566'\n";
    private const string Keys = Head + "access_key = 'a'\nsecret_key = 'hush'\n";
    private const string Whole = Keys + "endpoint = 'https://127.0.0.1'\nbucket = 'b'\n";

    private readonly TempDirectory _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_repository_file_keeps_every_field_also_after_a_visit_to_Windows()
    {
        RepoAccess folder = new() { Uuid = ByteString.CopyFromUtf8("0123456789abcdef"), Folder = "/mnt/\u00e4 b" };
        Assert.Equal(folder, RepoFile.Read(Saved(Head + "folder = '/mnt/\u00e4 b'")));
        RepoAccess bucket = new()
        {
            Uuid = folder.Uuid,
            Key = ByteString.CopyFromUtf8(new string('k', 32)),
            Endpoint = "https://localhost:9000",
            Bucket = "b",
            Prefix = "p/q",
            Region = "r",
            AccessKey = "a",
            SecretKey = "\"\\\t#",
            SessionToken = "t==",
            Ca = "\n-----BEGIN CERTIFICATE-----\r\n\"\"\"\n",
            VirtualHost = true,
        };
        foreach (RepoAccess access in (RepoAccess[])[folder, bucket])
        {
            string text = RepoFile.TextOf(access);
            Assert.Equal(access, RepoFile.Read(Saved(text)));
            Assert.Equal(access, RepoFile.Read(Saved(text.Replace("\n", "\r\n"), Encoding.Unicode)));
        }
    }

    [Theory]
    [InlineData("", "'format = 1' is missing")]
    [InlineData("hush = 1\nformat = 2", "Upgrade fastblock")]
    [InlineData("format = 1\nfolder = '/a'", "uuid is missing")]
    [InlineData(Head + "secret_key = hush", "line 3")]
    [InlineData(Head + "hush = 'a'", "unknown setting")]
    [InlineData(Head + "key = 'hush'", "64 hexadecimal")]
    [InlineData(Head, "neither a folder nor an endpoint")]
    [InlineData(Head + "folder = 1", "in quotes")]
    [InlineData(Head + "folder = 'a'", "absolute")]
    [InlineData(Keys + "endpoint = 'https://a:hush@localhost'", "the endpoint must")]
    [InlineData(Keys + "endpoint = 'https://localhost'\nbucket = 'a/b'", "name of the bucket")]
    [InlineData(Whole + "folder = '/a'", "either")]
    [InlineData(Whole + "prefix = 'a/../b'", "prefix")]
    [InlineData(Whole + "virtual_host = true", "host name")]
    [InlineData(Whole + "ca = 'ca.pem'", "PEM")]
    [InlineData(Whole + "session_token = \"hush\\n\"", "session token")]
    public void A_wrong_repository_file_is_explained(string text, string words) =>
        Refused(words, () => RepoFile.Read(Saved(text)));

    [Theory]
    [InlineData("[site]\naws_access_key_id = A\naws_secret_access_key = hush/+= ; new\nregion = r", "r")]
    [InlineData("[a]\naccess_key=B\nsession_token=x\n[default]\naccess_key=A\n;access_key=C\nsecret_key=hush/+=", "")]
    [InlineData("export AWS_ACCESS_KEY_ID=\"A\" # a\r\nAWS_SECRET_ACCESS_KEY='hush/+='\r\nAWS_SESSION_TOKEN=t", "t")]
    [InlineData("Access key ID,Secret access key\r\nA,hush/+=\r\n", "")]
    [InlineData("User name;Password;Access key ID;Secret access key;Link\nu;\"p;\"\"\";\"A\";hush/+=;l\n;;;;", "")]
    [InlineData("@echo off\r\nSET \"AWS_ACCESS_KEY_ID=A\"\r\nset \"AWS_SECRET_ACCESS_KEY=hush/+=\"\r\n", "")]
    [InlineData("export AWS_ACCESS_KEY_ID=A; # a\nexport AWS_SECRET_ACCESS_KEY='hush/+=';", "")]
    [InlineData("[Service]\nEnvironment=\"ACCESS_KEY=A\" \"SECRET_KEY=hush/+=\"\nEnvironment=REGION=r B=c", "r")]
    [InlineData("""{"url":"http://a","accessKey":"A","secretKey":"hush\/+=","api":"s3v4"}""", "")]
    [InlineData("""{"Version": 1, "AccessKeyId": "A", "SecretAccessKey": "hush/+="}""", "")]
    [InlineData("""{"Credentials": {"AccessKeyId": "A", "SecretAccessKey": "hush/+=", "SessionToken": "t"}}""", "t")]
    public void Credentials_are_read_in_their_usual_forms(string text, string regionOrToken)
    {
        RepoAccess read = new() { SessionToken = "old" };
        S3Credentials.Read(Saved(text), read);
        Assert.Equal(("A", "hush/+=", regionOrToken),
            (read.AccessKey, read.SecretKey, read.Region + read.SessionToken));
    }

    [Theory]
    [InlineData("hush", "access key is missing")]
    [InlineData("access_key=A\ndeclare -x AWS_SECRET_ACCESS_KEY=\"hush\\$1\"", "has a backslash")]
    [InlineData("access_key=hush", "secret key is missing")]
    [InlineData("access_key=A\nsecret_key='hush", "unmatched quote")]
    [InlineData("[a]\naccess_key=A\n[b]\nsecret_key=hush", "several profiles")]
    [InlineData("Access key ID,Secret access key\nA,hush\nB,hush2", "several sets")]
    [InlineData("x \"access_key=A\"\nsecret_key=hush", "unmatched quote")]
    [InlineData("""{"accessKey": "A", "secretKey": "hush""", "cut off")]
    [InlineData("""{"kind": "Secret", "data": {"accessKey": "QQ==", "secretKey": "hush"}}""", "access key is missing")]
    public void Doubtful_credentials_are_refused(string text, string words) =>
        Refused(words, () => S3Credentials.Read(Saved(text), new RepoAccess()));

    [Fact]
    public void A_mounted_secret_has_a_file_for_each_value()
    {
        _ = Directory.CreateDirectory(_folder.File("..data"));
        File.WriteAllText(_folder.File("..data/AWS_SECRET_ACCESS_KEY"), "hush\n");
        _ = File.CreateSymbolicLink(_folder.File("AWS_SECRET_ACCESS_KEY"), "..data/AWS_SECRET_ACCESS_KEY");
        RepoAccess read = new();
        Refused("access key is missing", () => S3Credentials.Read(_folder.File(""), read));
        File.WriteAllText(_folder.File("access-key"), "A");
        S3Credentials.Read(_folder.File(""), read);
        Assert.Equal(("A", "hush"), (read.AccessKey, read.SecretKey));
    }

    [Theory]
    [InlineData("s3.example.com", "https://s3.example.com")]
    [InlineData(" nas:9000/ ", "https://nas:9000")]
    [InlineData("http://nas:9000/b/", "http://nas:9000")]
    [InlineData("s3.example.com/b/p/q", "https://s3.example.com")]
    [InlineData("https://b", "https://b")]
    [InlineData("https://nas/other", "https://nas/other")] // which is then refused
    public void An_endpoint_may_lack_its_scheme_or_have_the_bucket(string typed, string expected) =>
        Assert.Equal(expected, RepoAddress.EndpointOf(typed, new RepoAccess { Bucket = "b", Prefix = "p/q" }));

    [Fact]
    public void The_limit_of_a_prefix_counts_bytes()
    {
        string part = new('\u00e4', 100);
        Assert.Equal($"{part}/{part}", RepoFile.Read(Saved($"{Whole}prefix = '{part}/{part}'")).Prefix);
        Refused("too long", () => RepoFile.Read(Saved($"{Whole}prefix = '{part}/{part}/{part}'")));
    }

    [Fact]
    public void Only_a_small_file_is_read()
    {
        Refused("does not exist", () => RepoFile.Read(_folder.File("none")));
        Refused("is a folder", () => RepoFile.Read(_folder.File("")));
        Refused("more than", () => RepoFile.Read(Saved(new string('#', 2 << 20))));
    }

    private static void Refused(string words, Action read)
    {
        string message = Assert.Throws<OperatorException>(read).Message;
        Assert.Contains(words, message);
        Assert.DoesNotContain("hush", message);
    }

    private string Saved(string text, Encoding? encoding = null)
    {
        File.WriteAllText(_folder.File("file"), text, encoding ?? Encoding.UTF8);
        return _folder.File("file");
    }
}
