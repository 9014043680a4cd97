#!/usr/bin/env python3
"""Disks, hosts and links that fail by half, on real processes under a verifying load. Root only.

Each row gets a new cluster of three OSDs on three hosts, and takes a minute. It shows the longest wait of a request,
when health named the fault, and the mean latency from 30 to 40 s beside the usual one. Ends with 1 if a row breaks the
promise of docs/operate/recover.md.

With --calm MINUTES it makes no fault: it keeps all cores busy, and fails if health blames an OSD or a link."""

import argparse
import json
import os
import signal
import statistics
import subprocess
import sys
import threading
import time
from typing import Any, Callable, NamedTuple

from cluster import BINARY, HERE, Cluster
from verified import FOR_LOAD, Load

IMAGE_MIB = 128
VICTIM = "osd.0"
CODES = {"OSD_HUNG", "OSD_SLOW", "OSD_LAGGING", "OSD_FLAPPING", "OSD_SHUNNED", "LARGE_PACKETS_LOST", "CLIENT_CUT_OFF",
         "OWNER_CUT_OFF", "PG_CANNOT_WRITE", "VOLUME_UNAVAILABLE", "KEY_PROGRAM_HUNG"}


class Lab(Cluster):
    """Each OSD is a host of its own. With slow disks, its file is seen through slowfs.py.

    Each disk has a process of its own: in a shared one the requests of the sound disks wait for those of the slow."""

    def __init__(self, slow_disks: bool, network: bool = True) -> None:
        self.slow_disks = slow_disks
        self.slowfs: dict[str, subprocess.Popen[bytes]] = {}  # by mount point
        self.is_over = threading.Event()
        self.harms: list[threading.Thread] = []
        super().__init__(mons=1, osds=3, size="2G", extra=["nbd", "nvmf"], network=network)
        self.cli("pool", "create", "vol", "--pgs", "32", "--object-size", "1M")
        self.cli("image", "create", "vol/load", "--size", f"{IMAGE_MIB}M")
        self.until(self.is_whole, "all PGs to be clean")

    def add_osd(self, name: str, size: str) -> None:
        device = self.path(name + ".img")
        self.cli("osd", "mkfs", "--device", device, "--size", size, "--host", name.replace("osd.", "host"))
        if self.slow_disks:
            mount = self.path(name + ".slow")
            os.mkdir(mount)
            self.slowfs[mount] = subprocess.Popen([sys.executable, f"{HERE}/slowfs.py", self.folder, mount])
            device = f"{mount}/{name}.img"
            self.until(lambda: os.path.exists(device), "the slow disk")
        self.start(name, "osd", "--device", device, "--public-address", f"{self.address(name)}:0")

    def delay(self, millis: int, osds: tuple[str, ...] = (VICTIM,)) -> None:
        for osd in osds:
            with open(self.path(osd + ".img.delay"), "w") as file:
                file.write(str(millis))

    def drop(self, others: list[str], which: str) -> None:
        """Loses the packets between the victim and others that an nftables expression picks."""
        for other in others:
            for sender, receiver in (VICTIM, other), (other, VICTIM):
                rule = f"add rule inet lab in ip saddr {self.address(sender)} {which} drop"
                self.run([*self.enter(receiver), "nft", rule])

    def repeat(self, harm: Callable[[], None], mend: Callable[[], None], bad: float, good: float) -> None:
        def work() -> None:
            while not self.is_over.is_set():
                harm()
                time.sleep(bad)
                mend()
                self.is_over.wait(good)
        self.harms.append(threading.Thread(target=work))
        self.harms[-1].start()

    def pause(self, bad: float, good: float) -> None:
        self.repeat(lambda: self.signal(VICTIM, signal.SIGSTOP), lambda: self.signal(VICTIM, signal.SIGCONT), bad, good)

    def mend(self) -> None:
        self.is_over.set()
        for harm in self.harms:
            harm.join()
        self.heal()
        self.delay(0, tuple(self.osds))

    def codes(self) -> set[str]:
        health: dict[str, Any] = json.loads(self.cli("health", "--json", check=False))
        return {item["code"] for item in health["items"]}

    def close(self, keep: bool = False) -> None:
        self.mend()
        for name in self.osds:
            if name in self.processes and self.processes[name].poll() is None:
                self.kill(name)
        for mount, process in self.slowfs.items():
            subprocess.run(["umount", "--lazy", mount], check=False)
            process.kill()
            process.wait()
        super().close(keep)


