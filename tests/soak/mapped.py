#!/usr/bin/env python3
"""Trials of 'fastblock map' and its units, in emulated guests with Linux 6.1 and 6.12.

Each trial is a function below. Needs QEMU, and about eight minutes for each kernel.
"""

import argparse
import json
import re
import signal
import socket
import subprocess
import sys
import time
from typing import Any

from map_host import KERNELS, MapHost, map_host

LINKS = "/dev/fastblock/images/vol"
KILLS = 20
MANY = 300
SHUTDOWN_SECONDS = 60
SERVER = "$(systemctl show --value --property=MainPID fastblock-map)"
NO_ERRORS = "! dmesg | grep -E 'I/O error|EXT4-fs (error|warning)|Out of memory|allocation failure'"
MKFS = "mkfs.ext4 -q -b 4096 -E nodiscard,lazy_journal_init"
READ = "dd bs=4k count=1 status=none iflag=direct of=/run/block if="
WRITE = "dd bs=4k count=1 status=none oflag=direct conv=nocreat if=/usr/bin/bash of="

# Each file is another piece of one program. The load never rests, so that kills meet requests in flight.
FILES = """set -e -o pipefail
trap 'echo failed > /run/files' EXIT
for ((n = 0; ; n++)); do
    dd if=/usr/bin/bash of=/mnt/load/$n bs=256k count=1 skip=$n iflag=skip_bytes conv=fsync status=none
    dd if=/mnt/load/$n bs=256k iflag=direct status=none | cmp -n 256k -i 0:$n - /usr/bin/bash
    echo $n > /run/files
    [ ! -e /run/steady.stop ] || break
done
echo 1 > /proc/sys/vm/drop_caches
for (( ; n >= 0; n--)); do cmp -n 256k -i 0:$n /mnt/load/$n /usr/bin/bash; done
trap 'echo ok > /run/files' EXIT"""


def require(holds: object, text: str) -> None:
    if not holds:
        raise RuntimeError(text)


def mapped(host: MapHost, name: str, size: str = "32M", options: str = "") -> str:
    host.cluster.cli("image", "create", f"vol/{name}", "--size", size)
    link = host.run(f"fastblock map vol/{name} {options}")
    require(link == f"{LINKS}/{name}", f"map has printed {link}")
    return link


def mounted(host: MapHost, name: str, size: str = "32M", options: str = "", mount: str = "defaults") -> str:
    link = mapped(host, name, size, options)
    host.run(f"{MKFS} {link} && mount --mkdir -o {mount} {link} /mnt/{name}")
    return link


def unmap(host: MapHost, name: str) -> None:
    host.run(f"fastblock unmap vol/{name} && [ ! -L {LINKS}/{name} ]")


def info(host: MapHost, name: str) -> Any:
    return json.loads(host.cluster.cli("image", "info", f"vol/{name}", "--json"))


def attached(host: MapHost, name: str) -> list[str]:
    return [one["host"] for one in info(host, name)["attachments"]]


def await_progress(host: MapHost) -> None:
    """Waits for two more rounds of both loads: the first may have begun earlier."""
    counts = host.run("for file in /run/files /run/steady; do until read -r n < $file; do :; done; echo $n; done")
    require("failed" not in counts, counts)
    files, blocks = map(int, counts.split())
    host.until(f"read -r a < /run/files; read -r b < /run/steady; [[ $a$b = *failed* ]] || "
               f"((a > {files + 1} && b > {blocks + 1}))")


def kills(host: MapHost) -> str:
    link = mounted(host, "load", "256M")
    host.write("/run/files.sh", *FILES.splitlines())
    host.run("truncate --size 1M /mnt/load/steady; echo 0 | tee /run/files > /run/steady; "
             "{ bash /run/files.sh & steady /mnt/load/steady /run/steady & } > /dev/console 2>&1")
    servers = set()
    for kill in range(KILLS):
        await_progress(host)
        if kill == KILLS // 2:
            host.cluster.cli("image", "resize", "vol/load", "--size", "512M")
            host.until(f"[ $(blockdev --getsize64 {link}) = {512 << 20} ]")
            host.run(f"ln -sf /proc/mounts /etc/mtab; resize2fs {link} && (($(stat -f -c %b /mnt/load) > 100000))")
        servers.add(host.run(f"pid={SERVER}; ((pid > 0)) && kill -9 $pid && echo $pid"))
    require(len(servers) == KILLS, f"only {len(servers)} servers were killed")
    await_progress(host)
    host.run("systemctl stop fastblock-map")
    host.cluster.cli("image", "resize", "vol/load", "--size", "640M")
    host.install()
    host.refuses("systemctl restart fastblock-mapped", "refused")
    host.run("systemctl start fastblock-map")
    host.until(f"[ $(blockdev --getsize64 {link}) = {640 << 20} ]")
    await_progress(host)
    host.until("touch /run/steady.stop; grep -E 'ok|failed' /run/files && grep -E 'ok|failed' /run/steady")
    require((ends := host.run("cat /run/files /run/steady")) == "ok\nok", ends)
    host.refuses("fastblock unmap vol/load --json", "in_use")
    host.run(f"umount /mnt/load && e2fsck -fn {link} && {NO_ERRORS}")
    unmap(host, "load")
    require(not attached(host, "load"), "unmap has left the attachment")
    return f"ext4 under load has survived {KILLS} kills, two resizes and a new package"


