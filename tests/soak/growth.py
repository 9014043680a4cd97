#!/usr/bin/env python3
"""A cluster grows under verified load.

life:  A pool goes from 16 to 1,024 PGs, and loses an OSD on the way. A device doubles, and all OSDs go from 2 to 4
       shards. An image and a clone are written over NBD, and a Linux guest writes over NVMe/TCP. Every snapshot must
       read the same after each step. Needs QEMU and nvme-cli.
pause: One PG with 16,384 objects splits. Prints the pause, and what the devices have read and written.
speed: A pool that has split from 16 to 256 PGs, beside one that was made with 256.
"""

import argparse
import contextlib
import hashlib
import os
import re
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

from cluster import BINARY, Cluster
from guests import Guest
from snapshot_costs import iops, make, running, waits
from verified import FOR_LOAD, Load

MIB = 1 << 20
PATIENCE_SECONDS = 1200


def await_pgs(cluster: Cluster, count: int) -> None:
    """Waits until the cluster has this many PGs, and all are clean."""
    def is_done() -> bool:
        time.sleep(0.3)
        status = cluster.status()
        return bool(status.get("pgs_clean") == count and status["splits_left"] == 0)
    cluster.until(is_done, f"{count} clean PGs", PATIENCE_SECONDS)


def split(cluster: Cluster, pool: str, pgs: int, others: int = 0) -> None:
    cluster.cli("pool", "set", pool, "--pgs", str(pgs))
    await_pgs(cluster, pgs + others)


class Snapshots:
    """Takes snapshots of all images after each step, and reads all earlier ones again."""

    def __init__(self, cluster: Cluster, images: list[str]) -> None:
        self.cluster, self.images, self.began = cluster, images, time.monotonic()
        self.digests: dict[str, str] = {}

    def digest(self, snapshot: str) -> str:
        command = [BINARY, "image", "export", snapshot, "-", "--timeout", "120", "--config", self.cluster.config]
        return hashlib.sha256(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout).hexdigest()

    def after(self, step: str) -> None:
        took = time.monotonic() - self.began
        names = [f"{image}@s{len(self.digests)}" for image in self.images]
        self.cluster.cli("snap", "create", *names, "--timeout", "120")
        if changed := [name for name, digest in self.digests.items() if self.digest(name) != digest]:
            raise RuntimeError(f"after {step}, these snapshots differ: {changed}")
        print(f"{step}: {took:.0f} s; {len(self.digests)} snapshots read the same", flush=True)
        self.digests.update({name: self.digest(name) for name in names})
        self.began = time.monotonic()


def start_host(stack: contextlib.ExitStack, cluster: Cluster, image: str) -> Guest:
    port = cluster._port()
    cluster.cli("subsystem", "create", "db", "--allow", "any")
    cluster.cli("subsystem", "add", "db", image)
    cluster.start("nvmf", "nvmf", "--listen", f"127.0.0.1:{port}", "--metrics", "127.0.0.1:0")
    guest = Guest(stack, cluster, "host", "nvmf.sh", "Y", "3600")
    guest.await_boot()
    guest.run(f"nvme connect-all -t tcp -a 127.0.0.1 -s {port}; until [ -b /dev/nvme?n1 ]; do sleep 1; done")
    guest.run("(nvmfload /dev/nvme?n1 64 1 /tmp/stop > /tmp/load 2>&1; echo $? > /tmp/code) &")
    return guest


def remake(cluster: Cluster, name: str) -> None:
    """Three OSDs have no room to drain one. No service manager runs them, so this stops and starts it."""
    cluster.stop(name)
    cluster.cli("osd", "remake", name.removeprefix("osd."), "--shards", "4", "--allow-less-safety", "--timeout", "600")
    cluster.restart(name)


