using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Commands;

/// <summary>The keys that <c>mon mkfs</c> makes, so that a cluster requires keys from its first moment.</summary>
/// <param name="Founding">Goes into the monitor's store.</param>
/// <param name="KeyFileText">Goes into the administrator's key file.</param>
internal sealed record FirstAdministrator(FoundingKeys Founding, string KeyFileText)
{
    /// <param name="formerAuthority">That of the lost monitors which this one replaces; none for a new cluster.</param>
    public static FirstAdministrator Make(Guid cluster, IReadOnlyList<NetAddress> mons, PublicKey formerAuthority)
    {
        if (mons.Count > 1)
        {
            // Founders know only each other's addresses and the uuid, which every monitor tells strangers.
            throw new OperatorException(ExitCode.Usage, "mon mkfs: monitors that are made together cannot "
                + "authenticate each other. Name one in --mons, start it, and add the others with 'fastblock mon add'. "
                + "With --auth optional, anybody controls the cluster until 'fastblock auth require'");
        }
        if (OpenSslLibrary.WhyMissing is { } missing)
        {
            throw new OperatorException(ExitCode.Failed, $"mon mkfs: the cluster's keys cannot be made: {missing}");
        }
        SigningKey authority = SigningKey.Create(KernelSecrets.Instance);
        SigningKey admin = SigningKey.Create(KernelSecrets.Instance);
        // The recovered map may have a client of any usual name.
        string name = formerAuthority.IsNone ? "admin" : $"rescue-{admin.Public}";
        FoundingKeys founding = new()
        {
            AuthoritySecret = ByteString.CopyFrom(authority.Secret),
            AdminName = name,
            AdminKey = KeyBytes.Of(admin.Public),
            FormerAuthority = KeyBytes.Of(formerAuthority),
        };
        KeyFile file = new()
        {
            Name = name,
            Cluster = cluster,
            Authority = authority.Public,
            Mons = [.. mons.Select(mon => mon.ToString())],
            Secret = admin.Secret.ToArray(),
            Certificate = ClientKeys.CertificateOf(admin, name).Der,
        };
        return new FirstAdministrator(founding, KeyText.ToPem(file));
    }
}