class Row(NamedTuple):
    name: str
    code: str  # empty: no code may appear, and the latency is the fault's own
    begin: Callable[[Lab], None]
    slow_disks: bool = False


def others(lab: Lab) -> list[str]:
    return [node for node in lab.nodes if node != VICTIM]


def cut_owner_off(lab: Lab) -> None:
    def open_again() -> None:
        time.sleep(15)
        second = ["bench", "rw", "vol/load", "--rw", "randwrite", "--time", "1"]  # success would fence the load
        lab.cli(*second, check=False)
    lab.cut("nbd", lab.mons)
    lab.harms.append(threading.Thread(target=open_again))
    lab.harms[-1].start()


def cut_osd_off(lab: Lab) -> None:
    lab.cut(VICTIM, lab.mons)
    lab.until(lambda: "OSD_DOWN" in lab.codes(), "the OSD to be down")
    lab.cli("image", "create", "vol/new", "--size", "64M")
    lab.cli("bench", "rw", "vol/new", "--rw", "randwrite", "--time", "0.1", "--timeout", "5")


def serve_without_key(lab: Lab, program_hangs: bool) -> None:
    """Gives a gateway a volume whose key it lacks, or whose key program hangs."""
    os.makedirs(lab.path("keys/vol"))
    program = lab.path("keys/vol/secret")
    if program_hangs:
        with open(program, "w") as file:
            file.write('#!/bin/sh\n[ ! -e "$0.hangs" ] || sleep 45\ncat\n')
        os.chmod(program, 0o700)
    key = lab.path("keys" if program_hangs else "elsewhere.key")
    lab.cli("image", "create", "vol/secret", "--size", "16M", "--encrypt", "--image-key", key)
    open(program + ".hangs", "w").close()
    lab.cli("subsystem", "create", "s", "--allow", "any")
    lab.cli("subsystem", "add", "s", "vol/secret")
    lab.start("nvmf", "nvmf", "--listen", f"{lab.address('nvmf')}:4420", "--image-key", lab.path("keys"))


LARGE = "meta length > 1200"
ROWS = [
    Row("disk hangs", "OSD_HUNG", lambda lab: lab.delay(-1), slow_disks=True),
    Row("disk takes 50 ms", "OSD_SLOW", lambda lab: lab.delay(50), slow_disks=True),
    Row("disk takes 300 ms", "OSD_SLOW", lambda lab: lab.delay(300), slow_disks=True),
    Row("disk takes 2 s", "OSD_SLOW", lambda lab: lab.delay(2000), slow_disks=True),
    Row("all disks take 50 ms", "", lambda lab: lab.delay(50, tuple(lab.osds)), slow_disks=True),
    Row("OSD crashes every 8 s", "OSD_FLAPPING",
        lambda lab: lab.repeat(lambda: lab.kill(VICTIM), lambda: lab.restart(VICTIM), 1, 7)),
    Row("OSD pauses every 8 s", "OSD_FLAPPING", lambda lab: lab.pause(1.5, 6.5)),
    Row("OSD gets 5 % of a core", "OSD_LAGGING", lambda lab: lab.pause(0.095, 0.005)),
    Row("client cut off from an OSD", "CLIENT_CUT_OFF", lambda lab: lab.cut("nbd", [VICTIM])),
    Row("that link drops large packets", "CLIENT_CUT_OFF", lambda lab: lab.drop(["nbd"], LARGE)),
    Row("that link loses 10 %", "CLIENT_CUT_OFF", lambda lab: lab.drop(["nbd"], "numgen random mod 100 < 10")),
    Row("host drops large packets", "LARGE_PACKETS_LOST", lambda lab: lab.drop(others(lab), LARGE)),
    Row("host loses 10 %", "OSD_LAGGING", lambda lab: lab.drop(others(lab), "numgen random mod 100 < 10")),
    Row("OSD reaches no monitor", "OSD_DOWN", cut_osd_off),
    Row("owner reaches no monitor", "OWNER_CUT_OFF", cut_owner_off),
    Row("gateway lacks a key", "VOLUME_UNAVAILABLE", lambda lab: serve_without_key(lab, program_hangs=False)),
    Row("key program hangs", "KEY_PROGRAM_HUNG", lambda lab: serve_without_key(lab, program_hangs=True)),
]


