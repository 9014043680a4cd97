using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Settings of a running server: the level of its log, and how its reactors wait.</summary>
internal static class ProcessSettings
{
    /// <summary>Applies a request as a whole, or changes nothing and returns the reason.</summary>
    public static ControlReply Apply(LogLevelRequest request, Log log, ServerProcess process, ConfigReload settings)
    {
        LogLevel level = log.Level;
        if (request.Level.Length > 0 && !ConfigKey.TryChoice(request.Level, out level))
        {
            return Refused($"log level '{request.Level}': must be debug, info, warn or error");
        }
        WaitStrategy? poll = null;
        if (request.Poll.Length > 0)
        {
            if (!ConfigKey.TryChoice(request.Poll, out WaitStrategy named))
            {
                return Refused($"poll '{request.Poll}': must be adaptive, busy or sleep");
            }
            poll = named;
        }
        log.Level = level;
        if (request.Level.Length > 0) { settings.NoteCommand("log.level", ConfigKey.Lower(level)); }
        if (poll is { } strategy)
        {
            process.SetPoll(strategy);
            settings.NoteCommand("osd.poll", ConfigKey.Lower(strategy));
        }
        return new ControlReply();
    }

    private static ControlReply Refused(string text) => new() { Status = ControlStatus.StatusInvalid, Text = text };
}
