using System;
using System.Runtime.ExceptionServices;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Work that takes longer than a reactor may stand still, on another thread.</summary>
internal static class BlockingWork
{
    /// <summary>Runs the work, and returns its result on the reactor. An <see cref="OperatorException"/> passes
    /// through.</summary>
    public static async ReactorTask<T> RunAsync<T>(Reactor reactor, Func<T> work)
    {
        Call<T> call = new(reactor, work);
        call.Start();
        _ = await call.Done;
        if (call.Failure is not null) { ExceptionDispatchInfo.Throw(call.Failure); }
        return call.Result;
    }

    private sealed class Call<T>(Reactor reactor, Func<T> work) : BlockingCall(reactor)
    {
        public ReactorSignal<bool> Done { get; } = new();
        public T Result { get; private set; } = default!;
        public OperatorException? Failure { get; private set; }

        public override void Run() => Done.Set(true);

        protected override void Block()
        {
            try { Result = work(); }
            catch (OperatorException error) { Failure = error; }
        }
    }
}
