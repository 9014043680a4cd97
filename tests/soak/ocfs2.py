#!/usr/bin/env python3
"""Two Linux guests write to OCFS2 on one volume, each through a vhost server of its own. One is fenced.

The other must recover the journal, go on, and find every file that either guest has reported as synced. Then
fsck.ocfs2 must find nothing. Needs QEMU and ocfs2-tools, and about three minutes.
"""

import argparse
import contextlib
import json
import re
import signal
import sys
import time

from cluster import Cluster
from guests import Guest, make_disk
from snapshot_costs import running

# Both guests use one folder, so its lock moves all the time. The console outlives a guest.
LOAD = ("cd /data; (i=0; while [ ! -e /tmp/stop ]; do i=$((i + 1)); name=$(hostname)-$i; "
        "head -c 70000 /dev/urandom > /tmp/next; dd if=/tmp/next of=$name bs=64k conv=fsync status=none || break; "
        "echo synced $(md5sum < /tmp/next) $name.; sleep 0.1; done; cd /; touch /tmp/done) > /dev/console 2>&1 &")


def synced(guest: Guest) -> set[tuple[str, str]]:
    """Returns checksums and names."""
    return set(re.findall(r"synced (\w{32}) - (node\d-\d+)\.", guest.console.read_text(errors="replace")))


def check(stack: contextlib.ExitStack, cluster: Cluster, files: int) -> None:
    cluster.cli("image", "create", "vol/shared", "--size", "1G", "--writers", "2")
    one, two = (Guest(stack, cluster, f"node{n}", "ocfs2.sh", make_disk(cluster, f"vhost{n}", "vol/shared"),
                      cluster.folder, n) for n in "12")
    for guest in one, two:
        guest.await_boot()
    one.run("mkfs.ocfs2 -q -b 4K -N 2 -J size=16M /dev/vda")
    for command in "mount.ocfs2 /dev/vda /data", LOAD:
        for guest in one, two:
            guest.run(command)
    cluster.until(lambda: min(len(synced(one)), len(synced(two))) >= files, "both guests to write", seconds=600)

    writers = json.loads(cluster.cli("image", "info", "vol/shared", "--json"))["writers"]
    print(cluster.cli("image", "fence", "vol/shared", "--writer", str(writers[1]["generation"])), end="", flush=True)
    began = time.monotonic()
    cluster.until(two.has_ended, "the fenced guest to reset itself", seconds=600)
    one.run("until dmesg | grep 'End replay journal'; do sleep 1; done")
    print(f"node1 has recovered the journal of node2 after {time.monotonic() - began:.0f} s", flush=True)
    before = len(synced(one))
    cluster.until(lambda: len(synced(one)) >= before + files, "the other guest to go on", seconds=600)

    one.run("touch /tmp/stop; until [ -e /tmp/done ]; do sleep 1; done; umount /data && ! dmesg | grep 'I/O error'")
    report = one.run("fsck.ocfs2 -fn /dev/vda")
    if "All passes succeeded" not in report or re.search(r"^\[[A-Z_]+\]", report, re.M):  # a question has such a code
        raise RuntimeError(report)
    sums = one.run("mount.ocfs2 /dev/vda /data && cd /data && md5sum node*")
    if lost := (synced(one) | synced(two)) - set(re.findall(r"(\w{32})  (\S+)", sums)):
        raise RuntimeError(f"lost or changed: {sorted(lost)}")
    print(f"fsck is clean; {len(synced(one))} files of node1 and {len(synced(two))} of node2 are as written")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--files", type=int, default=50, help="of each guest before the fence, and of one after it")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with running(0) as cluster, contextlib.ExitStack() as stack:
        check(stack, cluster, options.files)


if __name__ == "__main__":
    main()
