#!/usr/bin/env python3
"""Measures a vstart cluster on this machine beside what the machine allows, both within a minute, and prints one table (Markdown):
figure, limit, what the limit was computed from, budget, and whether it was met. Takes about twelve minutes; wants an
idle machine with 12 GB of free memory.
Latencies at depth 1 are measured twice: as the machine is, and with /dev/cpu_dma_latency held at 0, which keeps idle cores awake (needs root).

With --local writes are also held against limits with the same company: four processes on the same cores that
only pass their messages on (relay.c), and three processes that write durably to one disk at the same time.

With --cores and --devices each process has a core, and each OSD a disk, that the operator names."""

import argparse
import concurrent.futures
import contextlib
import functools
import itertools
import os
import re
import shutil
import signal
import stat
import statistics
import subprocess
import sys
import tempfile
import time

import start
from cluster import BINARY, HERE, Cluster
from vstart import DEPTHS, MIB, Disks, Placed, Vstart, bench

ALONE = "the messages alone, four processes on these cores"
HEAP = ("dotnet_gc_collections_total", "dotnet_gc_heap_total_allocated_bytes_total")
ROWS = []


def median(measure, rounds=3):
    return statistics.median(measure() for _ in range(rounds))


def row(name, figure, unit, limit="", why="", budget="", met=None):
    """The budget is a text; met is None where there is none."""
    ROWS.append((name, f"{figure:,.4g} {unit}" if figure < 1000 else f"{figure:,.0f} {unit}", limit, why, budget, {True: "yes", False: "NO", None: ""}[met]))
    print(f"{name}: {ROWS[-1][1]}", file=sys.stderr)


def round_trip(cluster):
    return bench("rpc", "--bs", 64, "--qd", 1, "--time", 1, "--cores", cluster.both_ends())["lat_us"]["p50"]


def durable_write(cluster, count=1):
    """Median latency, of so many processes that write at the same time."""
    return statistics.median(result["lat_us"]["p50"] for result in cluster.disks.measure(Disks.DURABLE, count))


def write_latency(cluster, name, device, local):
    """At depth 1, each time with the limits measured just before; the round with the median ratio counts."""
    rounds = []
    for _ in range(3):
        trip = round_trip(cluster)
        disk = durable_write(cluster) if device == "file" else 0
        time.sleep(1.2)  # without a load, reactors forget within a second how they waited best
        took = cluster.rw("randwrite", 1)["lat_us"]
        rounds.append((took["p50"] / (2 * trip + disk), took, trip, disk))
    ratio, took, trip, disk = sorted(rounds, key=lambda one: one[0])[1]
    why = f"2 x {trip:.1f} (rpc)" + (f" + {disk:.0f} (durable write)" if disk else "")
    row(f"{name} p50", took["p50"], "us", f"{2 * trip + disk:.0f} us", why, "<= 1.25 x", ratio <= 1.25)
    row(f"{name} p99", took["p99"], "us", f"{took['p50']:.0f} us", "its p50", "<= 2 x", took["p99"] <= 2 * took["p50"])
    if local:
        shared, why = (durable_write(cluster, 3) + 2 * trip, "three durable writes at once + 2 round trips") \
            if device == "file" else (1e6 / relay(cluster.folder, "write", 4096, 1), ALONE)
        row(f"{name} p50", took["p50"], "us", f"{shared:.0f} us", why, "", None)


def write_latency_in_both_modes(cluster, name, device, local):
    write_latency(cluster, name, device, local)
    with contextlib.ExitStack() as held:
        try:
            held.enter_context(open("/dev/cpu_dma_latency", "wb", buffering=0)).write(bytes(4))
        except OSError as error:
            print(f"{name}: not measured with cores held awake: {error}", file=sys.stderr)
            return
        write_latency(cluster, name + ", cores held awake,", device, False)


def relay(folder, mode, size, depth):
    """Requests per second that the messages alone allow: the median over the places that the leader of a PG may have.
    Two OSDs share core 0, and the third has core 1 with the client."""
    program = os.path.join(folder, "relay")
    subprocess.run(["cc", "-O2", "-o", program, os.path.join(HERE, "relay.c")], check=True)
    return statistics.median(float(subprocess.run([program, mode, *cores, str(size), str(depth)], check=True,
                                                  capture_output=True, text=True).stdout)
                             for cores in ("010", "100", "001") for _ in range(3))


