using System;
using System.Globalization;
using System.IO;
using System.Threading.Tasks;
using Fastblock.Tests.E2e.Kit;

namespace Fastblock.Tests.E2e.Packages;

/// <summary>Debian 12 with a real systemd in QEMU. The head of tests/e2e/guest/systemd.sh says what it has.</summary>
internal sealed class DebianGuest : ShellGuest
{
    /// <summary>Boots a guest that is alone on its network, at 192.0.2.1.</summary>
    /// <param name="disks">Empty disks: /dev/vdb and so on.</param>
    /// <param name="files">Files of this machine, which the guest has in /opt.</param>
    public DebianGuest(int disks, params string[] files) : this(TestPackages.NewFolder(), 1, disks, files) { }

    private DebianGuest(string network, int number, int disks, string[] files)
        : base("systemd.sh", [network, $"{number}", $"{disks}", .. files]) => Address = $"192.0.2.{number}";

    public string Address { get; }

    protected override string LogCommand => "journalctl --no-pager --no-hostname -o short-monotonic -n 50";

    /// <summary>Boots two guests on one network, at the same time.</summary>
    public static (DebianGuest One, DebianGuest Two) Pair(int disks, params string[] files)
    {
        string network = TestPackages.NewFolder();
        Task<DebianGuest> two = Task.Run(() => new DebianGuest(network, 2, disks, files));
        DebianGuest? one = null;
        try
        {
            one = new DebianGuest(network, 1, disks, files);
            return (one, two.GetAwaiter().GetResult());
        }
        catch
        {
            one?.Dispose();
            two.ContinueWith(booted => (booted.IsCompletedSuccessfully ? booted.Result : null)?.Dispose(),
                TaskScheduler.Default).Wait();
            throw;
        }
    }

    /// <summary>Installs a package that was given as one of the files.</summary>
    public void Install(string deb) => _ = Run($"dpkg --force-unsafe-io --install /opt/{Path.GetFileName(deb)}");

    /// <summary>Shuts the guest down in order, and boots it again.</summary>
    public void Reboot()
    {
        Send("systemctl reboot; sleep infinity");
        AwaitBoot();
    }

    /// <summary>Repeats a command in the guest until it succeeds, with pauses that leave the processor to the servers.
    /// After nine minutes the test fails with the guest's log.</summary>
    public string Await(string command) => Run($"end=$((SECONDS + 540)); until {{ {command}; }} > /run/await 2>&1; do "
        + "[ $SECONDS -lt $end ] || { cat /run/await; exit 1; }; sleep 0.5; done; echo \"$(< /run/await)\"");

    /// <summary>Starts light verified writes on the first MiB of a block device or file, or at a vhost
    /// socket.</summary>
    public SteadyLoad Load(string target)
    {
        string state = string.Create(CultureInfo.InvariantCulture, $"/run/steady-{Guid.NewGuid():N}");
        _ = Run($"echo 0 > {state}; steady {target} {state} > /dev/null 2>&1 &");
        SteadyLoad load = new(this, state);
        load.AwaitMore();
        return load;
    }
}
