#!/usr/bin/env python3
"""A cluster under verifying load, to which harm is done again and again, for hours: kill -9, SIGSTOP, and, as root, cut networks.

Three monitors, four OSDs, two exports, each with fio writing and checking what it reads; one harm at a time, and the cluster must
become whole after it. The servers that are never killed (mon.0, osd.0, nbd.0) show leaks: their memory (RSS) and descriptors
are looked at every 30 s, and after the first part of the run neither may grow. Ends with a table and 'PASSED' or 'FAILED: why'.
"""

import argparse
import os
import random
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable

from cluster import Cluster

SAMPLE_SECONDS = 30
GROWTH_MAX = 1.10
HEAP_KIB = 3072  # a managed heap takes another region of 2 MiB before its first collection, which a server that allocates little reaches after a quarter of an hour
HARM_SECONDS = 20
LONG_AWAY_SECONDS = 60  # all monitors: far beyond every timeout of OSDs and clients
STILL_SECONDS = 10  # an export that answers nothing for so long stands still


class Load:
    """fio over one export, again and again; each run writes every block of the image once and then reads all of it."""

    def __init__(self, cluster, name, rate):
        self.cluster, self.name, self.rate = cluster, name, rate
        self.runs = self.cut_short = 0
        self.disturbed = False  # its export was killed: what fio says of this run means nothing
        cluster.cli("image", "create", f"vol/{name}", "--size", "32M")
        self.uri = cluster.start_nbd(name, f"vol/{name}")
        self.begin()

    def begin(self):
        self.disturbed = False
        self.output = open(self.cluster.path(f"fio.{self.name}.out"), "w+")
        self.fio = subprocess.Popen(
            ["fio", f"--name={self.name}", "--ioengine=nbd", f"--uri={self.uri}", "--rw=randwrite", "--bs=4k", "--iodepth=8",
             "--size=32M", f"--rate_iops=,{self.rate}", "--randrepeat=0", "--verify=crc32c", "--do_verify=1", "--verify_fatal=1", "--verify_state_save=0", "--thread"],
            stdin=subprocess.DEVNULL, stdout=self.output, stderr=subprocess.STDOUT, start_new_session=True)

    def tend(self):
        """Begins the next run when one has ended; a failure is the end of everything."""
        code = self.fio.poll()
        if code is None:
            return
        if code != 0 and not self.disturbed:
            self.output.seek(0)
            raise RuntimeError(f"fio on {self.name} failed ({code}):\n{self.output.read()}")
        self.output.close()
        if code == 0:
            self.runs += 1
        else:
            self.cut_short += 1
        self.begin()

    def answered(self):
        """Commands that the export has answered: they come without a pause as long as it does."""
        return sum(self.cluster.metric(self.name, f"fastblock_nbd_{kind}_total") for kind in ("reads", "writes"))

    def stop(self):
        """fio works in a thread of its own (--thread): a process that it forked would outlive it."""
        if self.fio.poll() is None:
            os.killpg(self.fio.pid, signal.SIGKILL)
            self.fio.wait()

    def kill_export(self):
        self.disturbed = True
        self.cluster.kill(self.name)
        self.stop()  # it would ask a dead server again and again, and write a line about it each time
        time.sleep(1)
        os.unlink(self.cluster.path(self.name + ".sock"))
        self.cluster.restart(self.name)
        self.cluster.until(lambda: os.path.exists(self.cluster.path(self.name + ".sock")), f"{self.name} to be back")


