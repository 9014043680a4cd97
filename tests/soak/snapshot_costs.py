#!/usr/bin/env python3
"""What snapshots cost, on real processes. Prints a line for each figure.

Two things that are compared take turns, and their medians count. Each row has a cluster of its own, on loopback. Rows:
  plain    speed without snapshots, beside the executable of --baseline
  take     time of the command, and the longest write meanwhile, with 16 and 4,096 PGs
  group    the same for 100 volumes in four processes, on memory devices; one of the volumes is written
  write    random writes in the second after a snapshot
  read     reads of an image that has 100 snapshots
  trim     p99 of a steady client while old blocks are freed, on one OSD
  history  log, memory and rebuild for 24 snapshots of 27 changes in each object, on one OSD
  diff     a diff with 1 % of the blocks changed, beside a full export
"""

import argparse
import contextlib
import functools
import itertools
import json
import os
import random
import re
import signal
import statistics
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

import cluster as servers
from cluster import Cluster
from scattered import OBJECT, SHARDS
from verified import BLOCK, Worker

MIB = 1 << 20
NAMES = map(str, itertools.count())
METRICS = [("fastblock_osd_memory_bytes", 'use="objects"'), ("fastblock_osd_snapshot_memory_bytes", ""),
           ("fastblock_osd_log_record_bytes", "")]


@contextlib.contextmanager
def running(mib: int, mons: int = 1, osds: int = 3, pgs: int = 16, memory: bool = False,
            shards: int = 2) -> Iterator[Cluster]:
    """A cluster whose pool 'vol' has room for that many MiB."""
    cluster = Cluster(mons=mons, osds=osds, size=f"{mib * 3 // 2 + 2048}M", memory=memory, network=False, shards=shards)
    keep = True
    try:
        cluster.cli("pool", "create", "vol", "--replicas", str(osds), "--pgs", str(pgs), "--failure-domain", "osd")
        cluster.until(cluster.is_whole, "all PGs to be clean")
        yield cluster
        keep = False
    finally:
        cluster.close(keep=keep)


@contextlib.contextmanager
def executable(path: str) -> Iterator[None]:
    usual, servers.BINARY = servers.BINARY, path
    try:
        yield
    finally:
        servers.BINARY = usual


def fill(cluster: Cluster, image: str) -> None:
    cluster.cli("bench", "rw", image, "--fill", "--bs", "512k", "--time", "0.1")


def make(cluster: Cluster, image: str, mib: int) -> None:
    cluster.cli("image", "create", image, "--size", f"{mib}M")
    fill(cluster, image)


def snap(cluster: Cluster, image: str) -> None:
    cluster.cli("snap", "create", f"{image}@{next(NAMES)}")


def iops(cluster: Cluster, image: str, mode: str, seconds: float) -> float:
    return float(json.loads(cluster.cli("bench", "rw", image, "--rw", mode, "--time", str(seconds), "--json"))["iops"])


def millis(cluster: Cluster, *command: str) -> float:
    began = time.monotonic()
    cluster.cli(*command)
    return 1000 * (time.monotonic() - began)


def write_blocks(cluster: Cluster, uri: str, offsets: Iterable[int]) -> None:
    plan = Path(cluster.path("writes"))
    plan.write_text("fio version 2 iolog\nx add\nx open\n" + "".join(f"x write {at} {BLOCK}\n" for at in offsets))
    cluster.run(["fio", "--name=x", "--filename=x", "--ioengine=nbd", f"--uri={uri}", "--iodepth=64", "--thread",
                 f"--read_iolog={plan}"])


def kept(cluster: Cluster) -> float:
    return float(sum(cluster.metric(osd, "fastblock_osd_snapshot_bytes") for osd in cluster.osds))


def purge(cluster: Cluster, image: str) -> None:
    cluster.cli("snap", "purge", image)
    cluster.until(lambda: kept(cluster) == 0, "all space to come back", seconds=900)


def waits(cluster: Cluster, per_second: int, meanwhile: Callable[[], object]) -> list[float]:
    """Returns the ms of each write of a steady client of the export 'nbd', in ascending order."""
    writer = Worker(cluster.path("nbd.sock"), range(0, 64 * MIB, BLOCK), BLOCK, per_second, 0)
    writer.start()
    time.sleep(0.05)
    began = time.monotonic()
    meanwhile()
    writer.is_stopped = True
    writer.join()
    if writer.failure:
        raise RuntimeError(writer.failure)
    return sorted(1000 * took for at, took in writer.times if at >= began)


