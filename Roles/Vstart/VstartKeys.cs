using System;
using System.IO;
using Fastblock.Native.OpenSsl;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Vstart;

/// <summary>The administrator's key of a vstart cluster, and the steps after which the cluster requires keys. Each
/// step is noted in the settings, so that a start that was cut short is completed by the next one. Clusters of older
/// versions stay as they are.</summary>
internal static class VstartKeys
{
    /// <summary>The cluster is new: its administrator has no key yet.</summary>
    public const string Wanted = "wanted";

    /// <summary>The administrator has a key, which may or may not be required.</summary>
    public const string Made = "made";

    public const string Required = "required";

    /// <summary>True if commands of vstart use the key in the cluster's folder.</summary>
    public static bool AreUsed(VstartSettings settings, VstartDirectory directory) =>
        settings.Keys is Made or Required || (settings.Keys.Length == 0 && File.Exists(directory.Key));

    /// <summary>Options with which a process of this executable finds the cluster and its key.</summary>
    public static string[] Options(VstartSettings settings, VstartDirectory directory) =>
        AreUsed(settings, directory) ? ["--key", directory.Key]
            : settings.Keys == Wanted ? ["--key", KeyPlaces.None] : [];

    /// <summary>Refuses a cluster whose administrator's key is gone.</summary>
    public static void Check(VstartSettings settings, VstartDirectory directory)
    {
        if (settings.Keys is not (Made or Required) || File.Exists(directory.Key)) { return; }
        throw new OperatorException(ExitCode.NotFound, $"the key of the administrator, {directory.Key}, is gone: put "
            + "it back, or stop the cluster and make another with 'fastblock auth recover --config "
            + $"{ShellText.Quote(directory.Config)} --device {ShellText.Quote(directory.MonDevice(0))} --out "
            + $"{ShellText.Quote(directory.Key)}'");
    }

    /// <summary>Returns the configuration with the key for connections of vstart itself. For an older cluster, it lies
    /// where 'auth require' has written it.</summary>
    public static FastblockConfig With(FastblockConfig config, VstartSettings settings, VstartDirectory directory) =>
        config with
        {
            Cluster = config.Cluster with
            {
                KeyPlaces = new KeyPlaces
                {
                    Named = AreUsed(settings, directory) ? directory.Key
                        : settings.Keys == Wanted ? KeyPlaces.None : null,
                    ConfigFile = directory.Config,
                    Mons = config.Cluster.Mons,
                    AreMonsOfConfig = true,
                },
            },
        };

    /// <summary>Makes the next step towards a cluster that requires keys.</summary>
    /// <returns>The settings after it; the same if there is nothing to do.</returns>
    public static VstartSettings Step(VstartSettings settings, VstartDirectory directory, string mons)
    {
        if (settings.Keys is not (Wanted or Made)) { return settings; }
        if (OpenSslLibrary.WhyMissing is { } missing)
        {
            throw new OperatorException(ExitCode.Failed, $"the cluster's keys cannot be made: {missing}");
        }
        string step = settings.Keys == Wanted ? "enable" : "require";
        VstartServers.Run("vstart",
            ["auth", step, "--out", directory.Key, "--mon", mons, .. Options(settings, directory)]);
        return settings with { Keys = settings.Keys == Wanted ? Made : Required };
    }

    /// <summary>Lets commands that name only the monitor's address find the key, whatever their folder is.</summary>
    public static void Publish(VstartSettings settings, VstartDirectory directory)
    {
        if (!AreUsed(settings, directory) || LinkOf(settings) is not { } link) { return; }
        try
        {
            _ = Directory.CreateDirectory(Path.GetDirectoryName(link)!,
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            FileInfo there = new(link);
            bool isOwnFile = there is { Exists: true, LinkTarget: null }; // of the user, not of vstart
            if (isOwnFile || there.LinkTarget == directory.Key) { return; }
            File.Delete(link);
            _ = File.CreateSymbolicLink(link, directory.Key);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return; // a home that cannot be written to: commands need --config or --key
        }
    }

    /// <summary>Takes back what <see cref="Publish"/> has done.</summary>
    public static void Withdraw(VstartDirectory directory)
    {
        try
        {
            if (!directory.HasCluster || LinkOf(VstartSettings.Load(directory.Settings)) is not { } link) { return; }
            if (new FileInfo(link).LinkTarget == directory.Key) { File.Delete(link); }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or OperatorException)
        {
            return; // it leads to a key that no server knows, and does no harm
        }
    }

    /// <returns>Null if this user has no home.</returns>
    private static string? LinkOf(VstartSettings settings)
    {
        string? home = new KeyPlaces().Home;
        string port = settings.MonAddresses[0][(settings.MonAddresses[0].LastIndexOf(':') + 1)..];
        return home is null ? null : Path.Combine(home, $"vstart-{port}.key");
    }
}
