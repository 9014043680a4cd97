#!/usr/bin/env python3
"""The largest pool there may be, on six OSDs and three monitors: made, clean, and an OSD put out, without an election of the monitors.

Prints how long each step took, and what `status` said meanwhile. Fails when a monitor lost its leadership, when the pool was not clean within
--seconds, when a new PG was said to have lost a replica, or when fewer than --least-moves PGs moved in a second."""

import argparse
import json
import os
import re
import time

from cluster import Cluster


def elections(cluster):
    """How often a monitor began to lead."""
    count = 0
    for mon in cluster.mons:
        with open(cluster.path(mon + ".log")) as log:
            count += len(re.findall(r"info mon: mon\.\d+ leads in term ", log.read()))
    return count


def watch(cluster, reached, seconds, what, notes):
    """Asks for the status until reached(status); returns the seconds it took and the longest answer."""
    began, slowest, told = time.monotonic(), 0, 0
    while True:
        asked = time.monotonic()
        status = cluster.status()
        now = time.monotonic()
        slowest = max(slowest, now - asked)
        notes.update(item["code"] for item in status.get("health", {}).get("items", []))
        if now - told > 5:
            told = now
            print(f"  {now - began:5.1f} s: {status.get('pgs_active')} active, {status.get('pgs_clean')} clean", flush=True)
        if status and reached(status):
            return now - began, slowest
        if now - began > seconds:
            raise SystemExit(f"{what} took more than {seconds} s; logs are in {cluster.folder}")
        time.sleep(0.2)


def turn_logs(cluster: Cluster, mib: int) -> None:
    """Writes to another pool. Once the logs have dropped the entries of an empty PG, it moves by a state transfer."""
    cluster.cli("pool", "create", "load", "--replicas", "3", "--pgs", "16", "--failure-domain", "osd")
    cluster.cli("image", "create", "load/data", "--size", "256M")
    uri = cluster.start_nbd("nbd", "load/data")
    cluster.run(["fio", "--name=turn", "--ioengine=nbd", f"--uri={uri}", "--thread", "--iodepth=8", "--rw=write",
                 "--bs=512k", f"--loops={max(1, mib // 256)}"])
    cluster.stop("nbd")


def processor_seconds(cluster: Cluster, names: list[str]) -> float:
    ticks = 0
    for name in names:
        with open(f"/proc/{cluster.processes[name].pid}/stat") as stat:
            ticks += sum(map(int, stat.read().rsplit(")", 1)[1].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def move_out(cluster: Cluster, seconds: int) -> float:
    """Puts the last OSD out, and returns the PGs that have moved in a second."""
    notes: set[str] = set()
    moved: int = json.loads(cluster.cli("df", "--json"))["osds"][-1]["pgs"]
    mons, osds = processor_seconds(cluster, cluster.mons), processor_seconds(cluster, cluster.osds)
    cluster.cli("osd", "out", str(len(cluster.osds) - 1), "--timeout", "60")
    took, slowest = watch(cluster, lambda status: status["pgs_clean"] == status["pgs"]
                          and status["recovery"]["pgs_moving"] + status["recovery"]["pgs_waiting"] == 0,
                          seconds, "the move", notes)
    print(f"{moved} replicas moved in {took:.1f} s: {moved / took:.0f} per second; slowest status {slowest:.2f} s; "
          f"health said {sorted(notes)}; processor time: monitors "
          f"{processor_seconds(cluster, cluster.mons) - mons:.1f} s, "
          f"OSDs {processor_seconds(cluster, cluster.osds) - osds:.1f} s", flush=True)
    return moved / took


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pgs", type=int, default=16384)
    parser.add_argument("--osds", type=int, default=6)
    parser.add_argument("--size", default="16G", help="of an OSD's device, in memory")
    parser.add_argument("--seconds", type=int, default=60, help="that the pool may take to be clean")
    parser.add_argument("--out-seconds", type=int, default=300, help="that the PGs of one OSD may take to move")
    parser.add_argument("--least-moves", type=int, default=200, help="per second")
    parser.add_argument("--write-mib", type=int, default=0, help="to write to another pool before the move")
    options = parser.parse_args()
    cluster = Cluster(mons=3, osds=options.osds, size=options.size, memory=True, network=False,
                      settings=os.environ.get("FASTBLOCK_SETTINGS", ""))
    keep = True
    try:
        before = elections(cluster)
        notes = set()
        began = time.monotonic()
        cluster.cli("pool", "create", "many", "--replicas", "3", "--pgs", str(options.pgs), "--failure-domain", "osd", "--timeout", "60")
        print(f"pool create: {time.monotonic() - began:.1f} s", flush=True)
        took, slowest = watch(cluster, lambda status: status["pgs_clean"] == options.pgs, 10 * options.seconds, "the new pool", notes)
        print(f"clean after {took:.1f} s; slowest status {slowest:.2f} s; health said {sorted(notes)}; elections {elections(cluster) - before}", flush=True)
        late = took > options.seconds or "OSD_LOST_DATA" in notes
        if options.write_mib > 0:
            turn_logs(cluster, options.write_mib)
        late |= move_out(cluster, options.out_seconds) < options.least_moves
        print(f"elections {elections(cluster) - before}")
        keep = late or elections(cluster) != before
        if keep:
            raise SystemExit(f"not as it should be; logs are in {cluster.folder}")
    finally:
        cluster.close(keep=keep)


if __name__ == "__main__":
    main()
