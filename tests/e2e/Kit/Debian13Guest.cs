namespace Fastblock.Tests.E2e.Kit;

/// <summary>Linux 6.12 in QEMU as a host of NVMe/TCP that has secrets and TLS: see debian13.sh.</summary>
internal sealed class Debian13Guest() : ShellGuest("debian13.sh", [])
{
    protected override string LogCommand => "dmesg | tail -n 25; tail /tmp/tlshd";
}
