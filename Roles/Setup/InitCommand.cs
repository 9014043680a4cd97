using System.CommandLine;
using System.Globalization;
using System.IO;
using System.Net;
using System.Net.Sockets;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup;

/// <summary><c>fastblock init</c>: makes this host the first one of a new cluster.</summary>
internal static class InitCommand
{
    public static Command Create()
    {
        Option<string?> between = new("--cluster-network")
        {
            Description = "A second network, for the traffic between OSDs. Every host needs an address in it.",
            HelpName = "ADDR/BITS",
        };
        Option<int?> shards = new("--shards")
        {
            Description = "Shards of new OSDs, as in 'mon mkfs': as many cores can serve one OSD.",
            HelpName = "N",
        };
        ManualCommand init = new("init",
            "Begin a cluster on this host: monitor, keys, configuration and OSDs. Prints the command for "
                + "the next host.",
            "fastblock init", "fastblock init --network 10.0.0.0/24 --disks free --yes",
            "fastblock init --disks /dev/nvme1n1,/dev/nvme2n1 --serve nvmf");
        HostOptions.AddTo(init);
        init.Options.Add(between);
        init.Options.Add(shards);
        return init.Does(parsed =>
        {
            HostOptions wishes = HostOptions.Of(parsed);
            int? count = ShardOptions.Check(parsed.GetValue(shards));
            Subnet? second = parsed.GetValue(between) is { } text
                ? HostNetwork.Named(text, between.Name, ListenPlace.Own()).Network : null;
            using ThisHost host = new(parsed, HostSetup.Patience);
            Run(host, wishes, second, count).Print();
            return ExitCode.Ok;
        });
    }

    private static HostReport Run(ThisHost host, HostOptions wishes, Subnet? between, int? shards)
    {
        HostLayout files = host.Files;
        Refuse(host);
        HostSetup setup = new(host, wishes);
        host.State.IsFounder = true;
        setup.Begin(ThisHost.LabelOf(files.MonStore)?.Cluster, () => wishes.Network is { } named
            ? HostNetwork.Named(named, "--network", ListenPlace.Own()) : HostNetwork.Only(ListenPlace.Own()),
            File.Exists(files.MonStore) ? "goes on with its cluster" : "begins a new cluster");
        setup.Configure(setup.Propose(between), [host.State.MonAddress]);
        if (!File.Exists(files.MonStore)) { Found(host, shards); }
        if (File.Exists(HostLayout.DraftOf(files.AdminKey))) { HostLayout.Complete(files.AdminKey); }
        KeyFile key = ThisHost.KeyIn(files.AdminKey) ?? throw new OperatorException(ExitCode.NotFound,
            $"init: the administrator's key {files.AdminKey} is gone. 'fastblock join' adds disks without it");
        setup.StartMonitor();
        ClusterCalls admin = host.ClusterWith(key, files.AdminKey, MonsFile.Read(files.Mons));
        admin.Until("the monitor", async session =>
        {
            host.Servers.RequireAlive(Server.Mon);
            _ = await admin.MapAsync(session);
            return null;
        });
        // Other hosts get the second network that this one uses, even if only an earlier run was told about it.
        _ = ListenPlace.TryParse(ConfigReader.Load(files.Config).Osd.ClusterAddress, 0, out ListenPlace? place);
        ControlReply reply = admin.Ask(setup.JoinRequest(host.EnsureKey(key), setup.Propose(place?.Network)));
        return setup.Finish(reply.HostJoinResult) with { Token = JoinToken.Make(admin, files, "") };
    }

    private static void Refuse(ThisHost host)
    {
        HostLayout files = host.Files;
        // A host with its key and without a monitor has seen the cluster: it is not begun a second time.
        if (host.State.Exists
            && (!host.State.IsFounder || (File.Exists(files.HostKey) && !File.Exists(files.MonStore))))
        {
            throw new OperatorException(ExitCode.WrongState, "init: this host belongs to a cluster already. "
                + "'fastblock join' adds disks, and 'fastblock leave' takes the host out");
        }
        if (File.Exists(files.AdminKey) && !File.Exists(files.MonStore))
        {
            throw new OperatorException(ExitCode.Exists,
                $"init: {files.AdminKey} is the key of another cluster, and is not replaced: move it away");
        }
    }

    /// <summary>Makes a monitor's store that has the first settings. Until it does, the monitor listens on loopback
    /// alone, and store and key are drafts, which the next run throws away.</summary>
    private static void Found(ThisHost host, int? shards)
    {
        HostLayout files = host.Files;
        DetachedServers servers = new(files, host.State.Host);
        string store = HostLayout.DraftOf(files.MonStore), key = HostLayout.DraftOf(files.AdminKey);
        string[] mark = ["mon", "--config", files.Config, "--device", store];
        servers.Stop(Server.Mon, mark);
        File.Delete(store);
        File.Delete(key);
        string[] more = shards is { } count ? ["--shards", count.ToString(CultureInfo.InvariantCulture)] : [];
        host.Run(["mon", "mkfs", "--device", store, "--mons", host.State.MonAddress, "--out", key,
            .. files.NewMonStoreSize, .. more]);
        string address = FreeAddress();
        servers.Spawn(Server.Mon, [.. mark, "--listen", address, "--metrics", "127.0.0.1:0"]);
        try
        {
            host.Run("config", "set", "vhost", "client.when_full", "wait", "--mon", address, "--key", key);
        }
        catch (OperatorException)
        {
            servers.RequireAlive(Server.Mon, mark);
            throw;
        }
        finally { servers.Stop(Server.Mon, mark); }
        HostLayout.Complete(files.MonStore);
    }

    private static string FreeAddress()
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            return socket.LocalEndPoint!.ToString()!;
        }
        catch (SocketException failure)
        {
            throw new OperatorException(ExitCode.Failed, $"init: 127.0.0.1 cannot be used: {failure.Message}");
        }
    }
}
