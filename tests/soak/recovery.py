#!/usr/bin/env python3
"""How fast replicas are copied, and what clients notice of it. Prints one table (Markdown) for each kind of device.

Three OSDs hold a pool; a fourth one is added and the first one put out, so that one copy of everything moves to the new OSD. This is
done without clients (large objects, then one block per object), and with a client that writes 4 KiB blocks at a steady
rate. Beside it stands what one pair of processes can copy on this machine, measured just before: a reader that sends what it
reads over TCP on loopback, and a receiver that writes it, 256 KiB at a time, for files past the page cache and flushed at the end.

With --busy, a single PG moves instead, while a client offers it that many writes per second. This fails unless the
new replica gets in sync under that load.
"""

import argparse
import json
import mmap
import os
import signal
import socket
import statistics
import subprocess
import sys
import threading
import time

from cluster import Cluster

MIB = 1 << 20
PIECE = 256 * 1024


def copy_limit(folder, kind, total, flush=0):
    """MB/s of a pair of processes that copies `total` bytes; files are flushed at the end, or also every `flush` bytes."""
    source, target = os.path.join(folder, "limit.from"), os.path.join(folder, "limit.to")
    if kind == "file":
        subprocess.run(["dd", "if=/dev/urandom", f"of={source}", "bs=1M", f"count={total // MIB}", "oflag=direct", "status=none"], check=True)
        with open(target, "wb") as made:
            os.posix_fallocate(made.fileno(), 0, total)
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        ready, go = os.pipe(), os.pipe()
        receiver = os.fork()
        if receiver == 0:
            peer, _ = server.accept()
            receive(peer, kind, target, total, flush)
            os._exit(0)
        sender = os.fork()
        if sender == 0:
            send(port, kind, source, total, ready[1], go[0])
            os._exit(0)
        os.read(ready[0], 1)
        began = time.monotonic()
        os.write(go[1], b"g")
        for child in (sender, receiver):
            if os.waitpid(child, 0)[1] != 0:
                raise RuntimeError("the copy that measures the limit failed")
        seconds = time.monotonic() - began
    for path in (source, target):
        if os.path.exists(path):
            os.unlink(path)
    return total / seconds / 1e6


def send(port, kind, source, total, ready, go):
    piece = mmap.mmap(-1, PIECE)
    memory = None
    if kind == "mem":
        memory = mmap.mmap(-1, total)
        for at in range(0, total, 4096):
            memory[at] = at % 251
        memory = memoryview(memory)
    with socket.create_connection(("127.0.0.1", port)) as peer:
        os.write(ready, b"r")
        os.read(go, 1)
        file = -1 if memory else os.open(source, os.O_RDONLY | os.O_DIRECT)
        for at in range(0, total, PIECE):
            if memory:
                peer.sendall(memory[at:at + PIECE])
            else:
                os.preadv(file, [piece], at)
                peer.sendall(piece)


def receive(peer, kind, target, total, flush):
    memory = memoryview(mmap.mmap(-1, total if kind == "mem" else PIECE))
    if kind == "mem":
        for at in range(0, total, 4096):
            memory[at] = 1
    file = -1 if kind == "mem" else os.open(target, os.O_WRONLY | os.O_DIRECT)
    for at in range(0, total, PIECE):
        piece = memory[at:at + PIECE] if kind == "mem" else memory
        got = 0
        while got < PIECE:
            more = peer.recv_into(piece[got:])
            if more == 0:
                os._exit(1)
            got += more
        if file >= 0:
            os.pwritev(file, [piece], at)
            if flush and (at + PIECE) % flush == 0:
                os.fdatasync(file)
    if file >= 0:
        os.fsync(file)


