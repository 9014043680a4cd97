#!/usr/bin/env python3
"""Backups on real processes. Each part prints its figures, and fails on wrong data or on a count above its limit.

  speed      1 GiB to a folder and back, and increments beside restic; wants an idle machine
  latency    a client's p99 with and without a running backup; wants an idle machine
  uploads    100 backups with 1 % of random changes each
  requests   the requests of a first backup to MinIO
  kills      workers are killed and frozen; then a new cluster restores every listed backup
  sparse     an image of 64 TiB with a block in every 64th GiB
  many       two rounds of backups of --volumes small images"""

import argparse
import concurrent.futures
import contextlib
import hashlib
import json
import os
import random
import signal
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from cluster import BINARY
from verified import BLOCK, Connection
from vstart import MIB, Vstart

GIB = 1 << 30


class Site(Vstart):
    """A cluster with an NBD server for all images, and the repository 'safe' in a folder."""

    def __init__(self, size: str = "4G") -> None:
        super().__init__("file", image="", size=size)
        self.children: list[subprocess.Popen[bytes]] = []
        self.root = Path(self.folder)
        self.spawn("nbd", "--all", "--socket", "all.sock")
        until((self.root / "all.sock").exists)
        self.cli("repo", "add", "safe", self.root / "safe", "--out", "safe.repo")

    def stop(self) -> None:
        for child in self.children:
            child.kill()
            child.wait()
        super().stop()

    def run(self, *words: object) -> bytes:
        done = subprocess.run([BINARY, *map(str, words), "--config", self.config], capture_output=True, cwd=self.root)
        require(done.returncode == 0, f"{words}: {done.stderr.decode()}")
        return done.stdout

    def cli(self, *words: object) -> Any:
        return json.loads(self.run(*words, "--json"))

    def spawn(self, *words: str) -> subprocess.Popen[bytes]:
        with open(self.root / "children.log", "ab") as log:
            self.children.append(subprocess.Popen([BINARY, *words, "--config", self.config], cwd=self.root,
                                                  stdout=log, stderr=log))
        return self.children[-1]

    def open(self, name: str) -> Connection:
        return Connection(str(self.root / "all.sock"), name)

    def create(self, name: str, size: int, is_filled: bool = False) -> Connection:
        self.cli("image", "create", name, "--size", size)
        disk = self.open(name)
        for offset in range(0, size if is_filled else 0, 4 * MIB):
            disk.request(offset, 4 * MIB, os.urandom(4 * MIB))
        return disk

    def back_up(self, name: str, repo: str = "safe") -> tuple[float, int]:
        """Returns the seconds, and the bytes of all new files in the folder."""
        before = files_in(self.root / repo)
        seconds = timed(self.cli, "backup", "now", name, "--to", repo)
        return seconds, sum(size for _, size in files_in(self.root / repo) - before)

    def hash_of(self, name: str, size: int) -> bytes:
        disk, digest = self.open(name), hashlib.sha1()
        for offset in range(0, size, 4 * MIB):
            digest.update(disk.request(offset, 4 * MIB))
        return digest.digest()

    def peak_of(self, role: str) -> str:
        return f"{int(Path(f'/proc/{self.pids(role)[0]}/status').read_text().split('VmHWM:')[1].split()[0]) >> 10} MiB"


def require(holds: bool, failure: str) -> None:
    if not holds:
        raise RuntimeError(failure)


def until(holds: Callable[[], object], seconds: float = 300, pause: float = 0.2) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        require(time.monotonic() < deadline, f"still waiting after {seconds} s")
        time.sleep(pause)


def timed(work: Callable[..., object], *arguments: object) -> float:
    began = time.monotonic()
    work(*arguments)
    return time.monotonic() - began


def files_in(folder: Path) -> set[tuple[Path, int]]:
    found = set()
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            found.add((path, path.stat().st_size if path.is_file() else 0))
    return found


