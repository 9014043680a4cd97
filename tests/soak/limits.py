#!/usr/bin/env python3
"""Limits and quotas as fio sees them, over NBD and in a guest of vhost. Prints a line for each figure.

Fails if a rate is more than 5 % off. A limit near or above the speed without limits is left out, and named. Rows:
  rates   each kind of limit, from 100 to 50,000 IOPS
  burst   the rates during and after a burst
  change  the rate from one second after a change
  reads   reads at depth 1 beside limited writes
  quota   seconds of writes by which a pool overshoots
  wait    verified writes that wait in a full pool until an image is removed; vhost is restarted meanwhile

'--over rings' has no rows: a program drives the rings of vhost at rates that an emulated guest does not reach.
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from cluster import HERE, Cluster

MIB = 1 << 20
BACKGROUND = concurrent.futures.ThreadPoolExecutor()


@dataclass
class Rig:
    """The image vol/a, and a shell in which fio reaches it."""
    cluster: Cluster
    name: str
    shell: Callable[[str], str]
    target: str
    began: float = 0  # of the last series, by this machine's clock
    misses: list[str] = field(default_factory=list)

    def cli(self, line: str) -> str:
        return str(self.cluster.cli(*line.split()))

    def limit(self, options: str = "") -> None:
        self.cli(f"image limit vol/a --unset all {options}")

    def fio(self, options: str) -> float:
        """IOPS of the last job."""
        text = self.shell(f"fio --minimal --thread {self.target} --bs=4k --iodepth=32 --size=64M {options}")
        fields = [line for line in text.splitlines() if line.startswith("3;")][-1].split(";")
        return float(fields[7]) + float(fields[48])

    def series(self, options: str, seconds: int) -> Callable[[float, float], float]:
        """Runs a job. Returns its IOPS between two of its times."""
        self.fio(f"--name=a --time_based --runtime={seconds} --write_iops_log=s --log_avg_msec=500 {options} "
                 f"--log_alternate_epoch=1 --log_alternate_epoch_clock_id={time.CLOCK_BOOTTIME}")
        rows = [[int(cell) for cell in line.split(",")[:2]] for line in self.shell("cat s_iops.1.log").splitlines()]
        start = rows[0][0] / 1000 - 0.5
        ahead = max(float(self.shell("cat /proc/uptime").split()[0]) - time.monotonic() for _ in range(5))
        self.began = start - ahead
        ends = [row[0] / 1000 - start for row in rows]
        spans = list(zip([0.0] + ends, ends, (row[1] for row in rows)))

        def between(begin: float, end: float) -> float:
            inside = [span for span in spans if span[0] >= begin - 0.05 and span[1] <= end + 0.05]
            return statistics.fmean([span[2] for span in inside], [span[1] - span[0] for span in inside])
        return between

    def stored(self) -> int:
        return int(json.loads(self.cli("df --json"))["pools"][0]["stored_bytes"])

    def empty(self) -> None:
        self.limit()
        self.fio("--name=a --rw=trim --bs=16M --iodepth=1 --size=1G")
        self.cluster.until(lambda: self.stored() == 0, "an empty pool")

    def say(self, text: str, is_good: bool = True) -> None:
        print(f"{self.name:6}{text}{'' if is_good else '  MISSED'}", flush=True)
        self.misses += [] if is_good else [text]

    def compare(self, what: str, iops: float, wanted: float) -> None:
        self.say(f"{what}: {iops:.0f} of {wanted:.0f} IOPS, {iops / wanted - 1:+.1%}", abs(iops / wanted - 1) <= 0.05)


def rates(rig: Rig) -> None:
    small = [(str(iops), iops) for iops in (100, 1000, 10_000, 50_000)]
    large = [("10M", 160), ("100M", 1600)]
    for prefix, mode in (("", "randrw"), ("read-", "randread"), ("write-", "randwrite")):
        for kind, size, steps in (("iops", "4k", small), ("bytes", "64k", large)):
            job = f"--name=a --rw={mode} --bs={size} --time_based --ramp_time=1 --runtime=3"
            rig.limit()
            free = rig.fio(f"{job} --iodepth=128")
            for value, iops in steps:
                option = f"--{prefix}{kind} {value}"
                if iops * 1.2 > free:
                    rig.say(f"{option}: left out, since no limit gives {free:.0f} IOPS")
                    continue
                rig.limit(option)
                rig.compare(option, rig.fio(f"{job} --iodepth={min(128, iops // 25)}"), iops)


def burst(rig: Rig) -> None:
    for option in ("--iops 512 --burst-iops 1536", "--write-bytes 2M --burst-write-bytes 6M"):
        rig.limit(f"{option} --burst-seconds 4")
        between = rig.series("--rw=randwrite", 8)
        rig.compare(f"{option}, during", between(0, 4), 1536)
        rig.compare(f"{option}, after", between(4.5, 8), 512)


def change(rig: Rig) -> None:
    for before, after in ((100, 2000), (2000, 200)):
        rig.limit(f"--iops {before}")
        job = BACKGROUND.submit(rig.series, "--rw=randread --iodepth=64", 10)
        time.sleep(6)
        rig.limit(f"--iops {after}")
        changed = time.monotonic()
        between = job.result()
        at = changed - rig.began
        rig.compare(f"one second after a change from {before}", between(at + 1, at + 2.5), after)


def reads(rig: Rig) -> None:
    rig.limit("--write-bytes 4M")
    timed, reader = "--time_based --runtime=4", "--name=r --rw=randread --iodepth=1"
    alone = rig.fio(f"{timed} {reader}")
    beside = rig.fio(f"{timed} --name=w --rw=randwrite --bs=256k --iodepth=64 {reader}")
    rig.say(f"reads beside limited writes: {beside:.0f} IOPS, alone {alone:.0f}", beside > 0.7 * alone)


def quota(rig: Rig) -> None:
    for size, mib in (("4k", 4), ("256k", 40)):
        rig.empty()
        rig.limit(f"--write-bytes {mib}M")
        rig.cli(f"pool set vol --max-used {3 * mib}M")
        with contextlib.suppress(RuntimeError):
            rig.fio(f"--name=a --rw=write --bs={size} --size={10 * mib}M")
        time.sleep(2)
        over = rig.stored() / MIB / mib - 3
        rig.say(f"writes of {size} overshoot a quota by {over:.1f} s", 0 <= over <= 3)
    rig.cli("pool set vol --max-used 0")


def wait(rig: Rig) -> None:
    server = "vhost" if rig.name == "guest" else "nbd"
    rig.empty()
    rig.cli(f"config set {server} when_full wait")
    rig.cli("image create vol/ballast --size 64M")
    rig.cli("bench rw vol/ballast --fill --rw read --time 1")
    rig.cli("pool set vol --max-used 72M")
    rig.limit("--write-bytes 10M")
    job = BACKGROUND.submit(rig.fio, "--name=a --rw=write --bs=64k --verify=crc32c")
    rig.cluster.until(lambda: rig.cluster.metric(server, "fastblock_client_waits_for_room_total") > 100, "waits")
    if server == "vhost":
        began = time.monotonic()
        rig.cluster.stop(server)
        rig.say(f"vhost stops in {time.monotonic() - began:.1f} s", rig.cluster.processes[server].returncode == 0)
        rig.cluster.restart(server)
    time.sleep(5)
    has_waited = not job.done()
    rig.cli("image rm vol/ballast")
    job.result(timeout=120)
    rig.say("writes have waited for room, and ended without an error", has_waited)
    rig.cli("pool set vol --max-used 0")
    rig.cli(f"config unset {server} when_full")


@contextlib.contextmanager
def nbd(cluster: Cluster) -> Iterator[Rig]:
    def shell(line: str) -> str:
        done = subprocess.run(["timeout", "180", "sh", "-c", line], cwd=cluster.folder, capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{line}: {done.stderr}")
        return done.stdout
    uri = cluster.start_nbd("nbd", "vol/a", "--writing-connections=2")  # or a reader beside a writer would start late
    yield Rig(cluster, "nbd", shell, f"--ioengine=nbd --uri='{uri}'")
    cluster.stop("nbd")


@contextlib.contextmanager
def vhost(cluster: Cluster) -> Iterator[None]:
    cluster.start("vhost", "vhost", "--socket-dir", cluster.folder, "--metrics", "127.0.0.1:0")
    cluster.until(lambda: cluster.cli("vhost", "disk", "ls", "--json", "--socket-dir", cluster.folder, check=False)
                  .startswith("["), "vhost")
    cluster.cli("vhost", "disk", "create", "disk", "vol/a", "--socket-dir", cluster.folder)
    yield
    cluster.cli("vhost", "disk", "rm", "disk", "--force", "--socket-dir", cluster.folder)
    cluster.stop("vhost")


def rings(cluster: Cluster) -> int:
    """Rates that an emulated guest does not reach, with vhostload.c in its place. Returns the number of misses."""
    rig = Rig(cluster, "rings", lambda line: subprocess.check_output(line.split(), text=True), cluster.path("disk"))
    program = cluster.path("vhostload")
    cluster.run(["cc", "-O2", "-o", program, os.path.join(HERE, "vhostload.c"), "-lpthread"])
    with vhost(cluster):
        for mode in ("read", "write"):
            for iops in (10_000, 50_000):
                rig.limit(f"--{mode}-iops {iops}")
                done = float(rig.shell(f"{program} {rig.target} {mode} 64 1 4").split()[0])
                rig.compare(f"--{mode}-iops {iops}", done, iops)
    return len(rig.misses)


@contextlib.contextmanager
def guest(cluster: Cluster) -> Iterator[Rig]:
    def shell(line: str) -> str:
        if line:
            port.sendall(f"{line}\n".encode())
        text = ""
        while (more := answers.readline()) and "<exit " not in more:
            text += more
        if "<exit 0>" not in more:
            raise RuntimeError(f"{line}: {text}")
        return text
    script = [os.path.join(HERE, "..", "e2e", "guest", "fio.sh"), *map(cluster.path, ("disk", "orders", "console"))]
    socket.setdefaulttimeout(240)
    orders = socket.create_server(cluster.path("orders"), family=socket.AF_UNIX)
    with vhost(cluster), orders, subprocess.Popen(script) as vm:
        try:
            port = orders.accept()[0]
            answers = port.makefile()
            shell("")
            yield Rig(cluster, "guest", shell, "--ioengine=libaio --direct=1 --filename=/dev/vda")
        finally:
            vm.terminate()


def main() -> int:
    rows = {row.__name__: row for row in (rates, burst, change, reads, quota, wait)}
    ways = {"nbd": nbd, "guest": guest}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", nargs="+", choices=rows, default=list(rows))
    parser.add_argument("--over", nargs="+", choices=[*ways, "rings"], default=[*ways, "rings"])
    parser.add_argument("--files", action="store_true", help="three replicas on files, not one in memory")
    options = parser.parse_args()
    osds = 3 if options.files else 1
    cluster = Cluster(mons=1, osds=osds, size="2G", memory=not options.files, network=False)
    keep, misses = True, 0
    try:
        cluster.cli("pool", "create", "vol", "--replicas", str(osds), "--pgs", "16", "--failure-domain", "osd")
        cluster.cli("image", "create", "vol/a", "--size", "1G")
        for way in options.over:
            if way == "rings":
                misses += rings(cluster)
                continue
            with ways[way](cluster) as rig:
                for row in options.rows:
                    rig.limit()
                    rig.fio("--name=a --rw=write --bs=1M")
                    rows[row](rig)
                misses += len(rig.misses)
        keep = False
    finally:
        cluster.close(keep)
    return 1 if misses else 0


if __name__ == "__main__":
    sys.exit(main())
