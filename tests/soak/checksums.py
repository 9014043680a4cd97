#!/usr/bin/env python3
"""What the checksums of 0.4.0 cost small reads and writes. Wants an idle core; takes about four minutes.

Two clusters on memory devices take turns: one of out/fastblock or $FASTBLOCK_BINARY, which has sums, and one of
release 0.3.0, which has plain CRCs. Two clusters of one kind differ, too, so each round has new ones. All processes
share one core and never spin, so each instruction counts, and their placement does not. Prints for each load the
median of the rounds' ratios, and its standard error."""

import argparse
import contextlib
import json
import os
import statistics
import subprocess
from collections.abc import Iterator

import cluster as servers
from cluster import Cluster
from snapshot_costs import executable, make

LOADS = [(mode, depth) for mode in ("randread", "randwrite") for depth in (1, 32)]


@contextlib.contextmanager
def running(binary: str, has_sums: bool) -> Iterator[Cluster]:
    """A cluster with a filled image."""
    with executable(binary):
        cluster = Cluster(mons=1, osds=0, size="", memory=True, network=False, shards=1,
                          settings='[osd]\npoll = "sleep"\n')
    try:
        with executable(binary):
            for osd in ("osd.0", "osd.1", "osd.2"):
                cluster.osds.append(osd)
                cluster.add_osd(osd, "1G")
                cluster.until(lambda: cluster.status().get("osds_up") == len(cluster.osds), f"{osd} to be up")
            cluster.cli("pool", "create", "vol", "--replicas", "3", "--pgs", "16", "--failure-domain", "osd")
            cluster.until(cluster.is_whole, "all PGs to be clean")
            if json.loads(cluster.cli("versions", "--json")).get("checksums_upgraded", False) != has_sums:
                raise RuntimeError(f"the cluster of {binary} has the wrong kind of checksums")
            make(cluster, "vol/a", 128)
        yield cluster
    finally:
        cluster.close()


def iops(cluster: Cluster, mode: str, depth: int, seconds: float) -> float:
    with executable(cluster.commands["mon.0"][0]):
        result = cluster.cli("bench", "rw", "vol/a", "--rw", mode, "--qd", str(depth), "--time", str(seconds),
                             "--poll", "sleep", "--json")
    return float(json.loads(result)["iops"])


def ratio(of: list[float], by: list[float]) -> str:
    ratios = [one / other for one, other in zip(of, by)]
    lower, median, upper = statistics.quantiles(ratios, n=4)
    return f"{median:.3f} +- {0.93 * (upper - lower) / len(ratios) ** 0.5:.3f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=21)
    parser.add_argument("--turns", type=int, default=5, help="of each cluster and load in a round")
    parser.add_argument("--seconds", type=float, default=0.15, help="of each run")
    options = parser.parse_args()
    script = os.path.join(servers.HERE, "..", "e2e", "guest", "released.sh")
    old = subprocess.run(["bash", script, "0.3.0"], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    new = servers.BINARY
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    figures: dict[tuple[str, int], list[list[float]]] = {load: [[], []] for load in LOADS}
    for turn in range(options.rounds):
        with running(new, True) as sums, running(old, False) as release:
            for load in LOADS:
                runs: list[list[float]] = [[], []]
                for which in [(turn + step) % 2 for step in range(2 * options.turns)]:
                    runs[which].append(iops((sums, release)[which], *load, options.seconds))
                for of_rounds, of_turns in zip(figures[load], runs):
                    of_rounds.append(statistics.median(of_turns))
    print("| load, depth | IOPS with sums | by 0.3.0 |\n|---|---|---|")
    for (mode, depth), (of_sums, of_release) in figures.items():
        print(f"| {mode}, {depth} | {statistics.median(of_sums):,.0f} | {ratio(of_sums, of_release)} |")


if __name__ == "__main__":
    main()