def change_one_percent(disk: Connection, size: int) -> int:
    blocks = random.sample(range(size // BLOCK), size // BLOCK // 100)
    for block in blocks:
        disk.request(block * BLOCK, BLOCK, os.urandom(BLOCK))
    return len(blocks) * BLOCK


def restic(site: Site, *words: str) -> None:
    subprocess.run(["restic", "--quiet", "--repo", "restic", "--cache-dir", "cache", *words], cwd=site.root, check=True,
                   env={**os.environ, "RESTIC_PASSWORD": "none"}, stdout=subprocess.DEVNULL)


def restic_backup(site: Site) -> tuple[float, int]:
    """The export does not count for the time."""
    site.cli("snap", "create", "vol/a@export")
    site.cli("image", "export", "vol/a@export", "a.raw", "--force")
    site.cli("snap", "rm", "vol/a@export")
    before = files_in(site.root / "restic")
    seconds = timed(restic, site, "backup", "a.raw")
    return seconds, sum(size for _, size in files_in(site.root / "restic") - before)


def speed(site: Site, options: argparse.Namespace) -> None:
    disk, rounds = site.create("vol/a", GIB, is_filled=True), []
    expected = site.hash_of("vol/a", GIB)
    for number in range(options.rounds):
        if number > 0:
            site.cli("backup", "rm", "vol/a", "--all")
            site.cli("image", "rm", f"vol/b{number - 1}")
        rounds.append((site.back_up("vol/a")[0], timed(site.cli, "backup", "restore", "vol/a", f"vol/b{number}"),
                       timed(site.cli, "image", "export", "vol/a@latest", "a.raw", "--repo", "./safe.repo", "--force")))
    require(site.hash_of(f"vol/b{options.rounds - 1}", GIB) == expected, "the restored image differs")
    for name, times in zip(("backup", "restore", "restore to a file"), zip(*rounds)):
        print(f"{name}: {GIB / 1e6 / statistics.median(times):.0f} MB/s")
    print(f"the worker's peak: {site.peak_of('worker')}")

    restic(site, "init")
    restic_backup(site)
    pairs = []
    for _ in range(options.rounds):
        change_one_percent(disk, GIB)
        pairs.append((*site.back_up("vol/a"), *restic_backup(site)))
    seconds, size, its_seconds, its_size = (float(statistics.median(column)) for column in zip(*pairs))
    print(f"increment: {size / MIB:.1f} MiB in {seconds:.2f} s; restic: {its_size / MIB:.0f} MiB in "
          f"{its_seconds:.1f} s; ratios {size / its_size:.3f} and {seconds / its_seconds:.2f}")
    require(size * 10 <= its_size, "an increment uploads more than a tenth of restic's bytes")


def latency(site: Site, options: argparse.Namespace) -> None:
    """The repository lies in memory, as a real one does not share the disk of the OSDs."""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
        site.cli("repo", "rm", "safe")
        site.cli("repo", "add", "apart", folder)
        measure_latency(site, options)


def measure_latency(site: Site, options: argparse.Namespace) -> None:
    def p99() -> float:
        return float(site.rw("randrw", 4, seconds=4)["lat_us"]["p99"])

    site.create("vol/a", 2 * GIB, is_filled=True)
    site.cli("image", "create", "vol/bench", "--size", "128M")
    site.rw("randrw", 4, "--fill", seconds=150)  # a young cluster has a higher p99, which would hide the backup's share
    results: dict[str, list[tuple[float, float]]] = {"0": [], "20M": []}
    for _ in range(options.rounds):
        for rate, pairs in results.items():
            alone = p99()
            site.cli("backup", "plan", "add", "vol/a", "--rate", rate)
            until(lambda: any(one["done_bytes"] for one in site.cli("backup", "status")))
            pairs.append((alone, p99()))
            status = site.cli("backup", "status")[0]
            require(status["running"] == "backup", "the backup has ended before the measurement")
            site.cli("backup", "plan", "rm", "vol/a")  # the worker gives up, and deletes its packs
            time.sleep(3)
    for rate, pairs in results.items():
        ratios = sorted(beside / alone for alone, beside in pairs)
        print(f"--rate {rate}: p99 is {statistics.median(ratios):.2f} times ({ratios[0]:.2f} to {ratios[-1]:.2f}) the "
              f"{statistics.median(pair[0] for pair in pairs):.0f} us without a backup")


def uploads(site: Site, _: argparse.Namespace) -> None:
    size, changed, uploaded = 128 * MIB, 0, 0
    disk = site.create("vol/a", size, is_filled=True)
    site.back_up("vol/a")
    for _round in range(100):
        changed += change_one_percent(disk, size)
        uploaded += site.back_up("vol/a")[1]
    site.cli("backup", "restore", "vol/a", "vol/b")
    require(site.hash_of("vol/a", size) == site.hash_of("vol/b", size), "the restored image differs")
    print(f"100 backups upload {uploaded / changed:.2f} times the changed bytes")
    require(uploaded <= 3.5 * changed, "the limit is 3.5")


@contextlib.contextmanager
def counting_relay(port: int, counts: list[int]) -> Iterator[int]:
    """Passes HTTP on, and notes the number of requests in each piece."""
    def pump(source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while piece := source.recv(MIB):
                counts.append(piece.count(b" HTTP/1.1\r\n"))
                sink.sendall(piece)
            sink.shutdown(socket.SHUT_WR)

    def serve() -> None:
        with contextlib.suppress(OSError):
            while client := listener.accept()[0]:
                server = socket.create_connection(("127.0.0.1", port))
                for ends in ((client, server), (server, client)):
                    threading.Thread(target=pump, args=ends, daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield listener.getsockname()[1]


def requests(site: Site, _: argparse.Namespace) -> None:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    secret = os.urandom(12).hex()
    (site.root / "minio" / "bucket").mkdir(parents=True)
    (site.root / "keys").write_text(f"AWS_ACCESS_KEY_ID=soak\nAWS_SECRET_ACCESS_KEY={secret}\n")
    site.children.append(subprocess.Popen(
        ["minio", "server", "--quiet", "--address", f"127.0.0.1:{port}", "minio"], cwd=site.root,
        env={"PATH": os.environ["PATH"], "HOME": site.folder, "MINIO_ROOT_USER": "soak", "MINIO_ROOT_PASSWORD": secret,
             "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off"}))
    site.create("vol/a", GIB, is_filled=True)
    counts: list[int] = []
    with counting_relay(port, counts) as relay:
        site.cli("repo", "add", "s3", "s3://bucket", "--endpoint", f"http://127.0.0.1:{relay}", "--credentials", "keys")
        counts.clear()
        site.back_up("vol/a", "s3")
        count = sum(counts)
        site.cli("backup", "verify", "--repo", "s3")
    print(f"the first backup of 1 GiB takes {count} requests")
    require(32 <= count <= 50, "the limit is 50")


class Chain:
    """An image that gets numbered writes, one at a time. Its highest number thus tells all its contents."""

    SIZE = 2 * MIB

    def __init__(self, site: Site, name: str) -> None:
        self.name, self.disk, self.count = name, site.create(name, self.SIZE), 0

    def piece(self, number: int) -> tuple[int, bytes]:
        chance = random.Random(f"{self.name} {number}")
        return chance.randrange(self.SIZE // BLOCK - 7) * BLOCK, struct.pack("<Q", number) * BLOCK

    def write(self) -> None:
        self.count += 1
        offset, data = self.piece(self.count)
        self.disk.request(offset, len(data), data)

    def check(self, image: bytes) -> int:
        newest: int = max(struct.unpack_from("<Q", image, at)[0] for at in range(0, self.SIZE, BLOCK))
        expected = bytearray(self.SIZE)
        for offset, data in map(self.piece, range(1, min(newest, self.count) + 1)):
            expected[offset:offset + len(data)] = data
        require(image == expected, f"a backup of {self.name} is no moment of it")
        return newest


def await_backups(site: Site, count: int, seconds: float) -> None:
    """Waits until so many volumes have a backup from after this call."""
    now = time.time() * 1000
    until(lambda: sum(one["protected_ms"] > now for one in site.cli("backup", "status")) >= count, seconds, pause=5)


def kills(site: Site, options: argparse.Namespace) -> None:
    chains = [Chain(site, f"vol/c{number}") for number in range(24)]
    volumes = len(chains) + 1  # with vstart's own
    site.cli("backup", "plan", "add", "vol", "--every", "10s", "--keep", "last=6", "--rate", "1M")
    os.kill(site.pids("worker")[0], signal.SIGTERM)
    workers, thaws = [site.spawn("worker") for _ in range(6)], [0.0] * 6
    for _ in range(options.faults):
        for chain in chains:
            chain.write()
        time.sleep(random.uniform(0.5, 2.5))
        awake = [i for i, thaw in enumerate(thaws) if thaw < time.monotonic()]
        for i in awake:
            require(workers[i].poll() is None, "a worker has ended by itself")
            workers[i].send_signal(signal.SIGCONT)
        victim = random.choice(awake)
        if len(awake) > 3 and random.random() < 0.5:
            workers[victim].send_signal(signal.SIGSTOP)
            thaws[victim] = time.monotonic() + random.choice((2, 10, 45))  # the monitors wait for 30 s
        else:
            workers[victim].kill()
            workers[victim] = site.spawn("worker")
    for worker in workers:
        worker.send_signal(signal.SIGCONT)
    await_backups(site, volumes, 300)
    site.stop()

    repo, restored = ("--repo", site.root / "safe.repo"), 0
    with Site("2G") as new:
        require(len(new.cli("backup", "ls", *repo)) == volumes, "a volume has several series")
        for chain in chains:
            moments = []
            for backup in new.cli("backup", "ls", chain.name, *repo):
                restored += 1
                new.cli("backup", "restore", f"{chain.name}@{backup['backup']}", f"vol/r{restored}", *repo)
                moments.append(chain.check(new.run("image", "export", f"vol/r{restored}", "-")))
            require(moments == sorted(moments) and moments[-1] == chain.count, f"{chain.name} has {moments}")
    late = (site.root / "children.log").read_text().count("was given up")
    print(f"{options.faults} kills and freezes, {late} jobs woke too late: all {restored} listed backups are right")


def sparse(site: Site, _: argparse.Namespace) -> None:
    disk, written = site.create("vol/a", 65536 * GIB), {}
    for name in ("first backup", "increment"):
        for zone in range(0, 65536, 64):
            offset = zone * GIB + random.randrange(GIB // BLOCK) * BLOCK
            written[offset] = os.urandom(BLOCK)
            disk.request(offset, BLOCK, written[offset])
        print(f"{name} of 64 TiB: {site.back_up('vol/a')[0]:.0f} s")
    print(f"restore: {timed(site.cli, 'backup', 'restore', 'vol/a', 'vol/b'):.0f} s")
    copy = site.open("vol/b")
    require(all(copy.request(offset, BLOCK) == data for offset, data in written.items()), "the restored image differs")


def many(site: Site, options: argparse.Namespace) -> None:
    def make(number: int) -> None:
        site.create(f"vol/v{number}", MIB).request(0, BLOCK, os.urandom(BLOCK))

    def change(number: int) -> None:
        site.open(f"vol/v{number}").request(BLOCK, BLOCK, os.urandom(BLOCK))

    # The short period makes all volumes due at once, so the time shows how much of an hour they need.
    for step, period, name in ((make, "100d", "first backups"), (change, "10s", "increments")):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(step, range(options.volumes)))
        threading.Timer(0.1, site.cli, ("backup", "plan", "add", "vol", "--every", period)).start()
        seconds = timed(await_backups, site, options.volumes + 1, 3600)
        print(f"{options.volumes} {name}: {seconds:.0f} s; peaks: worker {site.peak_of('worker')}, monitor "
              f"{site.peak_of('mon')}", flush=True)


def main() -> int:
    parts = {part.__name__: part for part in (speed, latency, uploads, requests, kills, sparse, many)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="+", choices=parts)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--faults", type=int, default=200)
    parser.add_argument("--volumes", type=int, default=10_000)
    options = parser.parse_args()
    for name in options.parts:
        with Site() as site:
            parts[name](site, options)
    return 0


if __name__ == "__main__":
    sys.exit(main())
