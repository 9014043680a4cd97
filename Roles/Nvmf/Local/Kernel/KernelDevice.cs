namespace Fastblock.Roles.Nvmf.Local.Kernel;

/// <summary>A controller as the kernel shows it.</summary>
/// <param name="Path">Its block device, whose UUID was checked; empty = there is none yet.</param>
/// <param name="IsLive">False while the kernel connects.</param>
internal sealed record KernelDevice(string Path, long SizeBytes, bool IsLive);
