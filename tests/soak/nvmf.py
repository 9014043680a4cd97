#!/usr/bin/env python3
"""What it costs to reach a volume by NVMe/TCP: 4 KiB random I/O of spdk_nvme_perf on core 1, by a gateway on core 0 without a cluster behind it (`Fastblock.Tests --ram-target`, of a Release build) and by SPDK's
target on a RAM device, taking turns; then by `fastblock nvmf` on a cluster in memory, beside the client itself and one round trip. Prints one table (Markdown): requests per second, median latency, processor time of the
server for each request, and of that the part outside of the kernel; then what each server uses while no host asks for anything. Takes eight minutes; wants an idle machine with two cores.

Needs spdk_nvme_perf and nvmf_tgt of SPDK: --spdk names their folder. Neither needs huge pages."""

import argparse
import contextlib
import glob
import json
import os
import re
import shutil
import signal
import socket
import statistics
import subprocess
import tempfile
import time

from cluster import BINARY, HERE
from vstart import DEPTHS, Vstart, bench

SECONDS = 2
WARMUP = 2  # spdk_nvme_perf looks at its admin queue once a second: its first write waits for that
ROUNDS = 3
IDLE_SECONDS = 5
MIB = 256
SPDK_NQN = "nqn.2016-06.io.spdk:ram"
RAM_NQN = "nqn.2026-01.io.fastblock:test"
NQN = "nqn.2026-01.io.fastblock:bench"
HOST = "nqn.2014-08.org.nvmexpress:uuid:00000001-1111-4111-8111-111111111111"
MODES = ("read", "write")


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def until_open(port, process):
    for _ in range(600):
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return
        if process.poll() is not None:
            raise RuntimeError(f"{process.args[0]} has ended")
        time.sleep(0.05)
    raise RuntimeError(f"{process.args[0]} does not listen")


def cpu(process):
    """Seconds that a process has used, outside of the kernel and in all."""
    fields = open(f"/proc/{process}/stat").read().rsplit(")", 1)[1].split()
    user, system = int(fields[11]), int(fields[12])
    return user / os.sysconf("SC_CLK_TCK"), (user + system) / os.sysconf("SC_CLK_TCK")


def perf(folder, port, nqn, mode, depth, server):
    before = cpu(server)
    done = subprocess.run([os.path.join(folder, "spdk_nvme_perf"), "--no-huge", "-s", "512", "-c", "0x2", "-q", str(depth), "-o", "4096", "-w", f"rand{mode}", "-t", str(SECONDS), "-a", str(WARMUP), "-L",
                           "-r", f"trtype:TCP adrfam:IPv4 traddr:127.0.0.1 trsvcid:{port} subnqn:{nqn} hostnqn:{HOST}"], capture_output=True, text=True)
    rate = re.search(r"^Total\s*:\s+([\d.]+)", done.stdout, re.M)
    median = re.search(r"^\s*50\.0+%\s*:\s+([\d.]+)us", done.stdout, re.M)
    if done.returncode != 0 or not rate or not median:
        raise RuntimeError(f"spdk_nvme_perf: exit code {done.returncode}\n{done.stdout}{done.stderr}")
    user, both = (now - then for now, then in zip(cpu(server), before))
    requests = float(rate[1]) * (SECONDS + WARMUP)
    return float(rate[1]), float(median[1]), both / requests * 1e6, user / requests * 1e6


@contextlib.contextmanager
def serving(port, *command):
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            until_open(port, server)
            yield server.pid
        finally:
            server.send_signal(signal.SIGCONT)
            server.terminate()


def spdk(folder, work, port):
    """SPDK's target on core 0."""
    settings = os.path.join(work, "spdk.json")
    address = {"trtype": "TCP", "adrfam": "IPv4", "traddr": "127.0.0.1", "trsvcid": str(port)}
    steps = {"bdev": [("bdev_malloc_create", {"name": "ram", "num_blocks": MIB * 2048, "block_size": 512})],
             "nvmf": [("nvmf_create_transport", {"trtype": "TCP"}),
                      ("nvmf_create_subsystem", {"nqn": SPDK_NQN, "allow_any_host": True, "serial_number": "1"}),
                      ("nvmf_subsystem_add_ns", {"nqn": SPDK_NQN, "namespace": {"bdev_name": "ram", "nsid": 1}}),
                      ("nvmf_subsystem_add_listener", {"nqn": SPDK_NQN, "listen_address": address})]}
    with open(settings, "w") as file:
        json.dump({"subsystems": [{"subsystem": name, "config": [{"method": method, "params": params} for method, params in calls]} for name, calls in steps.items()]}, file)
    return serving(port, os.path.join(folder, "nvmf_tgt"), "--no-huge", "-s", str(MIB + 768), "--no-pci", "-m", "0x1", "-r", os.path.join(work, "spdk.sock"), "-c", settings)