class Rig:
    """A cluster with one image that is moved to the next new OSD, again and again."""

    def __init__(self, kind, size, pgs, image):
        self.kind, self.size, self.pgs, self.next, self.uri = kind, size, pgs, 3, None
        self.cluster = Cluster(mons=1, osds=3, size=size, memory=kind == "mem", network=False,
                               settings=os.environ.get("FASTBLOCK_SETTINGS", ""))
        self.cluster.cli("pool", "create", "vol", "--replicas", "3", "--pgs", str(pgs), "--failure-domain", "osd")
        self.cluster.cli("image", "create", "vol/data", "--size", image)
        self.cluster.until(self.cluster.is_whole, "all PGs to be clean")

    def fio(self, *arguments):
        uri = self.cluster.start_nbd("nbd", "vol/data")
        self.cluster.run(["fio", "--name=fill", "--ioengine=nbd", f"--uri={uri}", "--thread", "--iodepth=32", "--refill_buffers", *arguments])
        self.cluster.stop("nbd")

    def add(self):
        """The next OSD, which gets nothing before another one is put out."""
        self.cluster.cli("cluster", "set", "norebalance")
        name = f"osd.{self.next}"
        self.cluster.add_osd(name, self.size)
        self.cluster.until(lambda: self.cluster.status().get("osds_up") == 4, "the new OSD to be up")
        self.next += 1

    def move(self):
        """Begins to move everything of the oldest OSD."""
        self.cluster.cli("osd", "out", str(self.next - 4))
        self.cluster.cli("cluster", "unset", "norebalance")
        self.began, self.ended = time.monotonic(), None
        self.watcher = threading.Thread(target=self.watch, daemon=True)
        self.watcher.start()

    def watch(self):
        """With a client by the monitor's metrics: a command each time would take more of a processor than the copies do."""
        if self.uri is None:
            while not self.is_moved():
                time.sleep(0.25)
        else:
            while self.cluster.metric("mon.0", "fastblock_mon_pgs_clean") != self.pgs or not self.is_moved():
                time.sleep(0.25)
        self.ended = time.monotonic()

    def is_moved(self):
        """Exact, where the metrics are up to a second old, also at the beginning."""
        status = self.cluster.status()
        recovery = status.get("recovery", {"pgs_moving": 1, "pgs_waiting": 0})
        return recovery["pgs_moving"] + recovery["pgs_waiting"] == 0 and status["pgs_clean"] == status["pgs"]

    def wait(self, seconds=170):
        self.watcher.join(seconds)
        if self.ended is None:
            raise RuntimeError(f"not everything was moved within {seconds} s")
        took = self.ended - self.began
        old, new = f"osd.{self.next - 4}", f"osd.{self.next - 1}"
        moved = self.cluster.metric(new, "fastblock_osd_recovered_bytes_total")
        objects = self.cluster.metric(new, "fastblock_osd_recovered_objects_total")
        self.cluster.stop(old)
        self.cluster.until(lambda: self.cluster.status().get("osds_up") == 3, "the old OSD to be down")
        self.cluster.cli("osd", "rm", str(self.next - 4))
        return took, moved, objects


def load(rig, seconds, name):
    """Latencies of a steady load in ms: p50, p99, and how many per second."""
    done = subprocess.run(
        ["fio", f"--name={name}", "--ioengine=nbd", f"--uri={rig.uri}", "--rw=randwrite", "--bs=4k", "--iodepth=16", "--size=512M",
         f"--rate_iops=,{rig.rate}", "--time_based=1", f"--runtime={seconds}", "--norandommap=1", "--thread", "--output-format=json"],
        capture_output=True, text=True, check=True)
    write = json.loads(done.stdout[done.stdout.index("{"):])["jobs"][0]["write"]
    percentiles = write["clat_ns"]["percentile"]
    return percentiles["50.000000"] / 1e6, percentiles["99.000000"] / 1e6, write["iops"]


def measure(kind, options):
    size = options.mib * MIB
    image = f"{options.mib}M"
    rows = []
    device = "6G" if kind == "file" else "4G"
    rig = Rig(kind, device, options.pgs, image)
    try:
        limit = statistics.median(copy_limit(rig.cluster.folder, kind, min(size, 1024 * MIB)) for _ in range(3))
        rows.append(("copy by one pair of processes", limit, "", "", ""))
        if kind == "file":
            limit = statistics.median(copy_limit(rig.cluster.folder, kind, min(size, 1024 * MIB), 4 * MIB) for _ in range(3))
            rows.append(("the same, flushed every 4 MiB", limit, "", "", ""))
        rig.fio("--rw=write", "--bs=512k", f"--size={image}")
        time.sleep(5)  # the logs of the three are cleaned for a while
        rig.add()
        rig.move()
        took, moved, objects = rig.wait()
        rows.append((f"recovery alone, {moved / 1e6:.0f} MB in {objects:.0f} objects, {took:.1f} s", moved / took / 1e6, objects / took, "", ""))
        rig.add()
        rig.rate = options.rate
        rig.uri = rig.cluster.start_nbd("nbd", "vol/data")
        p50, p99, iops = load(rig, options.seconds, "before")
        rows.append((f"client alone, {iops:.0f} writes per second", "", "", p50, p99))
        rig.move()
        p50, p99, iops = load(rig, options.seconds, "during")
        took, moved, objects = rig.wait()
        rows.append((f"both, {iops:.0f} writes per second; recovery took {took:.1f} of {options.seconds} s", moved / took / 1e6, objects / took, p50, p99))
        rig.cluster.stop("nbd")
    finally:
        rig.cluster.close(keep=bool(os.environ.get("KEEP")))
    if options.small > 0:
        rows.append(small(kind, options))
    print(f"\n| {kind}, {options.pgs} PGs | MB/s | objects/s | client p50 ms | p99 ms |\n|---|---|---|---|---|")
    for what, speed, objects, p50, p99 in rows:
        cells = [f"{speed:.0f}" if speed != "" else "", f"{objects:.0f}" if objects != "" else "",
                 f"{p50:.2f}" if p50 != "" else "", f"{p99:.2f}" if p99 != "" else ""]
        print(f"| {what} | " + " | ".join(cells) + " |")
    sys.stdout.flush()


