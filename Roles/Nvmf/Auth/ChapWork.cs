using Fastblock.Native.OpenSsl;

namespace Fastblock.Roles.Nvmf.Auth;

/// <summary>A step of a Diffie-Hellman exchange. It takes milliseconds, so another thread runs it.</summary>
/// <param name="bits">Size of the group.</param>
/// <param name="pair">This side's values; null = the step makes them.</param>
/// <param name="other">Value of the other side; the step then computes <see cref="Shared"/>.</param>
internal sealed class ChapWork(int bits, DiffieHellman? pair, byte[] other)
{
    public DiffieHellman? Pair { get; private set; } = pair;

    /// <summary>The result; null = the other side's value is not valid.</summary>
    public byte[]? Shared { get; private set; }

    public void Run()
    {
        if (Pair is null) { Pair = new DiffieHellman(bits); }
        else { Shared = Pair.TryDerive(other); }
    }
}
