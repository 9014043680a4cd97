using System;
using System.IO;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary>Runs work that blocks on other threads. Each kind has a few, so that it holds up no other kind. Every
/// failure is an <see cref="OperatorException"/>.</summary>
internal sealed class SlowWork(Reactor reactor)
{
    public const int ThreadsOfKind = 4;

    private readonly Turns<Kind> _turns = new(reactor, ThreadsOfKind);

    internal enum Kind { RunFiles, StateFiles, Connect, Flush, Disconnect, Unlock }

    public async ReactorTask<T> GetAsync<T>(Kind kind, Func<T> work)
    {
        using IDisposable turn = await _turns.TakeAsync(kind);
        return await BlockingWork.RunAsync(reactor, () =>
        {
            try { return work(); }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                throw new OperatorException(ExitCode.Failed, failure.Message);
            }
        });
    }

    public async ReactorTask DoAsync(Kind kind, Action work) => _ = await GetAsync(kind, () =>
    {
        work();
        return true;
    });
}
