#!/usr/bin/env python3
"""A power cut of all hosts under a verifying load, after which one host stays away. Root only.

Each round gets a new cluster of three OSDs on three hosts, with 32 PGs. Each write that is under way at the cut reaches
its disk or not, by chance. The round counts the PGs that wait, runs the command that health names, and reads all
acknowledged writes back."""

import argparse
import json
import re
import signal
import time

from halves import IMAGE_MIB, Lab
from verified import FOR_LOAD, Load

DISK_MILLIS = 2
WRITER_MIB = 20
SETTLE_SECONDS = 15


def cut_power(lab: Lab) -> None:
    for disk in lab.slowfs.values():
        disk.send_signal(signal.SIGPWR)
    for server in lab.osds + lab.mons:
        lab.signal(server, signal.SIGKILL)
    for process in [*lab.slowfs.values(), *(lab.processes[server] for server in lab.osds + lab.mons)]:
        process.wait()


def start_all_but_the_last(lab: Lab) -> None:
    for mon in lab.mons:
        lab.restart(mon)
    for osd in lab.osds[:-1]:
        lab.start(osd, "osd", "--device", lab.path(osd + ".img"), "--public-address", f"{lab.address(osd)}:0")
    lab.until(lambda: lab.status().get("osds_up") == len(lab.osds) - 1, "the other OSDs to be up")


def count_inactive(lab: Lab) -> int:
    status = lab.status()
    return int(status["pgs"] - status["pgs_active"])


def advised_command(lab: Lab) -> list[str]:
    items = json.loads(lab.cli("health", "--json", check=False))["items"]
    advice = next(item["advice"] for item in items if item["code"] == "OSD_AWAITED")
    return str(re.findall(r"'fastblock (osd rm [^']*)'", advice)[0]).split()


def start_deep_load(lab: Lab, depth: int) -> None:
    lab.cli("image", "create", "vol/deep", "--size", f"{IMAGE_MIB}M")
    lab.start("bench", "bench", "rw", "vol/deep", "--rw", "randwrite", "--qd", str(depth), "--time", "10")


def try_round(depth: int) -> int:
    """Returns the number of PGs that have waited."""
    lab = Lab(slow_disks=True, network=False)
    holds = False
    try:
        lab.delay(DISK_MILLIS, tuple(lab.osds))
        lab.start_nbd("nbd", "vol/load", FOR_LOAD)
        load = Load(lab.path("nbd.sock"), IMAGE_MIB << 20, WRITER_MIB)
        start_deep_load(lab, depth)
        time.sleep(4)
        cut_power(lab)
        start_all_but_the_last(lab)
        time.sleep(SETTLE_SECONDS)
        waiting = count_inactive(lab)
        if waiting:
            lab.cli(*advised_command(lab))
            lab.until(lambda: count_inactive(lab) == 0, "all PGs to go on", seconds=30)
        load.finish()
        holds = True
        return waiting
    finally:
        lab.close(keep=not holds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--depth", type=int, default=128, help="writes of 4 KiB in flight beside the verified ones")
    options = parser.parse_args()
    for _ in range(options.rounds):
        print(f"{try_round(options.depth)} PGs have waited, and no write is lost", flush=True)


if __name__ == "__main__":
    main()
