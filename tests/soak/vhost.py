#!/usr/bin/env python3
"""What it costs to reach an image from a virtual machine: 4 KiB random I/O on memory devices by the client itself, by a guest over vhost-user-blk (vhostload.c) and by fio over NBD on a unix socket, taking turns, and what
the vhost server does in a second when there is no cluster behind it, beside qemu-storage-daemon's device on a file in memory. Prints one table (Markdown): requests per second, median latency, processor time of all fastblock processes for each request. Takes five minutes; wants an idle machine."""

import glob
import json
import os
import shutil
import statistics
import subprocess
import tempfile
import time

from budgets import Vstart, bench
from cluster import BINARY, HERE

SECONDS = 2
ROUNDS = 3


def cpu(processes):
    """Seconds that the processes have used so far."""
    ticks = 0
    for process in processes:
        fields = open(f"/proc/{process}/stat").read().rsplit(")", 1)[1].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def by_guest(load, socket, mode, depth, queues, processes):
    before = cpu(processes)
    rate, median, _ = map(float, subprocess.run([load, socket, mode, str(depth), str(queues), str(SECONDS)], check=True, capture_output=True, text=True).stdout.split())
    return rate, median, (cpu(processes) - before) / (rate * SECONDS) * 1e6


def by_nbd(socket, mode, depth, processes):
    before = cpu(processes)
    done = subprocess.run(["fio", "--name=nbd", "--ioengine=nbd", f"--uri=nbd+unix:///vol/bench?socket={socket}", f"--rw=rand{mode}", "--bs=4k", f"--iodepth={depth}", "--size=512M", "--time_based=1",
                           f"--runtime={SECONDS}", "--norandommap=1", "--thread", "--refill_buffers", "--output-format=json"], check=True, capture_output=True, text=True).stdout
    result = json.loads(done[done.index("{"):])["jobs"][0][mode]
    return result["iops"], result["clat_ns"]["percentile"]["50.000000"] / 1000, (cpu(processes) - before) / result["total_ios"] * 1e6


def by_client(config, mode, depth):
    result = bench("rw", "vol/bench", "--rw", f"rand{mode}", "--qd", depth, "--time", SECONDS, "--core", "1", config=config)
    return result["iops"], result["lat_us"]["p50"], result["cpu_us_per_op"]


def main():
    folder = tempfile.mkdtemp(prefix="fbvhost")
    load = os.path.join(folder, "vhostload")
    subprocess.run(["cc", "-O2", "-o", load, os.path.join(HERE, "vhostload.c"), "-lpthread"], check=True)
    program = glob.glob(os.path.join(HERE, "..", "..", "artifacts", "bin", "tests", "release*", "Fastblock.Tests.dll"))
    results = {}

    def add(mode, depth, who, figures):
        results.setdefault((mode, depth), {}).setdefault(who, []).append(figures)
    with Vstart("mem") as cluster:
        by_fill = cluster.rw("randwrite", 128, "--fill", seconds=6)
        assert by_fill["iops"] > 0
        osds = cluster.pids("osd")
        for _ in range(ROUNDS):
            for mode in ("read", "write"):
                for depth in (1, 32, 128):
                    add(mode, depth, "client", by_client(cluster.config, mode, depth))
            # An image has one owner: each server has it for a while.
            socket = os.path.join(folder, "nbd")
            with subprocess.Popen([BINARY, "nbd", "vol/bench", "--listen", socket, "--config", cluster.config], stderr=subprocess.DEVNULL) as server:
                time.sleep(1)
                for mode in ("read", "write"):
                    for depth in (1, 32, 128):
                        add(mode, depth, "NBD", by_nbd(socket, mode, depth, [*osds, server.pid]))
                server.terminate()
            with subprocess.Popen([BINARY, "vhost", "--socket-dir", folder, "--config", cluster.config], stderr=subprocess.DEVNULL) as server:
                time.sleep(1)
                subprocess.run([BINARY, "vhost", "disk", "create", "disk", "vol/bench", "--socket-dir", folder], check=True, stdout=subprocess.DEVNULL)
                for mode in ("read", "write"):
                    for depth in (1, 32, 128):
                        for queues in (1, 2):
                            if depth * queues <= 128:
                                add(mode, depth * queues, f"vhost, {queues} queue{'s' * (queues - 1)}", by_guest(load, os.path.join(folder, "disk"), mode, depth, queues, [*osds, server.pid]))
                subprocess.run([BINARY, "vhost", "disk", "rm", "disk", "--socket-dir", folder], check=True, stdout=subprocess.DEVNULL)
                server.terminate()
        if program:
            # The ring alone: the same load on one thread with it and without it. With a guest and a server of their own there is more to do at once than two cores can.
            done = subprocess.run(["dotnet", program[0], "--guest", cluster.config, "vol/bench", "1", str(SECONDS), str(ROUNDS)], check=True, capture_output=True, text=True).stdout
            for line in done.splitlines():
                mode, depth, who, *figures = line.split()
                add(mode, int(depth), f"{who}, on one thread", tuple(map(float, figures)))
    if program:
        socket = os.path.join(folder, "null")
        with subprocess.Popen(["dotnet", program[0], "--null-disk", socket]) as server:
            time.sleep(2)
            for _ in range(ROUNDS + 1):  # the first one compiles
                for mode in ("read", "write"):
                    for depth in (1, 32, 128):
                        add(mode, depth, "vhost without a cluster", by_guest(load, socket, mode, depth, 1, [server.pid]))
            server.kill()
    if shutil.which("qemu-storage-daemon"):
        socket = os.path.join(folder, "daemon")
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as memory:
            memory.write(os.urandom(1 << 20) * 512)
            memory.flush()
            with subprocess.Popen(["qemu-storage-daemon", "--blockdev", f"driver=file,node-name=disk,filename={memory.name}",
                                   "--export", f"type=vhost-user-blk,id=export,node-name=disk,writable=on,addr.type=unix,addr.path={socket}"]) as server:
                time.sleep(1)
                for _ in range(ROUNDS):
                    for mode in ("read", "write"):
                        for depth in (1, 32, 128):
                            add(mode, depth, "qemu-storage-daemon, file in memory", by_guest(load, socket, mode, depth, 1, [server.pid]))
                server.kill()
    shutil.rmtree(folder)
    print("| | depth | by | IOPS | p50 us | CPU us per request |\n|---|---|---|---|---|---|")
    for (mode, depth), ways in sorted(results.items()):
        for who, runs in ways.items():
            rate, median, cost = (statistics.median(run[i] for run in runs[-ROUNDS:]) for i in range(3))
            print(f"| random {mode} | {depth} | {who} | {rate:,.0f} | {median:.1f} | {cost:.1f} |")


if __name__ == "__main__":
    main()
