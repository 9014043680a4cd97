#!/usr/bin/env python3
"""Gathering on a cluster that is never idle: what writers lose by it, and what sequential reads gain. Wants an idle
machine; takes about four minutes.

Small writes scatter an image with four snapshots. In each round a writer of another image runs alone, and then again
after a read has made some more objects hot. At last the whole image is read in passes, beside 2,000 writes a second.
Fails if the snapshots take more space in the end."""

import argparse
import concurrent.futures
import statistics
import sys
from typing import Any

from vstart import MIB, Vstart, bench

IMAGE_MIB = 512
ROUND_MIB = 36
GATHERED = "fastblock_osd_gathered_bytes_total"
KEPT = "fastblock_osd_snapshot_bytes"


def write(cluster: Vstart, depth: int, seconds: float) -> float:
    return float(bench("rw", "vol/other", "--rw", "randwrite", "--qd", depth, "--time", seconds,
                       config=cluster.config)["iops"])


def read(cluster: Vstart, mib: int) -> Any:
    """Reads the start of the image at least once."""
    seconds = mib / 200
    while True:
        result = cluster.rw("read", 16, "--bs", "128k", "--range", f"{mib}M", seconds=f"{seconds:.2f}")
        if result["bytes"] >= mib * MIB:
            return result
        seconds *= 2


def age(cluster: Vstart) -> None:
    cluster.command("image", "create", "vol/other", "--size", "64M", "--config", cluster.config)
    cluster.rw("write", 16, "--bs", "128k", "--fill", seconds=0.1)
    written = 0
    while written < 2 * IMAGE_MIB * MIB:
        written += cluster.rw("randwrite", 128)["bytes"]
    for number in range(4):
        cluster.command("snap", "create", f"vol/bench@s{number}", "--config", cluster.config)
        cluster.rw("randwrite", 128, seconds=0.3)
    # Until the log has moved the first image home.
    written = 0
    while written < 256 * MIB:
        written += int(write(cluster, 128, 1)) * 4096


def measure_writer(cluster: Vstart, depth: int, rounds: range) -> None:
    ratios = []
    alone = write(cluster, depth, 2)
    for number in rounds:
        read(cluster, number * ROUND_MIB)
        beside = [write(cluster, depth, 1)]
        # The last objects may lie on one OSD, while the others are done.
        while cluster.metrics(GATHERED)[0] < (number - 0.2) * ROUND_MIB * MIB:
            if len(beside) == 60:
                sys.exit("what was read has not been gathered within a minute")
            beside.append(write(cluster, depth, 1))
        write(cluster, depth, 1)
        before, alone = alone, write(cluster, depth, 2)
        ratios.append(2 * statistics.mean(beside) / (before + alone))
    print(f"a writer at depth {depth} keeps {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})",
          flush=True)


def measure_reader(cluster: Vstart, passes: int, seconds: int) -> None:
    cluster.command("image", "limit", "vol/other", "--iops", "2000", "--config", cluster.config)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for number in range(passes):
            writer = pool.submit(write, cluster, 16, seconds)
            result = read(cluster, IMAGE_MIB)
            print(f"after {number * seconds} s: {result['mb_s']:.0f} MB/s, {result['device_per_op']['reads']:.1f} "
                  f"requests for a read, {writer.result():.0f} writes a second", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5, choices=range(8), help="of each writer")
    parser.add_argument("--passes", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=30, help="from one pass to the next")
    options = parser.parse_args()
    with Vstart("file", image=f"{IMAGE_MIB}M", size="2G") as cluster:
        age(cluster)
        kept = cluster.metrics(KEPT)
        if options.rounds:
            measure_writer(cluster, 1, range(1, options.rounds + 1))
            measure_writer(cluster, 32, range(options.rounds + 1, 2 * options.rounds + 1))
        measure_reader(cluster, options.passes, options.seconds)
        if (now := cluster.metrics(KEPT)) > kept:
            sys.exit(f"the snapshots have grown from {kept[0]:.0f} to {now[0]:.0f} bytes")


if __name__ == "__main__":
    main()
