using System.IO;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Google.Protobuf;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>The worker of a host, and its key (docs/design/monitors.md, "Hosts and tokens"). Each step may be repeated.
/// </summary>
internal sealed class HostWorker(ThisHost host)
{
    private string KeyPath => host.Files.WorkerKey;
    private string Name => HostClients.WorkerNameOf(host.State.Host);

    private KeyFile HostKey => ThisHost.KeyIn(host.Files.HostKey) ?? throw new OperatorException(ExitCode.WrongState,
        $"this host has no key {host.Files.HostKey}: finish 'fastblock init' or 'join'");

    /// <summary>Returns the public key that a joining host proposes for its worker; empty = none.</summary>
    public ByteString Offer(KeyFile hostKey, bool hasDisks)
    {
        if (hasDisks && host.State.Worker is not WorkerState.Disabled && !File.Exists(KeyPath) && Names.IsValid(Name))
        {
            Note(WorkerState.Offered);
            Write(hostKey, SigningKey.Create(KernelSecrets.Instance));
        }
        return host.State.Worker is WorkerState.Offered or WorkerState.Enabled && ThisHost.KeyIn(KeyPath) is { } key
            ? KeyBytes.Of(new SigningKey(key.Secret).Public) : ByteString.Empty;
    }

    /// <summary>Starts the worker at the end of init or join, or withdraws the offer.</summary>
    /// <param name="isKnown">True if the cluster has the offered key.</param>
    /// <param name="isWanted">True if the host has a monitor and disks.</param>
    public void Settle(bool isKnown, bool isWanted)
    {
        // After all monitors were lost, the authority is another one.
        if (isKnown && ThisHost.KeyIn(KeyPath) is { } key && key.Authority != HostKey.Authority)
        {
            host.Servers.Stop(Server.Worker);
            Write(HostKey, new SigningKey(key.Secret));
        }
        if (host.State.Worker is WorkerState.Enabled || (isKnown && isWanted)) { Start(); }
        else if (host.State.Worker is WorkerState.Offered)
        {
            if (isKnown) { Revoke(); }
            HostLayout.Delete(KeyPath);
            Note(WorkerState.None);
            if (isWanted) { ClusterCalls.Tell("this host has no worker for backups: see 'fastblock worker enable'"); }
        }
    }

    /// <param name="admin">The cluster, reached with an administrator's key; null = there is no such key here.</param>
    public void Enable(ClusterCalls? admin)
    {
        if (!HasUsableKey())
        {
            AddKey(admin ?? throw new OperatorException(ExitCode.Permission, "worker enable: only an administrator "
                + $"can make a worker's key. Give --key, or run 'fastblock auth add {Name} --may work' on another "
                + $"host, and move its file to {KeyPath}"));
        }
        Start();
    }

    public void Disable()
    {
        Note(WorkerState.Disabled);
        host.Servers.Stop(Server.Worker);
        Revoke();
        HostLayout.Delete(KeyPath);
    }

    private bool HasUsableKey()
    {
        if (ThisHost.KeyIn(KeyPath) is not { } key) { return false; }
        if (key.Name != Name || key.Cluster != HostKey.Cluster)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"worker enable: {KeyPath} is not the key of {Name} in this cluster: move it away");
        }
        ControlReply reply = host.ClusterWith(key, KeyPath, host.GivenMons ?? MonsFile.Read(host.Files.Mons))
            .TryKey(new ControlRequest { AuthList = new() }, out _);
        if (reply.Status is ControlStatus.StatusPermission) { return false; }
        ClusterSession.Require(reply, "worker enable");
        return reply.AuthListResult.Clients.Any(one => one.Name == Name && (one.May & (ulong)AuthRight.Work) != 0);
    }

    private void AddKey(ClusterCalls admin)
    {
        if (!Names.IsValid(Name))
        {
            throw new OperatorException(ExitCode.WrongState, $"worker enable: {Name} is too long for a key's name");
        }
        host.Servers.Stop(Server.Worker);
        Revoke();
        SigningKey pair = SigningKey.Create(KernelSecrets.Instance);
        AuthAddRequest add = new() { Name = Name, PublicKey = KeyBytes.Of(pair.Public), May = (ulong)AuthRight.Work };
        ControlReply reply = admin.TryKey(new ControlRequest { AuthAdd = add }, out bool isRefused);
        if (isRefused) { reply.Text = "the monitors do not know the administrator's key"; }
        ClusterSession.Require(reply, "worker enable");
        Write(HostKey, pair);
    }

    private void Start()
    {
        Note(WorkerState.Enabled);
        host.Servers.Start(Server.Worker);
        ServerWaits.ForFrontEnd(host, Server.Worker);
    }

    /// <summary>Removes the worker's client. If there is none, the host's key is told that it lacks the right.
    /// </summary>
    private void Revoke()
    {
        ControlReply reply = host.Cluster.TryKey(new ControlRequest { AuthRemove = new() { Name = Name } }, out _);
        if (reply.Status is ControlStatus.StatusPermission or ControlStatus.StatusNotFound) { return; }
        ClusterSession.Require(reply, $"the key {Name} is not revoked yet");
    }

    private void Write(KeyFile hostKey, SigningKey pair) => HostLayout.Write(KeyPath, KeyText.ToPem(hostKey with
    {
        Name = Name,
        Secret = pair.Secret.ToArray(),
        Certificate = ClientKeys.CertificateOf(pair, Name).Der,
    }), HostLayout.ForOwner);

    private void Note(WorkerState state)
    {
        host.State.Worker = state;
        host.State.Save();
    }
}
