#!/usr/bin/env python3
"""kube_map.py IMAGE - runs the map service as its pod does: from the image, in containerd, in an emulated guest.

It is replaced under load, and the guest reboots with a mounted volume: with the cluster, without its OSD, and without
all of it. A script stands in for logind. Needs QEMU, and the containerd and runc of Debian 12.
"""

import gzip
import re
import signal
import sys
import tarfile
import tempfile
from pathlib import Path

from map_host import MapHost, map_host
from mapped import LINKS, MKFS, NO_ERRORS, READ, WRITE, require

PROGRAMS = ["/usr/bin/containerd", "/usr/bin/containerd-shim-runc-v2", "/usr/bin/ctr", "/usr/sbin/runc"]
SHARED = ["/dev", "/sys", "/etc/fastblock", "/run/fastblock-map", "/var/lib/fastblock-map"]
MAP = "fastblock map vol/data --timeout=300"
MOUNT = "mount -o noinit_itable,no_prefetch_block_bitmaps"  # no I/O in the background
SHUTDOWN_SECONDS = 90


def start(host: MapHost, name: str) -> None:
    host.run(f"mkdir -p {' '.join(SHARED)} && {{ systemctl is-active containerd || systemd-run --unit=containerd "
             "-p KillMode=process -p Delegate=yes -p Type=notify containerd; }")
    mounts = " ".join(f"--mount type=bind,src={path},dst={path},options=rbind:rw" for path in SHARED)
    host.run(f"ctr run --detach --privileged --with-ns network:/proc/1/ns/net --with-ns pid:/proc/1/ns/pid {mounts} "
             f"--log-uri file:///var/{name}.log --runc-systemd-cgroup --cgroup system.slice:pod:{name} "
             f"--env PATH=/usr/sbin:/usr/bin --rootfs /image {name} "  # a bare root lacks the image's environment
             "/usr/bin/fastblock map serve --host=host1 --wait --unmap-at-shutdown")
    host.until(f"grep -E 'serving|waiting for its end' /var/{name}.log", seconds=300)


def replace(host: MapHost) -> None:
    host.run("dd if=/dev/zero of=/mnt/load bs=1M count=1 conv=fsync && systemd-run steady /mnt/load /run/steady")
    start(host, "new")
    host.until("grep 'waiting for its end' /var/new.log && test -s /run/steady")
    host.run("ctr task kill old")
    host.until("grep 'serving 1 devices' /var/new.log")
    host.until(f"[ $(cat /run/steady) -gt {int(host.run('cat /run/steady')) + 20} ]")
    host.run("touch /run/steady.stop")
    host.until("grep -x ok /run/steady")
    host.run(NO_ERRORS)
    host.run("ctr task exec --exec-id probe new /usr/bin/fastblock map ls --check")
    print("the service was replaced under load", flush=True)


def graceful(host: MapHost) -> None:
    """Only logind knows of the shutdown, and nothing is unmounted. One device stalls, and two have dirty data."""
    host.run("[ $(grep -c 'may go unnoticed: busctl' /var/new.log) = 1 ]")
    for name in "hidden", "stuck":
        host.cluster.cli("image", "create", f"vol/{name}", "--size=64M")
        host.run(f"fastblock map vol/{name} --timeout=300")
    host.run(f"{MKFS} {LINKS}/hidden && mkdir /hidden && systemd-run --unit=user unshare --mount "
             f"sh -c '{MOUNT} {LINKS}/hidden /hidden && cd /hidden && "
             "touch /run/mounted && exec sleep infinity'")
    host.until("test -e /run/mounted")
    host.write("/usr/sbin/busctl", "#!/bin/sh", '[ "$5" = PreparingForShutdown ] && echo b true')
    host.run("chmod +x /usr/sbin/busctl && echo 0 > /proc/sys/vm/dirty_writeback_centisecs && udevadm settle && sync")
    host.cluster.kill("osd.0")
    host.refuses(f"{WRITE}{LINKS}/stuck", "error")
    host.cluster.restart("osd.0")
    host.run(f"{READ}{LINKS}/data && {READ}{LINKS}/hidden")
    inside = "/proc/$(systemctl show --value --property=MainPID user)/cwd"
    for old, new, name, folder in ("new", "third", "hidden", inside), ("third", "fourth", "data", "/mnt"):
        host.run(f"echo data > {folder}/dirty && ctr task kill {old}")
        host.until(f"ctr task ls | grep '{old} .*STOPPED' && ! test -e {LINKS}/data")
        host.run("systemctl stop user; umount /mnt")
        start(host, new)
        host.run(f"fastblock map vol/{name} --timeout=300 && mount {LINKS}/{name} /mnt && grep data /mnt/dirty && "
                 f"umount /mnt && {MAP} && mount {LINKS}/data /mnt")
    host.run("rm /usr/sbin/busctl")
    print("only the stalled device was given up, and mounts of the host and of a container were flushed", flush=True)


def reboot(host: MapHost, name: str, stopped: list[str]) -> None:
    host.run(f"cp /usr/bin/bash /mnt/{name} && sync && echo data > /mnt/{name}.dirty")
    for server in stopped:
        host.cluster.kill(server)
    host.reboot("echo '<0>going down' > /dev/kmsg; systemctl reboot")
    *_, began, ended = re.findall(r"([\d.]+)\] (?:going down|reboot: Restarting)",
                                  host.console.read_text(errors="replace"))
    print(said := f"stopped: {stopped}; the shutdown has taken {float(ended) - float(began):.0f} s", flush=True)
    require(float(ended) - float(began) < SHUTDOWN_SECONDS, said)
    for server in stopped:
        host.cluster.restart(server)
    start(host, name)
    host.run(f"{MAP} && mount {LINKS}/data /mnt && cmp /usr/bin/bash /mnt/{name}")
    if not stopped:
        host.run(f"grep data /mnt/{name}.dirty")


def main() -> None:
    if len(sys.argv) != 2 or not Path(sys.argv[1]).is_file():
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory() as folder, tarfile.open(sys.argv[1]) as image:
        layer = image.extractfile(max(image, key=lambda member: member.size))
        assert layer
        Path(folder, "layer.tar").write_bytes(gzip.decompress(layer.read()))
        with map_host(mib=1024, files=[*PROGRAMS, f"{folder}/layer.tar"]) as host:
            # A node without the package has none of its units.
            host.run("find /usr/lib/systemd -name 'fastblock*' -delete && systemctl daemon-reload && mkdir -p /image "
                     "/mnt && tar -C /image -xf /opt/layer.tar && mv /opt/{containerd*,ctr,runc} /usr/bin")
            host.cluster.cli("image", "create", "vol/data", "--size=64M")
            start(host, "old")
            host.run(f"{MAP} && {MKFS} {LINKS}/data && {MOUNT} {LINKS}/data /mnt")
            replace(host)
            graceful(host)
            reboot(host, "with", [])
            reboot(host, "stalled", ["osd.0"])
            reboot(host, "without", ["mon.0", "osd.0"])


if __name__ == "__main__":
    main()
