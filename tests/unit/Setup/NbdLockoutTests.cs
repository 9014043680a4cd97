using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Settings;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

/// <summary>Goal: a running front end that this release would lock out is named with its remedy, and no other one. A
/// folder stands for its process in /proc.</summary>
public sealed class NbdLockoutTests : IDisposable
{
    private readonly string _process = Directory.CreateTempSubdirectory("fbproc").FullName;

    public NbdLockoutTests()
    {
        _ = Directory.CreateDirectory($"{_process}/cwd");
        _ = Directory.CreateDirectory($"{_process}/net");
        File.WriteAllText($"{_process}/status", "Umask:\t0022\nUid:\t1000\t1000\t1000\t1000\n");
    }

    public void Dispose() => Directory.Delete(_process, recursive: true);

    [Theory]
    [InlineData("vol/x", "", "")]
    [InlineData("--all --socket s --proxied", "tls = 'auto'", "--proxied")]
    [InlineData("vol/x --tls=auto", "", "auto or off")]
    [InlineData("vol/x", "tls = 'off'", "auto or off")]
    [InlineData("vol/x --tls offer --tls-dir t", "tls = 'off'", "")]
    [InlineData("vol/x --listen 0.0.0.0", "", "at 0.0.0.0:10809 without TLS")]
    [InlineData("vol/x", "listen = ['192.0.2.1:1']", "at 192.0.2.1:1 without TLS")]
    [InlineData("vol/x --listen 192.0.2.1", "tls_dir = 't'", "")]
    [InlineData("vol/x --listen 192.0.2.1 --tls offer", "tls_dir = 't'", "without TLS")]
    [InlineData("vol/x --listen 192.0.2.1 --tls off", "tls_dir = 't'", "auto or off,without TLS")]
    [InlineData("vol/x --listen 192.0.2.1", "trust_network = ['192.0.2.0/24']", "")]
    public void Options_and_settings_are_judged(string options, string settings, string losses)
    {
        File.WriteAllText($"{_process}/cwd/fastblock.toml", $"[nbd]\n{settings}\n");
        Require(losses, options);
    }

    [Theory]
    [InlineData(UnixFileMode.GroupWrite, "--socket s", "--socket-group")]
    [InlineData(UnixFileMode.OtherWrite, "--listen ./s", "--socket-group")]
    [InlineData(UnixFileMode.GroupRead | UnixFileMode.OtherRead, "--socket s", "")]
    public void A_socket_that_others_may_use_is_named(UnixFileMode mode, string options, string losses)
    {
        File.WriteAllText($"{_process}/cwd/s", "");
        File.SetUnixFileMode($"{_process}/cwd/s", UnixFileMode.UserWrite | mode);
        Require(losses, $"vol/x {options}");
    }

    [Theory]
    [InlineData("", "user 33 is connected")]
    [InlineData("--listen [::1]", "user 34 is connected")]
    [InlineData("--listen 127.0.0.2", "")]
    [InlineData("--trust-network 127.0.0.0/8", "")]
    public void Other_users_on_loopback_are_named(string options, string losses)
    {
        const string Six = "00000000000000000000000001000000";
        File.WriteAllText($"{_process}/net/tcp", "  sl  local_address rem_address   st tx_queue rx_queue tr uid\n"
            + Row("0100007F:2A39", "01", 33) + Row("0100007F:2A39", "01", 0) + Row("0100007F:2A39", "01", 1000)
            + Row("0100007F:2A39", "06", 35) + Row("0100007F:0050", "01", 36));
        File.WriteAllText($"{_process}/net/tcp6", Row($"{Six}:2A39", "01", 34));
        Require(losses, $"vol/x {options}".Trim());
        FrontEndLine gateway = Started("nvmf", "vol/x --nqn n --listen 127.0.0.1:80");
        Assert.True(NvmeLockouts.HasStrangers(gateway, new()));
        Assert.Contains("no secret", Assert.Single(NvmeLockouts.OfImage(gateway.Options, new(), "", true)));
        Assert.False(NvmeLockouts.HasStrangers(Started("nvmf", "vol/x"), new()));

        static string Row(string remote, string state, int user) =>
            $"   0: 0100007F:9C40 {remote} {state} 00000000:00000000 00:00000000 00000000  {user}        0 4711 1\n";
    }

    [Theory]
    [InlineData("0007", "", 1)]
    [InlineData("0022", "", 0)]
    [InlineData("0002", " --socket-group kvm", 0)]
    public void A_vhost_server_whose_umask_admits_its_group_is_named(string umask, string options, int lines)
    {
        File.WriteAllText($"{_process}/status", $"Umask:\t{umask}\n");
        Assert.Equal(lines, OtherFrontEnds.OfVhost(Started("vhost", $"--core-mask 1{options}")).Count);
    }

    private FrontEndLine Started(string role, string options)
    {
        File.WriteAllText($"{_process}/cmdline", $"fastblock {role} {options} ".Replace(' ', '\0'));
        return FrontEndLine.Of(_process, role);
    }

    private void Require(string losses, string options)
    {
        FrontEndLine server = Started("nbd", options);
        FastblockConfig config = server.FindConfig() is { } path ? ConfigReader.Load(server.PathOf(path)) : new();
        List<string> lines = new NbdLockouts(server, config).Find();
        string[] expected = losses.Split(',', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(expected.Length, lines.Count);
        Assert.All(expected, (loss, at) => Assert.Contains(loss, lines[at], StringComparison.Ordinal));
    }
}
