#!/usr/bin/env python3
"""What images cost an OSD: each is opened for writing once, until one is refused or --images are done.

Prints the bytes of log and memory for each replica and each session. Fails if an image is refused before health has
warned, or if removing images does not make room again."""

import argparse
import json
import re
import time

from cluster import Cluster

MIB = 1 << 20
OSD = "osd.0"


def resident(cluster: Cluster) -> int:
    """Bytes of memory that the OSD has in use."""
    with open(f"/proc/{cluster.processes[OSD].pid}/status") as status:
        return int(re.findall(r"^RssAnon:\s+(\d+)", status.read(), re.M)[0]) * 1024


def measure(cluster: Cluster) -> tuple[float, int]:
    """Bytes of the OSD's records, and of its memory."""
    return cluster.metric(OSD, "fastblock_osd_log_record_bytes"), resident(cluster)


def write(cluster: Cluster, image: int) -> str:
    """Opens an image, and writes to its start. Returns the refusal, if there is one."""
    try:
        cluster.cli("bench", "rw", f"vol/i{image}", "--rw", "write", "--qd", "1", "--range", "16k",
                    "--time", "0.1", "--poll", "sleep", "--timeout", "120")
    except RuntimeError as failure:
        if "no free space for the records" not in str(failure):
            raise
        return str(failure).strip()
    return ""


def warning(cluster: Cluster) -> str:
    """The first line of OSD_RECORDS, if health has that code."""
    items = json.loads(cluster.cli("health", "--json", check=False)).get("items", [])
    return next((str(item["details"][0]) for item in items if item["code"] == "OSD_RECORDS"), "")


def run(cluster: Cluster, pgs: int, images: int) -> None:
    """Makes the pool and its images."""
    empty = measure(cluster)
    cluster.cli("pool", "create", "vol", "--pgs", str(pgs), "--failure-domain", "osd", "--timeout", "120")
    cluster.until(cluster.is_whole, "all PGs to be clean")
    time.sleep(3)
    idle = measure(cluster)
    print(f"a replica, with its record in the map: {(idle[0] - empty[0]) / pgs:.0f} bytes of log, "
          f"{(idle[1] - empty[1]) / pgs / 1024:.0f} KiB of memory", flush=True)
    points: list[tuple[float, int]] = []
    warned = refusal = ""
    while len(points) < images and not refusal:
        number = len(points) + 1
        cluster.cli("image", "create", f"vol/i{number}", "--size", "1G")
        refusal = write(cluster, number)
        points.append(measure(cluster))
        if not warned and not refusal and (warned := warning(cluster)):
            print(f"health warns after image {number}: {warned}", flush=True)
    # By the second half, caches are full, and the log has begun to store sessions.
    half = len(points) // 2
    sessions = half * pgs
    log, memory = (points[-1][i] - points[-1 - half][i] for i in (0, 1))
    print(f"a session: {log / sessions:.0f} bytes of log, {memory / sessions:.0f} of memory; with {len(points)} images "
          f"the OSD has {points[-1][0] / MIB:.1f} MiB of records and takes {points[-1][1] / MIB:.0f} MiB", flush=True)
    if refusal:
        print(f"image {len(points)} is refused: {refusal}", flush=True)
        for number in range(2, 2 + len(points) // 4):
            cluster.cli("image", "rm", f"vol/i{number}")
        cluster.until(lambda: not write(cluster, len(points)), "room after the removal of images", seconds=60)
        print("it opens after a quarter of the images is removed")
        if not warned:
            raise SystemExit("health has not warned")


def main() -> None:
    """Starts a monitor and three OSDs of two shards."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pgs", type=int, default=2048)
    parser.add_argument("--size", default="512M", help="of an OSD's device")
    parser.add_argument("--images", type=int, default=200)
    options = parser.parse_args()
    cluster = Cluster(mons=1, osds=3, size=options.size, network=False, settings='[osd]\npoll = "sleep"\n')
    try:
        run(cluster, options.pgs, options.images)
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
