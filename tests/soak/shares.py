#!/usr/bin/env python3
"""What fair shares give and cost, on real processes. Prints a line for each figure.

Runs with and without shares take turns on one cluster, and their medians count. Guests are vhostload.c. Rows:
  neighbour  p99 at depth 1 beside writes at depth 256, from two processes and from one, which has one set of links
  weights    IOPS of two busy volumes with weights 3 and 1
  equals     IOPS of four equally busy volumes
  single     IOPS of one volume; 'snapshot_costs.py --rows plain' compares with an older executable
"""

import argparse
import os
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from cluster import BINARY, HERE, Cluster
from snapshot_costs import MIB, executable, iops, make, running


class Job(NamedTuple):
    image: str
    depth: int
    kib: int = 4
    mode: str = "write"
    margin: float = 0  # seconds by which it begins after the others, and ends before them


class Result(NamedTuple):
    iops: float
    p99_us: float


class Rows:
    def __init__(self, cluster: Cluster, options: argparse.Namespace) -> None:
        self.cluster, self.options = cluster, options
        self.sockets: dict[str, str] = {}
        cluster.run(["cc", "-O2", "-o", cluster.path("guest"), os.path.join(HERE, "vhostload.c"), "-lpthread"])

    def serve(self, name: str, *images: str, binary: str = BINARY, pool: str = "vol") -> None:
        """Starts a vhost server on one core, with a disk for each image."""
        cluster, folder = self.cluster, self.cluster.path(name)
        os.mkdir(folder)
        with executable(binary):
            cluster.start(name, "vhost", "--socket-dir", folder)
        cluster.until(lambda: any(path.is_socket() for path in Path(folder).iterdir()), f"the server '{name}'", 30)
        for image in images:
            make(cluster, f"{pool}/{image}", self.options.mib)
            cluster.run([binary, "vhost", "disk", "create", image, f"{pool}/{image}", "--socket-dir", folder])
            self.sockets[image] = os.path.join(folder, image)

    def settle(self) -> None:
        """Waits until the OSDs have moved home what the last run has logged."""
        def written() -> int:
            pages = (Path(f"/proc/{self.cluster.processes[osd].pid}/io").read_text() for osd in self.cluster.osds)
            return sum(int(page.split("write_bytes:")[1].split()[0]) for page in pages)

        before, end = 0, time.monotonic() + 30
        while (now := written()) - before > MIB and time.monotonic() < end:
            before = now
            time.sleep(0.5)

    def warm(self, image: str) -> None:
        """Writes until the OSDs touch no new page of their devices. Each takes milliseconds."""
        def held() -> int:
            pages = (Path(f"/proc/{self.cluster.processes[osd].pid}/statm").read_text() for osd in self.cluster.osds)
            files = Path(self.cluster.folder).glob("osd*")
            return sum(int(page.split()[1]) * 4096 for page in pages) + sum(one.stat().st_blocks * 512 for one in files)

        before, end = 0, time.monotonic() + 120
        while (now := held()) - before > 8 * MIB and time.monotonic() < end:
            before = now
            self.load(Job(image, 128))
            self.load(Job(image, 6))  # small batches use other pages

    def load(self, *jobs: Job) -> list[Result]:
        def run(job: Job) -> Result:
            time.sleep(job.margin)
            words = job.mode, job.depth, 1, self.options.seconds + 1 - 2 * job.margin, job.kib
            rate, _, p99 = subprocess.check_output(
                [self.cluster.path("guest"), self.sockets[job.image], *map(str, words)],
                timeout=self.options.seconds + 60).split()
            return Result(float(rate), float(p99))

        self.settle()
        with ThreadPoolExecutor(len(jobs)) as pool:
            return list(pool.map(run, jobs))

    def compare(self, what: str, run: Callable[[], dict[str, float]]) -> None:
        runs: tuple[list[dict[str, float]], list[dict[str, float]]] = [], []
        for turn in range(self.options.turns):
            for side in turn % 2, 1 - turn % 2:
                self.cluster.cli("config", "set", "osd", "share_delay_us", str(0 if side else self.options.delay))
                runs[side].append(run())
        for figure in runs[0][0]:
            values = [[one[figure] for one in side] for side in runs]
            texts = [f"{statistics.median(side):,.2f} ({min(side):,.2f} to {max(side):,.2f})" for side in values]
            ratio = statistics.median(values[0]) / statistics.median(values[1])
            print(f"{what}, {figure}: {texts[0]} with shares, {texts[1]} without, {ratio:.3f} times", flush=True)

    def neighbour(self) -> None:
        def run() -> dict[str, float]:
            quiet, noisy = self.load(Job(image, 1, mode=self.options.quiet, margin=0.5), Job("noisy", 256, kib))
            return {"p99 in us": quiet.p99_us, "IOPS": quiet.iops, "the neighbour's IOPS": noisy.iops}

        self.serve("one", "noisy", "near", binary=self.options.older or BINARY)
        self.serve("other", "far")
        self.warm("noisy")
        print(f"alone, p99 in us: {self.load(Job('far', 1, mode=self.options.quiet))[0].p99_us:,.0f}", flush=True)
        for kib in self.options.kib:
            for image in "far", "near":
                self.compare(f"beside {kib} KiB, {'own' if image == 'far' else 'shared'} links", run)

    def weights(self) -> None:
        def run() -> dict[str, float]:
            three, one = self.load(Job("three", 128), Job("one", 128))
            return {"ratio": three.iops / one.iops, "IOPS of both": three.iops + one.iops}

        # Weights hold on each shard. Small objects spread a small image as evenly as a large one is spread.
        self.cluster.cli("pool", "create", "fine", "--pgs", "16", "--failure-domain", "osd", "--object-size", "64k")
        self.serve("a", "one", pool="fine")
        self.serve("b", "three", pool="fine")
        self.cluster.cli("image", "limit", "fine/three", "--weight", "3")
        self.warm("one")
        self.compare("weights 3 and 1", run)

    def equals(self) -> None:
        jobs = [Job(f"equal{number}", 32) for number in range(4)]
        self.serve("one", *(job.image for job in jobs))
        self.warm("equal0")
        self.compare("four volumes", lambda: {"IOPS of all": sum(result.iops for result in self.load(*jobs))})

    def single(self) -> None:
        make(self.cluster, "vol/single", self.options.mib)
        self.compare("one volume", lambda: {f"IOPS of {mode}": iops(self.cluster, "vol/single", mode, 1)
                                            for mode in ("randread", "randwrite")})


def main() -> None:
    rows = "neighbour", "weights", "equals", "single"
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", nargs="+", choices=rows, default=rows)
    parser.add_argument("--device", choices=["file", "mem"], default="file")
    parser.add_argument("--mib", type=int, default=128, help="of an image")
    parser.add_argument("--shards", type=int, default=1, help="on each OSD's one core; each has a bound of its own")
    parser.add_argument("--kib", nargs="+", type=int, default=[4, 128], help="of the neighbour's writes")
    parser.add_argument("--quiet", choices=["write", "read"], default="write", help="the load at depth 1")
    parser.add_argument("--delay", type=int, default=250, help="osd.share_delay_us of the runs with shares")
    parser.add_argument("--older", help="an older executable for the neighbour's process")
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=5, help="of each load")
    parser.add_argument("--short", action="store_true", help="two turns of 2 s")
    options = parser.parse_args()
    if options.short:
        options.turns, options.seconds = 2, 2
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    for row in options.rows:
        with running(options.mib * 4, memory=options.device == "mem", shards=options.shards) as cluster:
            getattr(Rows(cluster, options), row)()


if __name__ == "__main__":
    main()