def try_row(row: Row, writer_mib: float) -> bool:
    lab = Lab(row.slow_disks)
    holds = False
    try:
        if not lab.lab:
            raise SystemExit("needs root, ip and nft")
        lab.start_nbd("nbd", "vol/load", FOR_LOAD)
        load = Load(lab.path("nbd.sock"), IMAGE_MIB << 20, writer_mib)
        time.sleep(12)
        began = time.monotonic()
        row.begin(lab)
        seen: dict[str, float] = {}
        while time.monotonic() < began + 30:
            for code in lab.codes() & (CODES | {row.code}):
                seen.setdefault(code, time.monotonic() - began)
            time.sleep(1)
        time.sleep(10)
        usual, late = load.latencies(began - 8, began), load.latencies(began + 30, began + 40)
        lab.mend()
        longest = load.finish()
        means = [statistics.fmean(times) * 1000 if times else float("inf") for times in (usual, late)]
        holds = (longest <= 5 and row.code in seen and means[1] <= 2 * means[0]) if row.code else not seen
        said = ", ".join(f"{code} after {seconds:.0f} s" for code, seconds in seen.items()) or "no code"
        print(f"{row.name:30} longest wait {longest:4.1f} s, latency {means[1]:6.2f} ms (usually {means[0]:.2f}), "
              f"{said}{'' if holds else f'  BROKEN, logs in {lab.folder}'}", flush=True)
    finally:
        lab.close(keep=not holds)
    return holds


def stays_calm(minutes: float) -> bool:
    loads = [("randwrite", "4k", "128"), ("randread", "4k", "128"), ("write", "512k", "32"), ("randrw", "64k", "64")]
    lab = Lab(slow_disks=False, network=False)
    seconds = int(minutes * 60 / len(loads))
    busy = [subprocess.Popen(["timeout", str(int(minutes * 60) + 60), "sha256sum", "/dev/zero"])
            for _ in os.sched_getaffinity(0)]
    seen: set[str] = set()
    try:
        for mode, size, depth in loads:
            bench = subprocess.Popen([BINARY, "bench", "rw", "vol/load", "--rw", mode, "--bs", size, "--qd", depth,
                                      "--time", str(seconds), "--config", lab.config], stdout=subprocess.DEVNULL)
            while bench.poll() is None:
                seen |= lab.codes() & CODES
                time.sleep(2)
            if bench.returncode != 0:
                raise RuntimeError(f"bench rw has ended with {bench.returncode}")
            print(f"{mode} {size}, depth {depth}, {seconds} s: {', '.join(sorted(seen)) or 'no code'}", flush=True)
    finally:
        for process in busy:
            process.terminate()
        lab.close(keep=bool(seen))
    return not seen


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rows", nargs="*", help="parts of the names of the rows to run; all by default")
    parser.add_argument("--writer", type=float, default=20, metavar="MIB", help="MiB a second in large writes")
    parser.add_argument("--calm", type=float, metavar="MINUTES", help="full load and no fault instead of the rows")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that everything is removed
    if options.calm:
        return 0 if stays_calm(options.calm) else 1
    chosen = [row for row in ROWS if not options.rows or any(part in row.name for part in options.rows)]
    return 0 if all([try_row(row, options.writer) for row in chosen]) else 1


if __name__ == "__main__":
    sys.exit(main())
