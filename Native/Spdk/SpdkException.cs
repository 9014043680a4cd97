using System;
using Fastblock.Native.Base;

namespace Fastblock.Native.Spdk;

/// <summary>A disk cannot be opened through SPDK. The text names the missing step, for the operator. Never thrown on
/// the I/O path.</summary>
/// <param name="error">Decides the exit code. Busy = waiting may help; Stale = the disk is in the wrong state.</param>
internal sealed class SpdkException(Errno error, string text) : Exception(text)
{
    public Errno Error { get; } = error;
}
