using System;
using System.Collections.Generic;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Calls;

/// <summary>The volumes and snapshots that calls are changing. A second call for one of them is refused.</summary>
internal sealed class BusyNames
{
    private readonly HashSet<string> _names = [];

    /// <summary>Holds all names until the result is disposed, or none.</summary>
    public IDisposable Hold(params string[] names)
    {
        lock (_names)
        {
            if (Array.Find(names, _names.Contains) is { } busy)
            {
                throw Refusal.Of(StatusCode.Aborted, $"an earlier call for {busy} is still at work");
            }
            _names.UnionWith(names);
        }
        return new Held(_names, names);
    }

    private sealed class Held(HashSet<string> all, string[] own) : IDisposable
    {
        public void Dispose()
        {
            lock (all) { all.ExceptWith(own); }
        }
    }
}
