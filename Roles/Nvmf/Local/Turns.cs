using System;
using System.Collections.Generic;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary>Lets a limited number of tasks of one reactor work on a subject, in the order of their arrival.</summary>
internal sealed class Turns<T>(Reactor reactor, int atOnce = 1) where T : notnull
{
    private readonly Dictionary<T, List<ReactorSignal<bool>>> _lines = [];

    public bool IsTaken(T subject) => _lines.ContainsKey(subject);

    /// <summary>Waits for a turn. Disposing of the result ends it.</summary>
    public async ReactorTask<IDisposable> TakeAsync(T subject)
    {
        if (!_lines.TryGetValue(subject, out List<ReactorSignal<bool>>? line)) { _lines[subject] = line = []; }
        ReactorSignal<bool> own = new();
        line.Add(own);
        if (line.Count > atOnce)
        {
            _ = await own;
            await reactor.Delay(1); // not from within the previous turn
        }
        return new Turn(() =>
        {
            _ = line.Remove(own);
            if (line.Count == 0) { _ = _lines.Remove(subject); }
            else if (line.Count >= atOnce) { line[atOnce - 1].Set(true); }
        });
    }

    private sealed class Turn(Action end) : IDisposable
    {
        public void Dispose() => end();
    }
}