class Samples:
    """RSS and descriptors over time, by server and pid."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.rows = {}
        self.next = 0

    def take(self, now):
        if now < self.next:
            return
        self.next = now + SAMPLE_SECONDS
        for name in self.cluster.nodes:
            if not self.cluster.runs_with_mate(name):
                continue  # half of a shared process would pass for its normal size, or hide a leak
            pid = self.cluster.pid(name)
            try:
                with open(f"/proc/{pid}/status") as status:
                    rss = next(int(line.split()[1]) for line in status if line.startswith("VmRSS"))
                descriptors = len(os.listdir(f"/proc/{pid}/fd"))
            except (FileNotFoundError, StopIteration):
                continue
            self.rows.setdefault((name, pid), []).append((now, rss, descriptors))

    def report(self, warmup):
        """Prints a line per process; returns what grew of those that lived for longer than the warm-up, in seconds, each from its own start."""
        grown = []
        print(f"{'server':8}{'samples':>8}{'rss, MiB: first':>17}{'warm':>8}{'last':>8}{'most':>8}{'files: warm':>13}{'last':>6}")
        for (name, _), rows in sorted(self.rows.items()):
            judged = [row for row in rows if row[0] >= rows[0][0] + warmup]
            part = max(len(judged) // 3, 1)
            begin, end = judged[:part], judged[-part:]
            line = f"{name:8}{len(rows):8}{rows[0][1] / 1024:17.1f}"
            if len(judged) < 3:
                print(line + f"{'-':>8}{rows[-1][1] / 1024:8.1f}{max(row[1] for row in rows) / 1024:8.1f}{'-':>13}{rows[-1][2]:6}")
                continue
            rss = [statistics.median(row[1] for row in rows) for rows in (begin, end)]
            # Connections come and go, and all other nodes may choose the same monitor; what leaks grows beyond that, and stays.
            files = [max(row[2] for row in begin), min(row[2] for row in end)]
            print(line + f"{rss[0] / 1024:8.1f}{rss[1] / 1024:8.1f}{max(row[1] for row in rows) / 1024:8.1f}{files[0]:13}{files[1]:6}")
            if rss[1] > max(rss[0] * GROWTH_MAX, rss[0] + HEAP_KIB):
                grown.append(f"the memory of {name} grew from {rss[0] / 1024:.1f} to {rss[1] / 1024:.1f} MiB")
            if files[1] > files[0] + len(self.cluster.nodes):
                grown.append(f"the descriptors of {name} grew from {files[0]} to {files[1]}")
        return grown


class Harm:
    """One harm after the other, drawn from a seed, so that a run can be repeated in kind if not in time."""

    def __init__(self, cluster, loads, seed):
        self.cluster, self.loads = cluster, loads
        self.random = random.Random(seed)
        self.counts = {}
        self.kinds = [self.kill, self.kill, self.all_monitors_away, self.stop, self.kill_export]
        if cluster.mates:
            self.kinds += [self.kill_shared, self.stop_mate]
        if cluster.lab:
            self.kinds += [self.isolate, self.mute_or_deaf, self.part_two]

    def do(self, wait):
        kind = self.random.choice(self.kinds)
        self.counts[kind.__name__] = self.counts.get(kind.__name__, 0) + 1
        kind(wait)

    def kill(self, wait):
        victim = self.random.choice(self.cluster.mons[1:] + self.cluster.osds[1:])
        self.cluster.kill(victim)
        wait(self.random.uniform(0, 6))
        self.cluster.restart(victim)

    def kill_shared(self, wait: Callable[[float], None]) -> None:
        pair = self.random.choice(list(self.cluster.mates.items())[1:])
        os.kill(self.cluster.pid(pair[0]), signal.SIGKILL)
        wait(self.random.uniform(0, 6))
        for osd in pair:  # they have gone on alone
            self.cluster.kill(osd)
            self.cluster.restart(osd)

    def stop_mate(self, wait: Callable[[float], None]) -> None:
        """What the mate of osd.0 leaves behind shows as a leak of osd.0."""
        mate = next(iter(self.cluster.mates))
        self.cluster.stop(mate)
        del self.cluster.processes[mate]
        wait(self.random.uniform(0, 6))
        self.cluster.restart(mate)

    def all_monitors_away(self, wait):
        """Nobody answers for the monitors: all are killed but mon.0, whose memory is watched and which stands still. The first time,
        and every third, that lasts for long."""
        first, *others = self.cluster.mons
        for mon in others:
            self.cluster.kill(mon)
        self.cluster.signal(first, signal.SIGSTOP)
        if self.counts["all_monitors_away"] % 3 == 1:
            self.lose_osd_without_monitors(wait)
        else:
            wait(self.random.uniform(0, 6))
        self.cluster.signal(first, signal.SIGCONT)
        for mon in others:
            self.cluster.restart(mon)

    def lose_osd_without_monitors(self, wait):
        """The PGs that it led have to find other leaders by themselves, or the I/O of both exports soon waits for them."""
        victim = self.random.choice(self.cluster.osds[1:])
        wait(5)
        self.cluster.kill(victim)
        wait(5)
        for _ in range(LONG_AWAY_SECONDS // STILL_SECONDS):
            before = [load.answered() for load in self.loads]
            wait(STILL_SECONDS)
            for load, count in zip(self.loads, before):
                if load.answered() == count:
                    raise RuntimeError(f"{load.name} stands still while all monitors and {victim} are away")
        self.cluster.restart(victim)

    def stop(self, wait):
        victim = self.random.choice(self.cluster.mons + self.cluster.osds)
        os.kill(self.cluster.pid(victim), signal.SIGSTOP)
        wait(self.random.uniform(0.2, 6))
        os.kill(self.cluster.pid(victim), signal.SIGCONT)

    def kill_export(self, wait):
        self.loads[1].kill_export()

    def isolate(self, wait):
        victim = self.random.choice(self.cluster.mons + self.cluster.osds)
        self.cluster.cut(victim, [node for node in self.cluster.nodes if node != victim])
        wait(self.random.uniform(0.2, 6))
        self.cluster.heal()

    def mute_or_deaf(self, wait):
        victim = self.random.choice(self.cluster.mons + self.cluster.osds)
        hears = self.random.random() < 0.5
        self.cluster.cut(victim, [node for node in self.cluster.nodes if node != victim], hears=hears, speaks=not hears)
        wait(self.random.uniform(0.2, 6))
        self.cluster.heal()

    def part_two(self, wait):
        first, second = self.random.sample(self.cluster.nodes, 2)
        self.cluster.cut(first, [second])
        wait(self.random.uniform(0.2, 6))
        self.cluster.heal()


def run(cluster, options):
    began = time.monotonic()
    cluster.cli("pool", "create", "vol", "--replicas", "3", "--pgs", "32", "--failure-domain", "host" if cluster.mates else "osd")
    cluster.until(cluster.is_whole, "all PGs to be clean")
    loads = [Load(cluster, name, options.rate) for name in ("nbd.0", "nbd.1")]
    samples = Samples(cluster)
    harm = Harm(cluster, loads, options.seed)

    def wait(seconds):
        end = time.monotonic() + seconds
        while True:
            for load in loads:
                load.tend()
            for name, process in cluster.processes.items():
                if process.poll() not in (None, -signal.SIGKILL):
                    raise RuntimeError(f"{name} ended by itself ({process.returncode}); logs are in {cluster.folder}")
            samples.take(time.monotonic())
            if time.monotonic() >= end:
                return
            time.sleep(min(0.2, max(end - time.monotonic(), 0)))

    failure = None
    try:
        while time.monotonic() - began < options.minutes * 60:
            wait(HARM_SECONDS)
            harm.do(wait)
            cluster.until(lambda: wait(0.5) or cluster.is_whole(), "the cluster to be whole again")
        wait(3)
        cluster.cli("fsck", "--compare", "--timeout", "120")
    except RuntimeError as error:
        failure = str(error)
    finally:
        for load in loads:
            load.stop()
    print("harm: " + ", ".join(f"{count} x {kind}" for kind, count in sorted(harm.counts.items())))
    print("load: " + ", ".join(f"{load.name}: {load.runs} runs verified, {load.cut_short} ended with their export" for load in loads))
    grown = samples.report(options.warmup * 60)
    if failure:
        return failure
    return "; ".join(grown)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--warmup", type=float, default=10, help="minutes of a process after which it may not grow any more")
    parser.add_argument("--rate", type=int, default=200, help="writes per second and export")
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument("--shared", action="store_true", help="eight OSDs in four shared processes")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that everything is removed
    print(f"seed {options.seed}")
    cluster = Cluster(mons=3, osds=4, size="1G", extra=["nbd.0", "nbd.1"], shared=options.shared)
    failure = "it was interrupted"
    try:
        if not cluster.lab:
            print("not root, or without ip and nft: the network is left alone")
        failure = run(cluster, options)
    finally:
        cluster.close(keep=bool(failure))
    print(f"FAILED: {failure}\nlogs are in {cluster.folder}" if failure else "PASSED")
    raise SystemExit(1 if failure else 0)


if __name__ == "__main__":
    main()