def at_depth(cluster, local):
    for mode, iops, cpu in (("randwrite", 120_000, 16), ("randread", 180_000, 8)):
        before = cluster.metrics(*HEAP)
        runs = [cluster.rw(mode, 128) for _ in range(3)]
        rate, cost = (statistics.median(run[key] for run in runs) for key in ("iops", "cpu_us_per_op"))
        limit = f"{relay(cluster.folder, mode[4:], 4096, 128):,.0f} IOPS" if local else ""
        row(f"memory, {mode} QD128", rate, "IOPS", limit, ALONE if local else "", f">= {iops:,}", rate >= iops)
        row(f"memory, {mode} QD128, processor time of all processes", cost, "us", budget=f"<= {cpu} us", met=cost <= cpu)
        collections, allocated = (now - then for now, then in zip(cluster.metrics(*HEAP), before))
        row(f"memory, {mode} QD128, garbage collections in three OSDs", collections, "", budget="0", met=collections == 0)
        row(f"memory, {mode} QD128, managed memory in three OSDs", allocated / sum(run["operations"] for run in runs), "bytes per I/O", "", "reports and heartbeats among them")


def bandwidth(cluster, name, limit, why):
    ours = median(lambda: cluster.rw("write", 16, "--bs", "128k")["mb_s"])
    row(f"{name}, 128 KiB sequential write", ours, "MB/s", f"{limit:.0f} MB/s", why, ">= 0.8 x", ours >= 0.8 * limit)
    return ours


def speed(cluster, name, mode, depth, limit, why):
    """Of three runs the one with the median rate."""
    run = sorted((cluster.rw(mode, depth, seconds=2) for _ in range(3)), key=lambda run: run["iops"])[1]
    row(name, run["iops"], f"IOPS, p99 {run['lat_us']['p99']:,.0f} us, CPU {run['cpu_us_per_op']:.1f} us",
        f"{limit:,.0f} IOPS", why)


def tails(cluster, name):
    for what, how in (("4 KiB random write QD32", ("randwrite", 32)),
                      ("128 KiB sequential write QD16", ("write", 16, "--bs", "128k"))):
        took = sorted((cluster.rw(*how)["lat_us"] for _ in range(3)), key=lambda took: took["p99"])[1]
        row(f"{name}, {what}, p99", took["p99"], "us", f"{took['p50']:,.0f} us", "its p50")


def amplification(cluster, name, budget, *how, seconds=3):
    """From one rest to the next: what a run leaves to be moved home counts."""
    before = cluster.settle()
    done = cluster.rw(*how, seconds=seconds)["bytes"]
    factor = (cluster.settle() - before) / (3 * done)
    row(f"files, bytes written per byte, {name}", factor, "x", budget=f"<= {budget}", met=factor <= budget)


def failover(cluster):
    """The slowest write while one OSD after the other is killed; each leads a third of the PGs."""
    worst = 0
    for pid in cluster.pids("osd"):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            load = pool.submit(cluster.rw, "randwrite", 32, seconds=4)
            time.sleep(2)
            os.kill(pid, signal.SIGKILL)
            worst = max(worst, load.result()["lat_us"]["max"] / 1000)
        cluster.revive()
        time.sleep(3)
    row("longest write while an OSD is killed, three times", worst, "ms", budget="< 1,000 ms", met=worst < 1000)


def start_and_memory():
    """One OSD, first with nothing, then with 1 TiB of objects, each with one block written: what it must find, and remember, does not depend on how full they are."""
    objects = 1 << 18
    cluster = Cluster(mons=1, osds=1, size="32G", extra=["nbd.0"], network=False)
    try:
        cluster.cli("pool", "create", "vol", "--replicas", "1", "--pgs", "64", "--failure-domain", "osd")
        cluster.cli("image", "create", "vol/thin", "--size", "1T")
        cluster.until(cluster.is_whole, "all PGs to be clean")
        for name, budget in (("nothing stored", 200), ("1 TiB of objects", 1000)):
            if budget > 200:
                before = cluster.metric("osd.0", "fastblock_osd_memory_bytes", 'use="objects"')
                start.fill(cluster, cluster.start_nbd("nbd.0", "vol/thin"), objects)
                cluster.stop("nbd.0")
                stored = (cluster.metric("osd.0", "fastblock_osd_memory_bytes", 'use="objects"') - before) / MIB
                row("memory for 1 TiB of objects", stored, "MiB", budget="<= 300 MiB", met=stored <= 300)
            took = median(lambda: start.again(cluster, "osd.0", signal.SIGTERM)[1])
            row(f"start of an OSD with {name}, until the monitors know it as up", took, "ms", budget=f"< {budget:,} ms", met=took < budget)
    finally:
        cluster.close()


