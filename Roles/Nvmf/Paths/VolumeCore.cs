using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Images.Ownership;

namespace Fastblock.Roles.Nvmf.Paths;

/// <summary>What a volume needs of one core of its gateway.</summary>
/// <param name="Options">The same for all cores.</param>
internal sealed record VolumeCore(Reactor Reactor, ITransport Transport, IImageAuthority Authority,
    ImageClientOptions Options);
