using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Tests.Sim.Clones;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Snapshots;
using Xunit;

namespace Fastblock.Tests.Sim.Attachments;

/// <summary>Goal: a writer that the monitors have ended cannot overwrite the data of those that stay.</summary>
public sealed class StrayTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_other_writer_fences_one_that_has_left_without_closing_its_sessions(bool isNewest)
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.StrayLeftOpen, "the stray still writes", Run);

        void Run()
        {
            using FamilyRig rig = new();
            Volume volume = rig.Make(1024, writers: 2);
            VolumePort[] ports = [rig.Open(volume, ImageOpenMode.Shared), rig.Open(volume, ImageOpenMode.Shared)];
            VolumePort stray = ports[isNewest ? 1 : 0];
            VolumePort other = ports[isNewest ? 0 : 1];
            rig.World.RunFor(Units.NanosPerSecond);
            rig.Deafen(stray);
            WriterRecord writer = other.Client.Info.Writers.Open.Single(IsStray);
            rig.Command(new()
            {
                ImageRelease = new()
                {
                    Image = volume.Id.Value,
                    Instance = writer.Instance,
                    Generation = writer.Generation,
                },
            });
            rig.World.RunFor(Units.NanosPerSecond);

            Errno late = rig.Run(stray.Seat, () => stray.ChangeAsync(ImageOp.Write, 0, 8));
            Assert.True(late == Errno.Stale, $"the stray still writes: {late}");
            rig.Change(other, ImageOp.Write, 0, 8);
            rig.Close(other);

            bool IsStray(WriterRecord one) => one.Generation == stray.Client.Generation;
        }
    }
}