def life(pgs: int, has_host: bool) -> None:
    with running(0) as cluster, contextlib.ExitStack() as stack:
        cluster.cli("pool", "rm", "vol")
        cluster.add_osd("osd.3", "2G")
        cluster.until(lambda: cluster.status().get("osds_up") == 4, "the fourth OSD")
        # Small objects, so that all PGs get data.
        cluster.cli("pool", "create", "vol", "--pgs", "16", "--failure-domain", "osd", "--object-size", "64K")
        make(cluster, "vol/base", 64)
        cluster.cli("snap", "create", "vol/base@template")
        cluster.cli("image", "clone", "vol/base@template", "vol/clone")
        cluster.cli("image", "create", "vol/disk", "--size", "64M")  # the guest expects zeros
        guest = start_host(stack, cluster, "vol/disk") if has_host else None
        loads = []
        for name in "base", "clone":
            cluster.start_nbd(name, f"vol/{name}", FOR_LOAD)
            loads.append(Load(cluster.path(f"{name}.sock"), 64 * MIB, 0.5))
        snapshots = Snapshots(cluster, ["vol/base", "vol/clone", "vol/disk"])
        snapshots.after("the start")

        cluster.cli("pool", "set", "vol", "--pgs", str(pgs))
        cluster.until(lambda: cluster.status().get("pgs", 0) > pgs // 4, "a half-split pool", PATIENCE_SECONDS)
        cluster.kill("osd.3")
        if (count := cluster.status()["pgs"]) == pgs:
            raise RuntimeError("the splits have ended before the OSD was lost")
        cluster.cli("osd", "out", "3")
        snapshots.after(f"the loss of an OSD at {count} PGs")
        await_pgs(cluster, pgs)
        cluster.cli("osd", "rm", "3")
        snapshots.after(f"{pgs} PGs")

        device = cluster.path("osd.0.img")
        os.truncate(device, 2 * os.path.getsize(device))
        print(cluster.cli("osd", "grow", "0", "--timeout", "300"), end="")
        await_pgs(cluster, pgs)
        snapshots.after("a device of twice the size")

        for osd in cluster.osds:
            remake(cluster, osd)
            await_pgs(cluster, pgs)
            snapshots.after(f"four shards on {osd}")

        print(f"NBD: all verified; the longest wait was {max(load.finish() for load in loads):.1f} s")
        if guest:
            print("NVMe:", guest.run("touch /tmp/stop; until [ -s /tmp/code ]; do sleep 1; done; tail -1 /tmp/load; "
                                     "grep -qx 0 /tmp/code && ! dmesg | grep 'I/O error'"))
        print(cluster.cli("osd", "ls"), end="")
        for name in cluster.processes.keys() & {"base", "clone", "nvmf"}:
            cluster.stop(name)
        cluster.cli("fsck", "--compare", "--timeout", "600")
        for osd in cluster.osds:
            cluster.stop(osd)
            cluster.cli("fsck", cluster.path(f"{osd}.img"))
        print("all replicas are equal, and fsck is clean")


def pause(objects: int) -> None:
    with running(objects // 8, shards=1) as cluster:
        def moved() -> list[float]:
            return [cluster.metric("osd.0", f"fastblock_osd_device_{way}_bytes_total") for way in ("read", "written")]

        cluster.cli("pool", "create", "one", "--pgs", "1", "--failure-domain", "osd", "--object-size", "64K")
        make(cluster, "one/data", objects // 16)
        cluster.start_nbd("nbd", "one/data")
        time.sleep(5)
        before = moved()
        longest = waits(cluster, 100, lambda: split(cluster, "one", 2, others=16))[-1]
        read, written = ((now - then) / MIB for now, then in zip(moved(), before))
        logs = "".join(Path(cluster.path(f"{osd}.log")).read_text() for osd in cluster.osds)
        paused = re.findall(r"serves after a pause of (\d+) ms", logs)[0]
        print(f"{objects} objects, {objects // 16} MiB: a pause of {paused} ms, the slowest write {longest:.0f} ms; "
              f"an OSD has read {read:.1f} MiB and written {written:.1f} MiB, with the client's writes")


def speed(rounds: int) -> None:
    with running(2048, memory=True) as cluster:
        cluster.cli("pool", "create", "made", "--pgs", "256", "--failure-domain", "osd")
        for pool in "vol", "made":
            make(cluster, f"{pool}/a", 1024)
        split(cluster, "vol", 256, others=256)
        for mode in "randread", "randwrite":
            ratios = []
            for turn in range(rounds):
                rates = {pool: iops(cluster, f"{pool}/a", mode, 2) for pool in ("vol", "made")[::(-1) ** turn]}
                ratios.append(rates["vol"] / rates["made"])
            print(f"{mode}: split / made = {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("run", choices=["life", "pause", "speed"])
    parser.add_argument("--pgs", type=int, default=1024, help="of life")
    parser.add_argument("--no-guest", action="store_true", help="life does without the NVMe host")
    parser.add_argument("--objects", type=int, default=16384, help="of pause")
    parser.add_argument("--rounds", type=int, default=9, help="of speed")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if options.run == "life":
        life(options.pgs, not options.no_guest)
    elif options.run == "pause":
        pause(options.objects)
    else:
        speed(options.rounds)


if __name__ == "__main__":
    main()
