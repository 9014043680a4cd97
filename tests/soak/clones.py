#!/usr/bin/env python3
"""What clones cost, on real processes. Prints a line for each figure.

Each row has a cluster of its own, on loopback. Rows:
  make    time and space of --clones clones, with three monitors
  spread  the fullest of 64 PGs after each clone has written to the same offset
  read    inherited reads at depth 32 against plain ones: of untouched objects, and with 4 own blocks in each
  boot    --guests Debian guests run at once from clones of one image, and each keeps its own changes
"""

import argparse
import contextlib
import functools
import json
import random
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Cluster
from guests import SCRIPTS, Guest, make_disk
from scattered import OBJECT
from snapshot_costs import MIB, Rows, iops, make, millis, running, write_blocks
from verified import BLOCK


def clone(cluster: Cluster, name: str, count: int) -> float:
    """Returns the ms of the command."""
    cluster.cli("snap", "create", "vol/template@v1")
    return millis(cluster, "image", "clone", "vol/template@v1", name, "--count", str(count))


def add_pool(cluster: Cluster) -> None:
    cluster.cli("pool", "create", "guests", "--replicas", "3", "--pgs", "64", "--failure-domain", "osd")
    cluster.until(cluster.is_whole, "all PGs to be clean")


def used(cluster: Cluster, image: str) -> int:
    return int(json.loads(cluster.cli("image", "du", image, "--json"))["used_bytes"])


def nbd_iops(cluster: Cluster, uri: str) -> float:
    report = Path(cluster.path("fio.json"))
    cluster.run(["fio", "--name=x", "--ioengine=nbd", f"--uri={uri}", "--rw=randread", "--iodepth=32", "--thread",
                 "--time_based", "--runtime=1", "--randrepeat=0", "--output-format=json", f"--output={report}"])
    text = report.read_text()  # begins with a line of the engine
    return float(json.loads(text[text.index("{"):])["jobs"][0]["read"]["iops"])


def row_make(options: argparse.Namespace) -> None:
    with running(0, mons=3, memory=options.device == "mem") as cluster:
        make(cluster, "vol/template", 64)
        add_pool(cluster)
        took = clone(cluster, "guests/c", options.clones)
        names = [one["image"] for one in json.loads(cluster.cli("image", "children", "vol/template", "--json"))]
        print(f"{len(names)} clones: {took / 1000:.2f} s, {sum(used(cluster, name) for name in names)} bytes")


def row_spread(options: argparse.Namespace) -> None:
    def write(number: int) -> None:
        uri = cluster.start_nbd(f"nbd{number}", f"guests/c-{number}")
        cluster.run(["qemu-io", "-f", "raw", "-c", "write 1M 64K", uri])
        cluster.stop(f"nbd{number}")

    def of_pgs() -> list[int]:
        return [pg["used_bytes"] for pg in json.loads(cluster.cli("pg", "ls", "guests", "--json"))]

    with running(options.mib, memory=options.device == "mem") as cluster:
        make(cluster, "vol/template", 64)
        add_pool(cluster)
        clone(cluster, "guests/c", options.clones)
        with ThreadPoolExecutor(2) as threads:
            list(threads.map(write, range(1, options.clones + 1)))
        cluster.until(lambda: sum(of_pgs()) >= options.clones * 65536, "the PGs to report all writes")
        found = of_pgs()
        print(f"the fullest of {len(found)} PGs has {max(found) * len(found) / sum(found):.2f} times the mean")


def row_read(options: argparse.Namespace) -> None:
    """The template is the plain image, so both sides read the same blocks."""
    with running(options.mib, memory=options.device == "mem") as cluster:
        make(cluster, "vol/template", options.mib)
        clone(cluster, "vol/c", 2)
        uris = {name: cluster.start_nbd(name, f"vol/{name}") for name in ("template", "c-1", "c-2")}
        write_blocks(cluster, uris["c-2"], (at + block for at in range(0, options.mib * MIB, OBJECT)
                                            for block in random.sample(range(0, OBJECT, BLOCK), 4)))
        for name, what in ("c-1", "untouched objects"), ("c-2", "4 own blocks in each object"):
            Rows(options).compare(f"IOPS of the owner (fio over NBD), {what}, against plain",
                                  functools.partial(nbd_iops, cluster, uris[name]),
                                  functools.partial(nbd_iops, cluster, uris["template"]))
            cluster.stop(name)
            Rows(options).compare(f"IOPS of a reader (bench rw), {what}, against plain",
                                  functools.partial(iops, cluster, f"vol/{name}", "randread", 1),
                                  functools.partial(iops, cluster, "vol/template", "randread", 1))


def row_boot(options: argparse.Namespace) -> None:
    debian = subprocess.check_output(["bash", SCRIPTS / "debian.sh"], text=True).strip()
    with running(0) as cluster, contextlib.ExitStack() as stack:
        cluster.cli("image", "import", debian, "vol/template")
        clone(cluster, "vol/c", options.guests)
        began, guests = time.monotonic(), {}
        for name in (f"c-{number + 1}" for number in range(options.guests)):
            guests[name] = Guest(stack, cluster, name, "root.sh", make_disk(cluster, "vhost", f"vol/{name}"))
            if options.in_turn:
                guests[name].await_boot()
        for name, guest in guests.items():
            if not options.in_turn:
                guest.await_boot()
            guest.run(f"test ! -e /mine && echo {name} > /mine && rm /usr/bin/tar && sync && fstrim /")
        for name, guest in guests.items():
            guest.run(f"echo 3 > /proc/sys/vm/drop_caches; grep -x {name} /mine && ! dmesg | grep -E 'I/O err|-fs err'")
        most = max(used(cluster, f"vol/{name}") for name in guests)
        print(f"{len(guests)} guests run after {time.monotonic() - began:.0f} s; the largest clone has "
              f"{most / MIB:.1f} MiB, the template {used(cluster, 'vol/template') / MIB:.0f} MiB")


def main() -> None:
    rows = {"make": row_make, "spread": row_spread, "read": row_read, "boot": row_boot}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", nargs="+", choices=rows, default=rows)
    parser.add_argument("--device", choices=["file", "mem"], default="file")
    parser.add_argument("--clones", type=int, default=1000)
    parser.add_argument("--guests", type=int, default=10)
    parser.add_argument("--in-turn", action="store_true", help="a guest boots when the one before runs")
    parser.add_argument("--mib", type=int, default=512, help="of the image that is read")
    parser.add_argument("--turns", type=int, default=11)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    for row in options.rows:
        rows[row](options)
        sys.stdout.flush()


if __name__ == "__main__":
    main()
