#!/usr/bin/env python3
"""The largest pool there may be, on six OSDs and three monitors: made, clean, and an OSD put out, without an election of the monitors.

Prints how long each step took, and what `status` said meanwhile. Fails when a monitor lost its leadership, when the pool was not clean within
--seconds, or when a new PG was said to have lost a replica."""

import argparse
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


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pgs", type=int, default=16384)
    parser.add_argument("--osds", type=int, default=6)
    parser.add_argument("--size", default="16G", help="of an OSD's device, in memory")
    parser.add_argument("--seconds", type=int, default=60, help="that the pool may take to be clean")
    parser.add_argument("--out-seconds", type=int, default=60, help="to watch after an OSD was put out")
    options = parser.parse_args()
    cluster = Cluster(mons=3, osds=options.osds, size=options.size, memory=True, network=False)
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
        notes = set()
        cluster.cli("osd", "out", "5", "--timeout", "60")
        end = time.monotonic() + options.out_seconds
        took, slowest = watch(cluster, lambda status: time.monotonic() > end or status["pgs_clean"] == options.pgs, 2 * options.out_seconds, "status", notes)
        status = cluster.status()
        print(f"{took:.1f} s after osd out: {status['pgs_clean']} clean; slowest status {slowest:.2f} s; health said {sorted(notes)}; "
              f"elections {elections(cluster) - before}", flush=True)
        keep = late or elections(cluster) != before
        if keep:
            raise SystemExit(f"not as it should be; logs are in {cluster.folder}")
    finally:
        cluster.close(keep=keep)


if __name__ == "__main__":
    main()
