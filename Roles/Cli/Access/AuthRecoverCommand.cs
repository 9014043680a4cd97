using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Cli.Access;

/// <summary><c>fastblock auth recover</c>: a new administrator, by the device of a monitor.</summary>
internal static class AuthRecoverCommand
{
    private const int Looks = 60;

    public static Command Create()
    {
        Option<string?> device = MonDevice.NewOption("Device of a monitor, which may be running.");
        Option<string> name = new("--name")
        {
            Description = "Name of the new administrator.",
            HelpName = "NAME",
            DefaultValueFactory = _ => "recovered",
        };
        Option<string?> file = NewKey.OutOption("NAME.key");
        ManualCommand recover = new("recover",
            "Make an administrator after the last one's key was lost. Run it on a machine with a monitor.",
            "fastblock auth recover", "fastblock auth recover --device /var/lib/fastblock/mon.img");
        foreach (Option option in (Option[])[device, name, file]) { recover.Options.Add(option); }
        return recover.Does(parsed =>
        {
            string admin = NewKey.CheckName(parsed.GetRequiredValue(name));
            string path = parsed.GetValue(file) ?? $"{admin}.key";
            if (OpenSslLibrary.WhyMissing is { } missing) { throw new OperatorException(ExitCode.Failed, missing); }
            if (path != NewKey.Output && File.Exists(path)) { throw KeyReader.Exists(path); }
            KeyPlaces? places = CommonOptions.ConfigOf(parsed).Cluster.KeyPlaces;
            IReadOnlyList<string> mons = places?.Mons ?? places?.UsualMons ?? [];
            using UringFile opened = DeviceFile.OpenBeside(MonDevice.PathOf(parsed, device), "auth recover",
                out bool isRunning);
            using ClientReactor thread = ClientReactor.Create();
            return thread.RunToEnd(async () =>
            {
                IBlockDevice store = opened.On(thread.Reactor);
                SigningKey pair = SigningKey.Create(KernelSecrets.Instance);
                AdminRecovery written = await AdminRecovery.WriteAsync(store, admin, pair.Public);
                if (written.Wrong is { } wrong)
                {
                    throw new OperatorException(ExitCode.WrongState, $"auth recover: {opened.Path}: {wrong}");
                }
                NewKey key = NewKey.Make(written.Cluster, written.Authority, mons, admin, path, isLine: false,
                    pair.Secret.ToArray());
                bool isTaken = isRunning && await WaitAsync(thread.Reactor, store);
                bool asJson = parsed.GetValue(CommonOptions.Json);
                AuthAddCommand.Print(asJson, key, "fastblock auth ls");
                if (!asJson)
                {
                    System.Console.Error.WriteLine($"an earlier key of {admin} ends. Those of other administrators "
                        + "stay valid: 'fastblock auth rm' ends the one that is lost");
                }
                if (asJson || isTaken) { return ExitCode.Ok; }
                System.Console.Error.WriteLine(!isRunning ? "start the monitor: it makes the key known"
                    : "the monitor makes the key known once it has a leader");
                return ExitCode.Ok;
            });
        });
    }

    /// <summary>Waits until the monitor has wiped the mark.</summary>
    private static async ReactorTask<bool> WaitAsync(Reactor reactor, IBlockDevice device)
    {
        System.Guid uuid = (await LabelledDevice.ReadLabelAsync(device)).Label?.Device ?? default;
        for (int look = 0; look < Looks; look++)
        {
            await reactor.Delay(100 * Units.NanosPerMilli);
            if (await AdminKeyMark.ReadAsync(device, uuid) is null) { return true; }
        }
        return false;
    }
}
