#!/usr/bin/env python3
"""Snapshots of an image under a verifying load, while an OSD is killed every 10 s. Three monitors and OSDs on files.

Every snapshot must succeed, hold each write that was answered before it and none begun after it, and read the same at
the end. Then the owner is stopped, killed, or of the previous release: a snapshot must take under 3 s, and fence no
owner.
"""

import argparse
import hashlib
import json
import random
import signal
import statistics
import struct
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import BINARY, HERE, Cluster
from verified import BLOCK, FOR_LOAD, Connection, Load

IMAGE_BYTES = 32 << 20


def require(holds: bool, otherwise: str) -> None:
    if not holds:
        raise RuntimeError(otherwise)


def take(cluster: Cluster, snapshot: str) -> float:
    """Returns the seconds that the command took."""
    began = time.monotonic()
    cluster.cli("snap", "create", snapshot)
    return time.monotonic() - began


def read(cluster: Cluster, snapshot: str) -> bytes:
    return subprocess.check_output([BINARY, "image", "export", snapshot, "-", "--config", cluster.config])


def kill_osds(cluster: Cluster, is_over: threading.Event) -> int:
    kills = 0
    while not is_over.wait(8):
        require(all(process.poll() is None for process in cluster.processes.values()), "a server has ended by itself")
        osd = random.choice(cluster.osds)
        cluster.kill(osd)
        time.sleep(2)
        cluster.restart(osd)
        kills += 1
    return kills


def take_and_check(cluster: Cluster, load: Load, snapshot: str) -> tuple[float, bytes]:
    """Returns the seconds of the command, and the digest of the snapshot."""
    before = [worker.versions.copy() for worker in load.workers]
    took = take(cluster, snapshot)
    after = [worker.versions.copy() for worker in load.workers]
    disk = read(cluster, snapshot)
    for worker, least, most in zip(load.workers, before, after):
        missing = 0
        for at in worker.pieces:
            version = struct.unpack_from("<Q", disk, at + 8)[0]
            expected = struct.pack("<QQ", at if version else 0, version) * (worker.size // 16)
            require(disk[at:at + worker.size] == expected, f"{snapshot} has wrong data at byte {at}")
            require(version <= most.get(at, 0), f"{snapshot} has a later write at byte {at}")
            missing += max(0, least.get(at, 0) - version)
        require(missing <= 1, f"{snapshot} lacks {missing} writes")  # a worker counts a write before it sends it
    return took, hashlib.sha256(disk).digest()


def under_kills(cluster: Cluster, count: int) -> None:
    cluster.cli("image", "create", "vol/busy", "--size", str(IMAGE_BYTES))
    cluster.start_nbd("nbd", "vol/busy", FOR_LOAD)
    load = Load(cluster.path("nbd.sock"), IMAGE_BYTES, writer_mib=2)
    is_over = threading.Event()
    with ThreadPoolExecutor() as threads:
        kills = threads.submit(kill_osds, cluster, is_over)
        try:
            taken = [take_and_check(cluster, load, f"vol/busy@{number}") for number in range(count)]
        finally:
            is_over.set()
    longest = load.finish()
    cluster.until(cluster.is_whole, "all PGs to be clean")
    for down in cluster.osds:  # so that other replicas answer, too
        cluster.stop(down)
        for number, (_, digest) in enumerate(taken):
            require(hashlib.sha256(read(cluster, f"vol/busy@{number}")).digest() == digest,
                    f"snapshot {number} reads differently without {down}")
        cluster.restart(down)
        cluster.until(cluster.is_whole, "all PGs to be clean")
    times = [took for took, _ in taken]
    print(f"{count} snapshots are right and unchanged, after {kills.result()} kills: median "
          f"{statistics.median(times):.3f} s, longest {max(times):.2f} s; longest I/O {longest:.2f} s", flush=True)


def with_owner(cluster: Cluster, kind: str, binary: str) -> None:
    def generation() -> int:
        return int(json.loads(cluster.cli("image", "info", image, "--json"))["owner_generation"])

    image = f"vol/{kind}"
    cluster.cli("image", "create", image, "--size", str(IMAGE_BYTES))
    cluster.commands[kind] = [binary, "nbd", image, "--listen", cluster.path(kind), "--metrics", "127.0.0.1:0",
                              "--config", cluster.config]
    cluster.restart(kind)
    cluster.until(generation, "an owner")
    guest = Connection(cluster.path(kind))
    guest.request(0, BLOCK, b"a" * BLOCK)
    before = generation()
    cluster.signal(kind, {"stopped": signal.SIGSTOP, "killed": signal.SIGKILL}.get(kind, 0))
    took = take(cluster, f"{image}@s")
    if kind != "killed":
        cluster.signal(kind, signal.SIGCONT)
        guest.request(0, BLOCK, b"b" * BLOCK)
    print(f"{kind} owner: {took:.2f} s", flush=True)
    require(generation() == before, "the owner was fenced")
    require(read(cluster, f"{image}@s")[:BLOCK] == b"a" * BLOCK, "the snapshot has wrong data")
    require(took < 3, "the snapshot took 3 s or more")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--count", type=int, default=1000)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    older = subprocess.check_output(["bash", f"{HERE}/../e2e/guest/released.sh"], text=True).strip()
    cluster = Cluster(mons=3, osds=3, size="4G", network=False)
    print(f"logs are in {cluster.folder}, and stay after a failure", flush=True)
    keep = True
    try:
        cluster.cli("pool", "create", "vol", "--replicas", "3", "--pgs", "16", "--failure-domain", "osd")
        cluster.until(cluster.is_whole, "all PGs to be clean")
        under_kills(cluster, options.count)
        for kind, binary in ("stopped", BINARY), ("killed", BINARY), ("older", older):
            with_owner(cluster, kind, binary)
        keep = False
    finally:
        cluster.close(keep=keep)


if __name__ == "__main__":
    main()