def interrupted(host: MapHost) -> str:
    link = f"{LINKS}/cut"
    host.cluster.cli("image", "create", "vol/cut", "--size", "32M")
    for sign in "/sys/class/nvme/nvme*", "/dev/nvme*n1":
        host.run(f"pid={SERVER}; fastblock map vol/cut & until compgen -G '{sign}' || ! kill -0 $!; do :; done; "
                 "((pid > 0)) && kill -9 $pid && wait")
        host.until("fastblock map vol/cut")
        host.run(WRITE + link)
        host.refuses(f"fastblock unmap vol/cut --json 4< {link}", "in_use")
        unmap(host, "cut")
        host.until("! ls /sys/class/nvme/nvme*")
        require(not attached(host, "cut"), "the attachment is left")
    return "kills during 'map' have left nothing behind"


def strangers(host: MapHost) -> str:
    link = mapped(host, "private")
    user = "setpriv --reuid=nobody --regid=nogroup --clear-groups"
    port = re.findall(r"trsvcid=(\d+)", host.run("cat /sys/class/nvme/*/address"))[0]
    host.write("/run/greet.sh", "trap '' PIPE", f"exec 3<> /dev/tcp/127.0.0.1/{port}",
               r"printf '\0\0\200\0\200" + r"\0" * 123 + "' >&3", "head -c 128 <&3 | wc -c")  # ICReq of NVMe/TCP
    answers = [host.run(f"{who} bash /run/greet.sh 2> /dev/null") for who in ("", user)]
    require(answers == ["128", "0"], f"bytes that the target has sent to root and to another user: {answers}")
    for path in link, "/dev/nvme-fabrics":
        host.refuses(f"{user} head -c 1 {path}", "Permission denied")
    host.refuses(f"{user} fastblock unmap vol/private --json", '"permission"')
    unmap(host, "private")
    return "another user reaches neither the device, nor the port, nor the socket"


def memory(host: MapHost) -> str:
    mounted(host, "large", f"{4 * host.mib}M")
    server = host.run(f"dmesg --clear; echo {SERVER}")
    flags = int(host.run(f"cat /proc/{server}/stat").split()[8])
    require(flags & 0x80000, "the server lacks PF_MEMALLOC_NOIO")
    host.run(f"yes | dd of=/mnt/large/file bs=1M count={3 * host.mib} iflag=fullblock conv=fsync")
    host.run(f"umount /mnt/large && [ {SERVER} = {server} ] && {NO_ERRORS}")
    unmap(host, "large")
    return f"{3 * host.mib} MiB were written through {host.mib} MiB of memory"


def detach(host: MapHost) -> str:
    link = mapped(host, "fenced")
    host.run(WRITE + link)
    host.cluster.cli("image", "detach", "vol/fenced", "--host", "host1")
    for step in "true", "systemctl restart fastblock-map":
        host.run(step)
        for command in WRITE, READ:
            host.refuses(command + link, "dd: error")
        host.until("fastblock map ls --json | grep '\"ended\"'")
    host.run(f"fastblock map vol/fenced && cmp -n 4096 {link} /usr/bin/bash && {WRITE}{link}")
    unmap(host, "fenced")
    return "a detached host gets I/O errors, until it maps the image again"


def incoming(host: MapHost) -> str:
    """The other host is this machine, with an NBD export."""
    cluster, link = host.cluster, f"{LINKS}/moved"
    cluster.cli("image", "create", "vol/moved", "--size", "32M")
    cluster.cli("image", "attach", "vol/moved", "--host", socket.gethostname())
    export = cluster.start_nbd("source", "vol/moved")

    def source_writes(letter: str) -> bool:
        return subprocess.run(["qemu-io", "-f", "raw", "-c", f"write -P {ord(letter)} 0 4k", export],
                              capture_output=True).returncode == 0

    host.refuses("fastblock map vol/moved --json", '"attached"')
    host.run("fastblock map vol/moved --incoming --guest")
    for letter, step in ("a", "true"), ("b", "systemctl restart fastblock-map"):
        host.run(step)
        require(source_writes(letter), "the source has lost the image before the first write")
        require(host.run(f"{READ}{link} && head -c 1 /run/block") == letter, "the new host reads old data")
    host.run(WRITE + link)
    require(not source_writes("c") and attached(host, "moved") == ["host1"], "the source has kept the image")
    host.run(f"{READ}{link} && cmp -n 4096 /run/block /usr/bin/bash")
    cluster.kill("source")
    unmap(host, "moved")
    return "the first write has taken the image from a living host"


