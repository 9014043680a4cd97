using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Access;
using Google.Protobuf;

namespace Fastblock.Roles.Osd;

/// <summary>Keeps the key of this OSD: makes one, has the monitors sign its certificate, and replaces it when told.
/// Clients and peers are served meanwhile as before.</summary>
internal sealed class OwnKeyKeeper(NodeKeys keys, NodeKeyStore store, Log log)
{
    private string _lastWhy = "";
    private bool _isRenewalAsked;

    /// <summary>The authority that is known to have signed the certificate.</summary>
    private PublicKey _signer;

    /// <summary>Makes a new key with the next heartbeat.</summary>
    public void AskForRenewal() => _isRenewalAsked = true;

    /// <summary>Makes a key if the device has none.</summary>
    public async ReactorTask MakeAsync() => Check(await store.EnsureAsync());

    /// <summary>Asks for a certificate if one is missing and the monitors can give one. Called with each
    /// heartbeat.</summary>
    /// <param name="isBooted">True if the monitors have let this OSD in.</param>
    public async ReactorTask TendAsync(MonClient mons, bool isBooted)
    {
        if (keys is { IsCertified: true, Known: { HasMap: true, Mode: AuthMode.AuthOff } })
        {
            Check(await store.ForgetCertificateAsync()); // an earlier release has switched keys off
            return;
        }
        if (_isRenewalAsked && keys.IsCertified)
        {
            _isRenewalAsked = false;
            Check(await store.RenewAsync());
        }
        SigningKey? key = store.Next ?? (keys.IsCertified && !HasFormerSigner() ? null : keys.Own?.Key);
        if (key is null || !keys.Known.CanCertify) { return; }
        // The monitors may have taken the new key, and their answer was lost.
        if (!mons.IsConnected && mons.Refusal.Length > 0) { store.ShowOther(); }
        if (!mons.IsConnected || !isBooted) { return; }
        ControlReply reply = await mons.RequestAsync(new ControlRequest
        {
            NodeKey = new NodeKeyRequest { PublicKey = ByteString.CopyFrom(key.Public.ToBytes()) },
        }, 2 * Units.NanosPerSecond);
        string why = reply.Text;
        if (reply.Status is ControlStatus.StatusOk)
        {
            Errno status = await store.CertifyAsync(key, reply.NodeKeyResult?.Certificate.ToByteArray() ?? [],
                reply.NodeKeyResult?.Authority.ToByteArray() ?? []);
            if (status is Errno.None)
            {
                log.Info($"{keys.Name} has the key {key.Public} in this cluster");
                return;
            }
            why = status is Errno.Invalid ? "their certificate makes no sense" : ErrnoText.Of(status);
        }
        if (reply.Status is ControlStatus.StatusNoConnection or ControlStatus.StatusTimeout || why == _lastWhy)
        {
            return; // the next heartbeat asks again
        }
        _lastWhy = why;
        log.Warn($"{keys.Name} has no certificate for its key {key.Public} yet: {why}");
    }

    /// <summary>True if the monitors were lost, and new ones have another authority. Those that replace them in turn
    /// would not believe the old certificate.</summary>
    private bool HasFormerSigner()
    {
        KnownKeys known = keys.Known;
        if (!known.HasMap || known.Authority.IsNone || known.Authority == _signer) { return false; }
        if (keys.Own!.Certificate.IsSignedBy(known.Authority)) { _signer = known.Authority; }
        return known.Authority != _signer;
    }

    private void Check(Errno written)
    {
        if (written is Errno.None) { return; }
        log.Warn($"the key cannot be written to the device: {ErrnoText.Of(written)}");
    }
}