def idle(server):
    before = cpu(server)[1]
    time.sleep(IDLE_SECONDS)
    return (cpu(server)[1] - before) / IDLE_SECONDS * 100


def without_cluster(folder, work, add, rest):
    program = glob.glob(os.path.join(HERE, "..", "..", "artifacts", "bin", "tests", "release*", "Fastblock.Tests.dll"))
    if not program:
        raise SystemExit("nvmf.py: build the tests first: dotnet build tests -c Release")
    theirs, ours = free_port(), free_port()
    with spdk(folder, work, theirs) as peer, serving(ours, "dotnet", program[0], "--ram-target", str(ours), str(MIB), "0") as target:
        rest["SPDK's target"] = idle(peer)
        os.kill(peer, signal.SIGSTOP)  # it never sleeps: the core belongs to one of them at a time
        rest["gateway without a cluster"] = idle(target)
        for _ in range(ROUNDS + 1):  # the first one compiles
            for mode in MODES:
                for depth in DEPTHS:
                    add(mode, depth, "gateway without a cluster", perf(folder, ours, RAM_NQN, mode, depth, target))
                    os.kill(peer, signal.SIGCONT)
                    add(mode, depth, "SPDK's target", perf(folder, theirs, SPDK_NQN, mode, depth, peer))
                    os.kill(peer, signal.SIGSTOP)


def with_cluster(folder, add, rest):
    with Vstart("mem") as cluster:
        assert cluster.rw("randwrite", 128, "--fill", seconds=6)["iops"] > 0
        port = free_port()
        for _ in range(ROUNDS):
            trip = bench("rpc", "--bs", 64, "--qd", 1, "--time", 1, "--cores", cluster.both_ends())["lat_us"]["p50"]
            add("", 1, "one round trip (bench rpc)", (1e6 / trip, trip, 0, 0))
            for mode in MODES:
                for depth in DEPTHS:
                    run = cluster.rw(f"rand{mode}", depth, seconds=SECONDS)
                    add(mode, depth, "client, on a cluster", (run["iops"], run["lat_us"]["p50"], run["cpu_us_per_op"], 0))
            # An image has one owner: the gateway has it for a while.
            with serving(port, BINARY, "nvmf", "vol/bench", "--nqn", NQN, "--listen", f"127.0.0.1:{port}", "--core-mask", "0x1", "--config", cluster.config) as server:
                for mode in MODES:
                    for depth in DEPTHS:
                        add(mode, depth, "gateway, on a cluster", perf(folder, port, NQN, mode, depth, server))
                rest["gateway, on a cluster"] = idle(server)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--spdk", required=True, metavar="DIR", help="folder of spdk_nvme_perf and nvmf_tgt")
    parser.add_argument("--part", choices=("ram", "cluster", "all"), default="all")
    options = parser.parse_args()
    results, rest = {}, {}

    def add(mode, depth, who, figures):
        results.setdefault((mode, depth), {}).setdefault(who, []).append(figures)
    work = tempfile.mkdtemp(prefix="fbnvmf")
    try:
        if options.part != "cluster":
            without_cluster(options.spdk, work, add, rest)
        if options.part != "ram":
            with_cluster(options.spdk, add, rest)
    finally:
        shutil.rmtree(work)
    print("| 4 KiB | depth | by | IOPS | p50 us | CPU us per request | outside of the kernel |\n|---|---|---|---|---|---|---|")
    for (mode, depth), ways in sorted(results.items()):
        for who, runs in ways.items():
            rate, median, cost, user = (statistics.median(run[i] for run in runs[-ROUNDS:]) for i in range(4))
            print(f"| {f'random {mode}' if mode else ''} | {depth} | {who} | {rate:,.0f} | {median:.1f} | {f'{cost:.1f}' if cost else ''} | {f'{user:.1f}' if user else ''} |")
    print("\n| idle | % of a core |\n|---|---|")
    for who, share in rest.items():
        print(f"| {who} | {share:.1f} |")


if __name__ == "__main__":
    main()