def idle(launch):
    with launch("file", image=None, pgs=1024) as cluster:
        time.sleep(5)
        before, sent = cluster.cpu("osd"), cluster.metrics("fastblock_osd_net_frames_sent_total")[0]
        time.sleep(60)
        share = (cluster.cpu("osd") - before) / 60 / 3 * 100
        row("idle OSD with 1,024 PGs", share, "% of a core", budget="< 1 %", met=share < 1)
        row("messages that it sends", (cluster.metrics("fastblock_osd_net_frames_sent_total")[0] - sent) / 60 / 3, "per second")
        resident = max(int(re.search(r"VmRSS:\s+(\d+)", open(f"/proc/{pid}/status").read())[1]) for pid in cluster.pids("osd")) / 1024
        caches = sum(cluster.metrics(r'fastblock_osd_memory_bytes{.*use="buffers"', r'fastblock_osd_memory_bytes{.*use="checksums"')) / 3 / MIB
        row("memory of such an OSD, nothing stored", resident, "MiB", f"{64 + caches:.0f} MiB", f"64 + {caches:.0f} for buffers and checksums", "<= 1 x", resident <= 64 + caches)


def memory(launch, local):
    # The log is an eighth of the device, up to 4 GiB: one of 2 GiB is nearer to what real devices have than the 512 MiB of the default size.
    with launch("mem", size="16G") as cluster:
        cluster.rw("randwrite", 128, "--fill", seconds=20)  # a hypervisor takes its time to find memory that is touched first
        write_latency_in_both_modes(cluster, "memory, random write QD1", "mem", local)
        at_depth(cluster, local)
        tails(cluster, "memory")
    with launch("mem") as cluster:
        cluster.rw("write", 16, "--bs", "128k", "--fill", seconds=5)  # as above
        echo = bench("rpc", "--bs", "128k", "--qd", 8, "--time", 2, "--cores", cluster.both_ends())["mb_s"]
        ours = bandwidth(cluster, "memory", 2 * echo / 3, "what loopback carries both ways (rpc 128K), / 3")
        if local:
            row("memory, 128 KiB sequential write", ours, "MB/s", f"{relay(cluster.folder, 'write', 128 * 1024, 16) * 0.131072:.0f} MB/s", ALONE)


def files(launch, local):
    with launch("file") as cluster:
        amplification(cluster, "4 KiB random QD32, log not full", 1.15, "randwrite", 32, seconds=1)
        cluster.rw("write", 16, "--bs", "128k", "--fill")
        disks = cluster.disks.measure(Disks.LARGE, cluster.disks.count)
        bandwidth(cluster, "files", sum(disk["mb_s"] for disk in disks) / 3,
                  f"durable 128 KiB writes, one process for each disk ({len(disks)}), / 3")
        amplification(cluster, "128 KiB sequential", 1.05, "write", 16, "--bs", "128k")
        amplification(cluster, "4 KiB random QD32, sustained", 1.25, "randwrite", 32, seconds=30)
        write_latency_in_both_modes(cluster, "files, random write QD1", "file", local)
        failover(cluster)


def settled(launch):
    """Files whose logs have been full, so that the cleaner is at work. The limit writes as many blocks as are in flight
    in one durable request, for each replica."""
    with launch("file") as cluster:
        cluster.rw("write", 16, "--bs", "128k", "--fill")
        logs, before = cluster.metrics("fastblock_osd_log_size_bytes")[0], cluster.settle()
        while cluster.written() - before <= logs:
            cluster.rw("randwrite", 128)
        for depth in DEPTHS:
            cluster.settle()  # the disks are measured at rest
            limit = sum(result["mb_s"] for result in cluster.disks.measure(Disks.log(depth), 3)) / 3 * 1e6 / 4096
            cluster.rw("randwrite", 128)  # and the logs have to be cleaned again
            speed(cluster, f"settled files, random write QD{depth}", "randwrite", depth, limit,
                  "durable blocks/s in sequence, three at once")
        tails(cluster, "settled files")
        cluster.settle()
        for depth in DEPTHS:
            how, count = cluster.disks.read(depth)
            limit = sum(result["iops"] for result in cluster.disks.measure(how, count))
            speed(cluster, f"settled files, random read QD{depth}", "randread", depth, limit,
                  f"bench device --rw randread --qd {how[-1]}, on {count} disk{'s' * (count > 1)}")


@contextlib.contextmanager
def serving(socket, *command):
    """A server on a unix socket, for as long as it is needed."""
    with tempfile.TemporaryFile("w+") as errors, \
            subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=errors) as server:
        try:
            while not os.path.exists(socket):
                if server.poll() is not None:
                    errors.seek(0)
                    raise RuntimeError(f"{' '.join(command)}: exit code {server.returncode}: {errors.read()}")
                time.sleep(0.05)
            yield server.pid
        finally:
            server.terminate()


