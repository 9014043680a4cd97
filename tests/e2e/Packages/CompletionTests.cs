using System.IO;
using System.Linq;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Packages;

/// <summary>Presses Tab in real shells, with the scripts of the package and a real cluster.</summary>
[Collection(E2eCollection.Name)]
public sealed class CompletionTests
{
    [Needs("bash", "zsh", "fish", "python3", "dpkg-deb", "readelf")]
    public void Bash_zsh_and_fish_complete_commands_options_files_pools_and_images()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "1G", "--pgs", "1");
        string folder = TestPackages.NewFolder();
        File.WriteAllText(Path.Combine(folder, "disk.img"), "");
        string asking = $"fastblock -c {cluster.Root}/fastblock.toml --timeout 100";
        (string Keys, string Line)[] cases =
        [
            ("fastblock ima\tres\t", "fastblock image resize"),
            ("fastblock pool create x --fail\tra\t", "fastblock pool create x --failure-domain rack"),
            ("fastblock pool create x --failure-domain=ho\t", "fastblock pool create x --failure-domain=host"),
            ("fastblock inspect dis\t", "fastblock inspect disk.img"),
            ("fastblock osd --device=dis\t", "fastblock osd --device=disk.img"),
            ($"{asking} pool rm v\t", $"{asking} pool rm vol"),
            ($"{asking} image info v\td\t--js\t", $"{asking} image info vol/demo --json"),
            ($"{asking} ok-to-stop os\t", $"{asking} ok-to-stop osd.0"),
            ($"{asking} mon rm \t", $"{asking} mon rm 0"),
            ("fastblock config set vh\tpo\tbu\t", "fastblock config set vhost poll busy"),
            ("fastblock -c nowhere image info v\t", "fastblock -c nowhere image info v"),
        ];
        foreach (string shell in (string[])["bash", "zsh", "fish"])
        {
            string lines = Shell.Run("env", ["-C", folder, $"PATH={PackageFiles.Installed("/usr/bin")}:/usr/bin:/bin",
                "python3", RepositoryFiles.PathOf("tests", "e2e", "Packages", "tab.py"), shell,
                PackageFiles.Installed("/usr/share"), .. cases.Select(one => one.Keys)]).Ok().Output;
            Assert.Equal(cases.Select(one => $"{shell}: {one.Line}"),
                lines.TrimEnd().Split('\n').Select(line => $"{shell}: {line}"));
        }
    }
}