def small(kind, options):
    """One block in each object; then the log is turned round, else the new replica would get everything from there."""
    rig = Rig(kind, "1G", options.pgs, f"{options.small * 4 + 4 * options.pgs}M")
    try:
        rig.fio("--rw=write", "--bs=4k", "--zonemode=strided", "--zonesize=4k", "--zoneskip=4092k", f"--size={options.small * 4}M",
                f"--io_size={options.small * 4}k")
        rig.fio("--rw=write", "--bs=512k", f"--offset={options.small * 4}M", f"--size={4 * options.pgs}M", "--loops=5")
        rig.add()
        rig.move()
        took, moved, objects = rig.wait()
        return (f"recovery alone, {objects:.0f} objects, nearly all of one block, {took:.1f} s", moved / took / 1e6, objects / took, "", "")
    finally:
        rig.cluster.close(keep=bool(os.environ.get("KEEP")))


def busy(kind: str, options: argparse.Namespace) -> None:
    """Moves one PG under small random writes."""
    rig = Rig(kind, f"{3 * options.mib + 512}M", 1, f"{options.mib}M")

    def writes() -> float:
        return sum(rig.cluster.metric(f"osd.{i}", "fastblock_osd_writes_total") for i in range(4))

    try:
        rig.fio("--rw=write", "--bs=512k")
        rig.add()
        rig.uri = rig.cluster.start_nbd("nbd", "vol/data")
        fio = rig.cluster.processes["fio"] = subprocess.Popen(
            ["fio", "--name=busy", "--ioengine=nbd", f"--uri={rig.uri}", "--rw=randwrite", "--bs=4k", "--iodepth=64",
             f"--rate_iops=,{options.busy}", "--time_based=1", "--runtime=200", "--norandommap=1", "--thread"],
            stdout=subprocess.DEVNULL)
        time.sleep(2)
        first, since = writes(), time.monotonic()
        time.sleep(3)
        alone = (writes() - first) / (time.monotonic() - since)
        rig.move()
        first = writes()
        rig.watcher.join(170)
        if rig.ended is None or fio.poll() is not None:
            raise SystemExit(f"{kind}: the replica did not get in sync under {alone:.0f} writes per second")
        rig.cluster.kill("fio")
        took = rig.ended - rig.began
        copied = rig.cluster.metric("osd.3", "fastblock_osd_recovered_bytes_total")
        print(f"{kind}: {options.mib} MiB in sync after {took:.1f} s and {copied / MIB:.0f} MiB of copies; writes per "
              f"second: {options.busy} offered, {alone:.0f} before, {(writes() - first) / took:.0f} meanwhile")
    finally:
        rig.cluster.close(keep=bool(os.environ.get("KEEP")))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--device", choices=["mem", "file", "both"], default="both")
    parser.add_argument("--mib", type=int, default=2048, help="of data")
    parser.add_argument("--pgs", type=int, default=16)
    parser.add_argument("--rate", type=int, default=2000, help="writes per second of the client")
    parser.add_argument("--seconds", type=int, default=10, help="of each load")
    parser.add_argument("--small", type=int, default=4000, help="objects of one block; 0 = leave that out")
    parser.add_argument("--busy", type=int, default=0, help="writes per second to one PG that moves")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    for kind in ("mem", "file") if options.device == "both" else (options.device,):
        (busy if options.busy > 0 else measure)(kind, options)


if __name__ == "__main__":
    main()