def udev(host: MapHost) -> str:
    """The rules of LVM and RAID go by ID_FS_TYPE."""
    link = mapped(host, "disk")
    host.run(f"{MKFS} -L inner {link}")
    host.until(f"udevadm info {link} | grep ID_FS_TYPE=ext4")
    unmap(host, "disk")
    host.run(f"fastblock map vol/disk --guest && addpart {link} 1 0 65536 && udevadm settle")
    known = host.run("udevadm info /dev/fastblock/guests/*")
    require(known.count("DEVNAME=") == 2 and not re.search("ID_FS_TYPE|inner", known), known)
    require(len(re.findall("^E: ID_CDROM", known, re.MULTILINE)) == 2, f"Proxmox VE would list it: {known}")
    host.run("mkdir /etc/lvm && fastblock doctor | grep '^MAP: LVM' && rmdir /etc/lvm")
    host.run("fastblock doctor | grep 'passed: .*MAP'")
    unmap(host, "disk")
    return "udev reads neither the disk of a guest nor its partition"


def boot(host: MapHost) -> str:
    link = mounted(host, "kept", options="--at-boot", mount="_netdev")
    mounted(host, "once")
    host.write("/etc/fstab", f"{link} /mnt/kept ext4 _netdev,nofail 0 0")
    host.write("/etc/systemd/system/fastblock-osd@9.service.d/hung.conf", "[Service]", "ExecStart=",
               "ExecStart=sleep infinity")
    host.run("systemctl enable remote-fs.target fastblock-osd@9")
    host.reboot("cp /usr/bin/bash /mnt/kept; cp /usr/bin/bash /mnt/once; systemctl reboot")
    host.until("systemctl is-active remote-fs.target && cmp /usr/bin/bash /mnt/kept/bash")
    host.run("[ $(systemctl is-active fastblock-osd@9) = activating ] && systemctl disable --now fastblock-osd@9")
    host.cluster.until(lambda: not attached(host, "once"), "the end of the attachment from before the boot")
    host.run(f"[ ! -e {LINKS}/once ] && mount $(fastblock map vol/once) /mnt/once && cmp /usr/bin/bash /mnt/once/bash")
    return "a reboot has kept data that were not synced, and has not waited for a hung OSD"


def shutdown(host: MapHost) -> str:
    """systemd unmounts one file system before the devices go, and one afterwards. A service hangs in a write."""
    link = mounted(host, "early", options="--at-boot", mount="_netdev")
    mounted(host, "late")
    host.run("cp /usr/bin/bash /mnt/early/synced && sync && tee /mnt/{early,late}/dirty <<< data")
    for server in "osd.0", "mon.0":
        host.cluster.kill(server)
    host.run("systemd-run --property=After=remote-fs.target --property=After=mnt-early.mount sync /mnt/early/dirty")
    host.run("echo 1 | tee /sys/class/nvme/*/reset_controller")  # as the kernel does after 30 s without an answer
    host.reboot("echo '<0>going down' > /dev/kmsg; systemctl reboot")
    *_, began, ended = re.findall(r"([\d.]+)\] (?:going down|reboot: Restarting)",
                                  host.console.read_text(errors="replace"))
    seconds = float(ended) - float(began)
    require(seconds < SHUTDOWN_SECONDS, f"the shutdown has taken {seconds:.0f} s")
    host.until("systemctl is-active multi-user.target && systemctl is-active fastblock-mapped")
    for server in "mon.0", "osd.0":
        host.cluster.restart(server)
    host.until(f"[ -e {link} ]")
    host.run(f"mount {link} /mnt/early && cmp /usr/bin/bash /mnt/early/synced")
    return f"without the cluster, the shutdown has taken {seconds:.0f} s, and the boot has ended"


def many(host: MapHost) -> str:
    """Runs only with --only many, and needs --mib 3072."""
    def kib() -> list[int]:
        return [int(line.split()[1]) for line in
                host.run(f"grep -hE 'VmRSS|MemAvailable' /proc/{SERVER}/status /proc/meminfo").splitlines()]

    before = kib()
    for number in range(MANY):
        link = mapped(host, f"many{number}", "1M", "--guest --timeout 300")
        host.run(f"echo {number} | dd bs=4k conv=sync,nocreat oflag=direct status=none of={link}")
    after = kib()
    host.run("systemctl restart fastblock-map")
    for number in range(MANY):
        host.run(f"{READ}{LINKS}/many{number} && read -r got < /run/block && [ $got = {number} ]")
    host.run(NO_ERRORS)
    return (f"{MANY} devices have survived a restart. Each takes {(before[1] - after[1]) // MANY} KiB, of which "
            f"{(after[0] - before[0]) // MANY} are the service's")


def main() -> None:
    trials = {trial.__name__: trial
              for trial in (kills, interrupted, strangers, memory, detach, incoming, udev, boot, shutdown, many)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--linux", nargs="+", choices=KERNELS, default=KERNELS)
    parser.add_argument("--only", nargs="+", choices=trials, default=list(trials)[:-1])
    parser.add_argument("--mib", type=int, default=256, help="memory of the guest")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    for linux in options.linux:
        with map_host(linux, options.mib) as host:
            release = host.run("systemctl enable --quiet --now fastblock-map && uname -r")
            for name in options.only:
                began = time.monotonic()
                print(f"{release}: {trials[name](host)} ({name}, {time.monotonic() - began:.0f} s)", flush=True)


if __name__ == "__main__":
    main()