class Rows:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.mib: int = options.mib
        self.memory: bool = options.device == "mem"

    def compare(self, what: str, one: Callable[[], float], other: Callable[[], float], times: int = 1) -> None:
        values: tuple[list[float], list[float]] = [], []
        for turn in range(self.options.turns * times):
            for side in turn % 2, 1 - turn % 2:
                values[side].append((one, other)[side]())
        texts = [f"{statistics.median(side):,.1f} ({min(side):,.1f} to {max(side):,.1f})" for side in values]
        ratio = statistics.median(values[0]) / statistics.median(values[1])
        print(f"{what}: {texts[0]} against {texts[1]}, {ratio:.3f} times", flush=True)

    def plain(self) -> None:
        """Two clusters take short turns, since the machine's speed drifts. Each start has its own luck, too."""
        def speed(side: int, mode: str) -> float:
            with executable(binaries[side]):
                return iops(clusters[side], "vol/a", mode, 0.25)

        binaries = servers.BINARY, self.options.baseline
        ratios: dict[str, list[float]] = {"randread": [], "randwrite": []}
        for start in range(self.options.turns):
            with contextlib.ExitStack() as stack:
                clusters = {}
                for side in start % 2, 1 - start % 2:
                    with executable(binaries[side]):
                        clusters[side] = stack.enter_context(running(self.mib, memory=self.memory))
                        make(clusters[side], "vol/a", self.mib)
                for mode, found in ratios.items():
                    pairs = [{side: speed(side, mode) for side in (turn % 2, 1 - turn % 2)}
                             for turn in range(start, start + round(4 * self.options.seconds))]
                    found.append(statistics.geometric_mean(pair[0] / pair[1] for pair in pairs))
        for mode, found in ratios.items():
            median, error = statistics.median(found), 1.25 * statistics.stdev(found) / len(found) ** 0.5
            print(f"IOPS of {mode}: {median:.3f} times the baseline, with a standard error of {error:.3f}", flush=True)

    def pause(self, what: str, cluster: Cluster, target: str, *parent: str) -> None:
        def take() -> float:
            return millis(cluster, *parent, "snap", "create", f"{target}@{next(NAMES)}")

        def idle() -> float:
            return millis(cluster, "group", "ls")

        self.compare(f"{what}: longest write in ms, against 'group ls'", lambda: waits(cluster, 2000, take)[-1],
                     lambda: waits(cluster, 2000, idle)[-1], times=5)
        self.compare(f"{what}: ms of the command, against 'group ls'", take, idle, times=5)

    def take(self) -> None:
        for pgs in 16, 4096:
            with running(self.mib, mons=3, pgs=pgs, memory=self.memory) as cluster:
                make(cluster, "vol/a", self.mib)
                cluster.start_nbd("nbd", "vol/a")
                self.pause(f"a snapshot with {pgs} PGs", cluster, "vol/a")

    def group(self) -> None:
        with running(0, mons=3, memory=True) as cluster:
            images = [f"vol/{number}" for number in range(100)]
            for image in images:
                cluster.cli("image", "create", image, "--size", "1G")
            cluster.start_nbd("nbd", images[0])
            for number in range(3):
                folder = cluster.path(f"vhost{number}")
                cluster.start(f"vhost{number}", "vhost", "--socket-dir", folder, "--metrics", "127.0.0.1:0")
                cluster.until(functools.partial(os.path.exists, f"{folder}/rpc.sock"), "vhost to listen")
                for image in images[1 + number::3]:
                    cluster.cli("vhost", "disk", "create", image.replace("/", ""), image, "--socket-dir", folder)
            cluster.until(lambda: all(one["owner"] for one in json.loads(cluster.cli("image", "ls", "--json"))),
                          "all volumes to have owners", seconds=20)
            cluster.cli("group", "create", "vol/all")
            cluster.cli("group", "add", "vol/all", *images)
            self.pause("a group of 100", cluster, "vol/all", "group")

    def write(self) -> None:
        def after_snapshot() -> float:
            snap(cluster, "vol/a")
            speed = iops(cluster, "vol/a", "randwrite", 1)
            purge(cluster, "vol/a")
            return speed

        with running(3 * self.mib, memory=self.memory) as cluster:
            for image in "vol/a", "vol/b":
                make(cluster, image, self.mib)
            self.compare("IOPS of randwrite after a snapshot, against none", after_snapshot,
                         lambda: iops(cluster, "vol/b", "randwrite", 1))

    def read(self) -> None:
        with running(3 * self.mib, memory=self.memory) as cluster:
            uris = []
            for name in "ab":
                make(cluster, f"vol/{name}", self.mib)
                uris.append(cluster.start_nbd(name, f"vol/{name}"))
            for _ in range(100):
                snap(cluster, "vol/a")
                offsets = random.sample(range(0, self.mib * MIB, BLOCK), self.mib)
                for uri in uris:
                    write_blocks(cluster, uri, offsets)
            for name in "ab":
                cluster.stop(name)
            self.compare("IOPS of randread with 100 snapshots, against none",
                         lambda: iops(cluster, "vol/a", "randread", 0.5),
                         lambda: iops(cluster, "vol/b", "randread", 0.5), times=round(10 * self.options.seconds))

    def trim(self) -> None:
        def p99(meanwhile: Callable[[], object]) -> float:
            time.sleep(self.options.seconds)  # the log is cleaned for a while
            found = waits(cluster, 1000, meanwhile)
            return 1000 * found[len(found) * 99 // 100]

        def freeing() -> float:
            snap(cluster, "vol/old")
            fill(cluster, "vol/old")
            return p99(lambda: purge(cluster, "vol/old"))

        def resting() -> float:
            polls = iter(range(20, -1, -1))  # the same requests for metrics
            return p99(lambda: cluster.until(lambda: kept(cluster) + next(polls) == 0, "no kept blocks"))

        with running(20 * self.mib, osds=1) as cluster:
            make(cluster, "vol/old", 10 * self.mib)
            make(cluster, "vol/a", 64)
            cluster.start_nbd("nbd", "vol/a")
            self.compare(f"p99 in microseconds while {10 * self.mib} MiB are freed, against rest", freeing, resting)

    def history(self) -> None:
        def rebuild(cluster: Cluster) -> float:
            cluster.kill("osd.0")
            log, line = Path(cluster.path("osd.0.log")), re.compile(r"scattered objects in (\d+) ms")
            log.write_text("")
            cluster.restart("osd.0")
            cluster.until(lambda: len(line.findall(log.read_text())) == SHARDS, "the rebuild")
            return max(1, *map(int, line.findall(log.read_text())))

        size = 2 * self.mib
        objects = range(0, size * MIB, OBJECT)
        with running(2 * size, osds=1) as one, running(2 * size, osds=1) as other:
            for cluster in one, other:
                make(cluster, "vol/a", size)
                uri = cluster.start_nbd("nbd", "vol/a")
                for _ in range(24):
                    if cluster is one:
                        snap(cluster, "vol/a")
                    offsets = [at + block for at in objects for block in random.sample(range(0, OBJECT, BLOCK), 27)]
                    write_blocks(cluster, uri, random.sample(offsets, len(offsets)))
                cluster.stop("nbd")
            print(f"kept: {kept(one) / len(objects) / BLOCK:.0f} blocks for each object, of {24 * 27} changed")
            for metric in METRICS:
                more = one.metric("osd.0", *metric) - other.metric("osd.0", *metric)
                print(f"{metric[0]}: {more / len(objects):,.0f} more for each object")
            self.compare("ms of the rebuild, against no snapshots", lambda: rebuild(one), lambda: rebuild(other))

    def diff(self) -> None:
        def export(*command: str) -> float:
            took = millis(cluster, "image", *command, "vol/a@2", cluster.path("out"))
            os.unlink(cluster.path("out"))
            return took

        size = 4 * self.mib
        with running(size, osds=1, memory=self.memory) as cluster:
            make(cluster, "vol/a", size)
            cluster.cli("snap", "create", "vol/a@1")
            blocks = range(0, size * MIB, BLOCK)
            write_blocks(cluster, cluster.start_nbd("nbd", "vol/a"), random.sample(blocks, len(blocks) // 100))
            cluster.cli("snap", "create", "vol/a@2")
            self.compare(f"ms of a diff of 1 %, against an export of {size} MiB",
                         lambda: export("export-diff", "--from-snap", "1"), lambda: export("export"))


def main() -> None:
    rows = "plain", "take", "group", "write", "read", "trim", "history", "diff"
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", nargs="+", choices=rows, default=rows)
    parser.add_argument("--baseline", help="an executable from before snapshots")
    parser.add_argument("--device", choices=["file", "mem"], default="file")
    parser.add_argument("--mib", type=int, default=1024, help="of an image; twice for history, 4 for diff, 10 for trim")
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=5, help="of each load")
    options = parser.parse_args()
    if "plain" in options.rows and not options.baseline:
        parser.error("the row 'plain' needs --baseline")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    for row in options.rows:
        getattr(Rows(options), row)()


if __name__ == "__main__":
    main()
