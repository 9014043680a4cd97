#!/usr/bin/env python3
"""Two hosts and a tie-breaker in network namespaces, set up as in the manual; needs root and fio.

  faults     kills, power cuts, cut links and restarts, under fio --verify and a check of linearizability
  catch_up   the bytes that a returning host receives, and the size of the next backup
  grow       a third replica, under the same load as the faults

With --client, the guest's NBD servers are those of the previous release (tests/e2e/guest/released.sh).
"""

import argparse
import contextlib
import os
import random
import signal
import statistics
import struct
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from cluster import BINARY, NETLAB
from hosts import Namespace, require, say, token_of
from verified import BLOCK, Connection

MIB = 1 << 20
NAMES = ["host1", "host2", "tie", "guest"]
LONGEST_PAUSE = {"restart": 0.5, "with the leading monitor": 4.0}  # seconds; otherwise 2


class Registers:
    """One block in each of many objects. A block has one writer, which counts up. Its history is linearizable exactly
    if no read shows a number that was never written, or less than any request that had ended before it began."""

    COUNT, APART = 32, 4 * MIB

    def __init__(self) -> None:
        self.begun, self.ended = [0] * self.COUNT, [0] * self.COUNT
        self.lock = threading.Lock()
        self.failures: list[Exception] = []
        self.requests, self.longest, self.is_stopped = 0, 0.0, False

    def write(self, disk: Connection, block: int) -> int:
        self.begun[block] += 1
        began = time.monotonic()
        disk.request(block * self.APART, BLOCK, struct.pack("<Q", self.begun[block]) * (BLOCK // 8))
        self.longest = max(self.longest, time.monotonic() - began)
        return self.begun[block]

    def read(self, disk: Connection, block: int) -> int:
        least = self.ended[block]
        data = disk.request(block * self.APART, BLOCK)
        number = int.from_bytes(data[:8], "little")
        require(data == data[:8] * (BLOCK // 8) and least <= number <= self.begun[block],
                f"block {block} has {number}, not {least} to {self.begun[block]}")
        return number

    def work(self, request: Callable[[Connection, int], int], path: str, blocks: range) -> None:
        try:
            disk = Connection(path)
            while not self.is_stopped:
                block = random.choice(blocks)
                number = request(disk, block)
                with self.lock:
                    self.ended[block] = max(self.ended[block], number)
                    self.requests += 1
                time.sleep(0.04)
        except (AssertionError, OSError, RuntimeError, struct.error) as failure:
            self.failures.append(failure)

    def await_writes(self) -> None:
        """Waits until a new write of each block has ended."""
        before, deadline = list(self.begun), time.monotonic() + 60
        while any(now <= then for now, then in zip(self.ended, before)):
            require(not self.failures and time.monotonic() < deadline, self.failures or "writes do not go on")
            time.sleep(0.1)


class Site:
    def __init__(self, folder: str, lab: str, client: str) -> None:
        self.lab, self.client = lab, client
        self.hosts = [Namespace(name, folder, lab) for name in NAMES]
        self.first, self.second, self.tie, self.guest = self.hosts
        self.starts: dict[Namespace, str] = {}
        for host in self.hosts:
            host.ok("truncate -s 5G a")
            verb = "init --shards 1" if host is self.first else f"join {token_of(self.first)}"
            disks = f"{host.folder}/a" if host in self.hosts[:2] else "none"
            self.starts[host] = f"fastblock {verb} --host {host.name} --disks {disks} --yes {host.root}"
            host.ok(self.starts[host])
        self.guest.ok(f"cp {self.first.folder}/etc/fastblock/fastblock.key etc/fastblock")
        self.guest.ok("sed -i '/^.worker.$/,/^$/d' etc/fastblock/fastblock.toml")  # older clients refuse that section
        self.guest.ok("fastblock pool create vol --replicas 2")
        self.await_clean()

    def await_clean(self) -> None:
        self.guest.until("fastblock health > health.txt; grep -q HEALTH_ health.txt && ! grep -qE "
                         "'PG_|MON_DOWN|OSD_DOWN' health.txt")

    def serve(self, host: Namespace, image: str, options: str = "") -> str:
        host.ok(f"{self.client if host is self.guest else 'fastblock'} nbd vol/{image} --socket {image}.sock {options} "
                f"&> {image}.log &")
        host.until(f"test -S {image}.sock")
        return f"{host.folder}/{image}.sock"

    def create(self, image: str, size: str, options: str = "") -> str:
        self.guest.ok(f"fastblock image create vol/{image} --size {size}")
        return self.serve(self.guest, image, options)

    def net(self, verb: str, *hosts: Namespace) -> None:
        subprocess.run(["sh", NETLAB, verb, self.lab, *(host.name for host in hosts)], check=True)

    def leading_monitor(self) -> Namespace:
        address = next(mon["address"] for mon in self.guest.json("mon ls") if mon["leader"])
        return self.hosts[int(address.split(":")[0].split(".")[3]) - 1]

    def set_link(self, host: Namespace, state: str) -> None:
        """Lets the switch drop or forward all packets of a host."""
        subprocess.run(["bridge", "-n", f"{self.lab}-hub", "link", "set", "dev", f"p{self.hosts.index(host) + 1}",
                        "state", state], check=True)

    def kill(self, host: Namespace, *roles: bytes) -> None:
        for pid in host.servers():
            if Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")[1] in roles:
                os.kill(int(pid), signal.SIGKILL)

    def strike(self, fault: str, victim: Namespace) -> None:
        if fault in ("power cut", "isolation"):
            self.set_link(victim, "0")
        if fault in ("power cut", "kill"):
            self.kill(victim, b"osd", b"mon")
        if fault == "one-way cut":
            self.net("drop", victim, self.second if victim is self.first else self.first)
        if fault == "restart":
            victim.ok(f"fastblock restart {victim.root}")

    def heal(self, victim: Namespace) -> None:
        self.net("heal")
        self.set_link(victim, "3")
        victim.ok(self.starts[victim])
        self.await_clean()


@contextlib.contextmanager
def under_load(site: Site) -> Iterator[Registers]:
    """Each storage host has a reader, which would meet a deposed leader there."""
    registers, every = Registers(), range(Registers.COUNT)
    path = site.create("numbers", "128M", "--writing-connections 8" if site.client == "fastblock" else "")
    readers = [path, *(site.serve(host, "numbers", "--read-only") for host in site.hosts[:2])]
    jobs = [(registers.write, path, every[n::4]) for n in range(4)] + [(registers.read, one, every) for one in readers]
    threads = [threading.Thread(target=registers.work, args=job, daemon=True) for job in jobs]
    fio = ["fio", "--name=verify", "--ioengine=nbd", f"--uri=nbd+unix:///?socket={site.create('fio', '16M')}",
           "--rw=randwrite", "--iodepth=4", "--rate_iops=200", "--verify=crc32c", "--verify_state_save=0"]

    def verify() -> None:
        while not registers.is_stopped:
            done = subprocess.run([*fio, f"--randseed={random.getrandbits(31)}"], capture_output=True, text=True)
            if done.returncode != 0:
                registers.failures.append(RuntimeError(done.stdout + done.stderr))
                return

    threads.append(threading.Thread(target=verify, daemon=True))
    for thread in threads:
        thread.start()
    registers.await_writes()
    yield registers
    registers.is_stopped = True
    for thread in threads:
        thread.join()
    require(not registers.failures, registers.failures)
    for block in every:
        registers.read(Connection(path), block)
    say(f"{registers.requests} requests are linearizable, and fio has found no difference")


def faults(site: Site, options: argparse.Namespace) -> None:
    pauses: dict[str, list[float]] = {}
    kinds = ["kill", "one-way cut", "power cut", "isolation"]
    with under_load(site) as registers:
        for fault in ["restart"] * 4 + [kinds[n % len(kinds)] for n in range(options.faults)]:
            if site.leading_monitor() is site.tie and random.random() < 0.5:
                site.strike("kill", site.tie)
                time.sleep(1)
                site.heal(site.tie)
            victim, leader = random.choice(site.hosts[:2]), site.leading_monitor()
            registers.longest = 0
            site.strike(fault, victim)
            registers.await_writes()
            site.heal(victim)
            registers.await_writes()
            kind = "with the leading monitor" if victim is leader and fault != "restart" else fault
            pauses.setdefault(kind, []).append(registers.longest)
            say(f"{fault} of {victim.name}, {leader.name} led the monitors: {registers.longest:.2f} s")
    for kind, times in pauses.items():
        limit = LONGEST_PAUSE.get(kind, 2.0)
        say(f"{kind}: {len(times)} pauses, median {statistics.median(times):.2f} s, longest {max(times):.2f} s"
            + (f", ABOVE {limit} s" if max(times) > limit else ""))


def catch_up(site: Site, _: argparse.Namespace) -> None:
    def received() -> int:
        return int(site.second.ok("awk '/eth0/ { print $2 }' /proc/net/dev"))

    def back_up() -> int:
        site.guest.ok("fastblock backup now vol/big --to safe")
        return int(site.guest.ok("du -sb safe").split()[0])

    size, missed = 2048 * MIB, 64 * MIB
    disk = Connection(site.create("big", str(size)))
    for offset in range(0, size, 4 * MIB):
        disk.request(offset, 4 * MIB, os.urandom(4 * MIB))
    site.guest.ok(f"fastblock repo add safe {site.guest.folder}/safe")
    site.guest.ok("fastblock backup plan add vol/big --rate 1G")
    stored = back_up()
    for piece in (MIB, BLOCK):
        site.strike("kill", site.second)
        for offset in random.sample(range(0, size, piece), missed // piece):
            disk.request(offset, piece, os.urandom(piece))
        before = received()
        site.heal(site.second)
        ratio, uploaded = (received() - before) / missed, back_up() - stored
        stored += uploaded
        say(f"64 MiB in pieces of {piece}: the host receives {ratio:.2f} times that, the backup {uploaded // MIB} MiB")
        require(ratio <= 2 and uploaded <= 3.5 * missed, "that is too much")


def grow(site: Site, _: argparse.Namespace) -> None:
    refusal = site.tie.run(f"fastblock leave --yes {site.tie.root} 2>&1")[1]
    require("only with monitors on three" in refusal, refusal)
    with under_load(site) as registers:
        site.tie.ok(site.starts[site.tie].replace("none", f"{site.tie.folder}/a"))
        site.guest.ok("fastblock pool set vol --replicas 3")
        time.sleep(2)
        site.await_clean()
        site.strike("kill", site.first)
        registers.await_writes()
        require("PG_ALONE" not in site.guest.run("fastblock health")[1], "a PG has no third replica")
        site.heal(site.first)


def main() -> None:
    checks = {check.__name__: check for check in (faults, catch_up, grow)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("check", choices=checks)
    parser.add_argument("--faults", type=int, default=100)
    parser.add_argument("--client", default="fastblock")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="fb") as folder:
        os.symlink(os.path.abspath(BINARY), os.path.join(folder, "fastblock"))
        lab = subprocess.check_output(["sh", NETLAB, "up", str(os.getpid()), *NAMES], text=True).strip()
        try:
            checks[options.check](Site(folder, lab, options.client), options)
            say("passed")
        except AssertionError:
            subprocess.run("tail -n 15 */*.txt */var/log/fastblock/*", shell=True, cwd=folder, check=False)
            raise
        finally:
            subprocess.run(["sh", NETLAB, "down", lab], check=False)


if __name__ == "__main__":
    main()