def nbd(launch):
    """fio over a unix socket: to an image in memory, and to qemu-nbd with a file in memory, taking turns."""
    missing = [program for program in ("fio", "qemu-nbd") if not shutil.which(program)]
    if missing:
        print(f"NBD is not measured: {' and '.join(missing)} missing", file=sys.stderr)
        return
    from vhost import by_nbd  # which imports this module
    with launch("mem") as cluster, tempfile.NamedTemporaryFile(dir="/dev/shm") as file:
        cluster.rw("randwrite", 128, "--fill", seconds=6)
        for _ in range(512):
            file.write(os.urandom(MIB))
        file.flush()
        ours, theirs = (os.path.join(cluster.folder, name) for name in ("ours", "theirs"))
        with serving(ours, BINARY, "nbd", "vol/bench", "--socket", ours, "--config", cluster.config) as server, \
                serving(theirs, "qemu-nbd", "-t", "-e", "8", "-f", "raw", "--cache=none", "--aio=io_uring",
                        "-x", "vol/bench", "-k", theirs, file.name) as other:
            for mode, depth in itertools.product(("read", "write"), DEPTHS):
                rounds = [(by_nbd(ours, mode, depth, [*cluster.pids("osd"), server]),
                           by_nbd(theirs, mode, depth, [other])) for _ in range(3)]
                (rate, *own), (limit, *peer) = (map(statistics.median, zip(*runs)) for runs in zip(*rounds))
                cells = ["IOPS, p50 {:,.0f} us, CPU {:.1f} us".format(*figures) for figures in (own, peer)]
                row(f"NBD, random {mode} QD{depth}", rate, cells[0], f"{limit:,.0f} {cells[1]}",
                    "qemu-nbd, a file in memory")


def chosen_cores(text):
    cores = text.split(",")
    for core in cores:
        # --core-mask has 64 bits.
        if not core.isdecimal() or int(core) > 63 or int(core) not in os.sched_getaffinity(0):
            raise argparse.ArgumentTypeError(f"'{core}' is no core below 64 that this process may use")
    return cores


def check_devices(devices, erase):
    """What keeps the devices from being used, or nothing."""
    if len(devices) != 3:
        return "one path for each of the three OSDs, please"
    with contextlib.ExitStack() as held:
        seen, kinds = set(), set()
        for path in devices:
            try:
                found = os.stat(path)
                is_disk = stat.S_ISBLK(found.st_mode)
                if not (is_disk and path in erase or stat.S_ISREG(found.st_mode) and found.st_size == 0):
                    return f"{path} is neither an empty file nor a block device that --erase names"
                # Nothing else may use a block device, not even as a part of another one: O_EXCL says so.
                held.callback(os.close, os.open(path, os.O_RDWR | (os.O_EXCL if is_disk else 0)))
            except OSError as error:
                return f"{path}: {error.strerror}"
            seen.add((found.st_dev, found.st_ino))
            kinds.add(is_disk)
    return "a path is there twice" if len(seen) < 3 \
        else "either files or block devices, please" if len(kinds) > 1 else None


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--local", action="store_true", help="also limits with as many processes as a write has")
    parser.add_argument("--cores", type=chosen_cores, metavar="LIST",
                        help="cores of the monitor, the three OSDs and the client, taken in turn: 2,3,4,5,6")
    parser.add_argument("--devices", type=lambda text: text.split(","), metavar="A,B,C",
                        help="a device for each OSD: empty files, or block devices that --erase names, too")
    parser.add_argument("--erase", type=lambda text: text.split(","), metavar="A,B,C", default=[],
                        help="block devices whose data may be destroyed")
    # Idle comes first: for minutes after a load the file system is busy with what was removed.
    parts = {"idle": lambda: idle(launch), "memory": lambda: memory(launch, options.local),
             "files": lambda: files(launch, options.local), "settled": lambda: settled(launch),
             "nbd": lambda: nbd(launch), "start": start_and_memory}
    parser.add_argument("--only", nargs="+", choices=parts, default=list(parts), metavar="PART",
                        help=f"some of {', '.join(parts)}")
    options = parser.parse_args()
    if options.local and (options.cores or options.devices):
        parser.error("--local is for the places that vstart chooses, not with --cores or --devices")
    if set(options.erase) - set(options.devices or []):
        parser.error("--erase: name only what --devices names")
    if options.devices and (why_not := check_devices(options.devices, options.erase)):
        parser.error(f"--devices: {why_not}")
    cores = options.cores or [str(core) for core in sorted(os.sched_getaffinity(0))]
    launch = functools.partial(Placed, cores, options.devices) if options.cores or options.devices else Vstart
    load = os.getloadavg()[0]
    try:
        for name, measure in parts.items():
            if name in options.only:
                measure()
    finally:
        for device in options.devices or []:
            if os.path.isfile(device):
                os.truncate(device, 0)
        print(f"{os.cpu_count()} cores, Linux {os.uname().release}, load before {load:.2f}\n")
        print("| | measured | limit | from | budget | met |\n|---|---|---|---|---|---|")
        for cells in ROWS:
            print(f"| {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
