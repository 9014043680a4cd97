using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Setup.Local;

/// <summary>Limits the wait for a disk that hangs. Such a read cannot be cancelled, so it keeps its thread, and no
/// other read of that disk begins until it has ended. All of Roles/Setup reads labels through this class.
/// </summary>
internal static class DiskPatience
{
    /// <summary>Lets a disk spin up.</summary>
    private const int LimitMillis = 30_000;

    private static readonly Dictionary<string, Task> Overdue = [];

    /// <returns>Null if the disk cannot be opened.</returns>
    /// <inheritdoc cref="Read" path="/exception"/>
    public static LabelResult? Peek(string path, int limitMillis = LimitMillis)
    {
        LabelResult? found = null;
        Read(path, () => found = LabelPeek.TryRead(path, out LabelResult read) is Errno.None ? read : null,
            limitMillis);
        return found;
    }

    /// <inheritdoc cref="LabelPeek.OtherUseOf"/>
    public static ForeignData? OtherUseOf(string path, long? ownBytes = null, int limitMillis = LimitMillis)
    {
        ForeignData? found = null;
        Read(path, () => found = LabelPeek.OtherUseOf(path, ownBytes), limitMillis);
        return found;
    }

    /// <exception cref="OperatorException">The disk hangs. That says nothing about its contents.</exception>
    public static void Read(string path, Action read, int limitMillis)
    {
        lock (Overdue)
        {
            if (Overdue.TryGetValue(path, out Task? earlier) && !earlier.IsCompleted) { throw Hangs(path); }
        }
        Task task =
            Task.Factory.StartNew(read, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        if (Task.WaitAny([task], limitMillis) < 0)
        {
            lock (Overdue) { Overdue[path] = task; }
            throw Hangs(path);
        }
        task.GetAwaiter().GetResult();
    }

    private static OperatorException Hangs(string path) =>
        new(ExitCode.Timeout, $"the disk {path} does not answer: see 'dmesg'");
}
