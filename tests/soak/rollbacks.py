#!/usr/bin/env python3
"""Kills the command, the monitor and the OSD in each step of a group's rollback.

A step is a message from the command to the monitor. They pass a relay, which kills before it hands the answer back.
The images that can be read must then all be old or all be rolled back. A repetition must finish the work, and the
first snapshot for undoing must have the old state.
"""

import argparse
import contextlib
import itertools
import json
import random
import re
import select
import signal
import socket
import subprocess
import sys
from pathlib import Path

from cluster import BINARY, Cluster
from snapshots import read, require
from verified import Connection

MIB = 1 << 20
WRONG_STATE = 5


def relay(client: socket.socket, monitor: socket.socket, messages: int) -> bool:
    """Passes that many messages to the monitor. Returns false if the client ends before."""
    with contextlib.suppress(ConnectionError):
        while messages > 0:
            sender = select.select([client, monitor], [], [])[0][0]
            if not (data := sender.recv(MIB)):
                return False
            (monitor if sender is client else client).sendall(data)
            messages -= sender is client
        select.select([monitor], [], [], 0.1)
    return messages == 0


class Trial:
    """A group of two images. Since its snapshot 's', both were written, one has shrunk and the other has grown."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster, self.group = cluster, f"vol/{name}"
        self.images = [f"{self.group}-a", f"{self.group}-b"]
        for image in self.images:
            cluster.cli("image", "create", image, "--size", "6M")
        cluster.cli("group", "create", self.group)
        cluster.cli("group", "add", self.group, *self.images)
        self.wanted = [self.write(image, 6) for image in self.images]
        cluster.cli("group", "snap", "create", f"{self.group}@s")
        self.old = [self.write(image, mib) for image, mib in zip(self.images, (3, 9))]

    def write(self, image: str, mib: int) -> bytes:
        self.cluster.cli("image", "resize", image, "--size", f"{mib}M", "--allow-shrink")
        self.cluster.start_nbd("nbd", image)
        guest, data = Connection(self.cluster.path("nbd.sock")), random.randbytes(mib * MIB)
        guest.request(0, len(data), data)
        self.cluster.stop("nbd")
        return data

    def command(self, *words: str) -> list[str]:
        return [BINARY, *words, "--config", self.cluster.config]

    def interrupt(self, party: str, step: int) -> int | None:
        """Returns the exit code of the rollback, or None if it has fewer steps."""
        port = int(re.findall(r':(\d+)"', Path(self.cluster.config).read_text())[0])
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.cluster.start("command", "group", "snap", "rollback", f"{self.group}@s",
                               "--mon", f"127.0.0.1:{listener.getsockname()[1]}")
            with listener.accept()[0] as client, socket.create_connection(("127.0.0.1", port)) as monitor:
                if not relay(client, monitor, step):
                    return None
                self.cluster.kill(party)
            if party != "command":
                self.cluster.restart(party)
            while self.cluster.processes["command"].poll() is None:
                if select.select([listener], [], [], 0.1)[0]:
                    with listener.accept()[0] as client, socket.socket() as monitor:
                        if monitor.connect_ex(("127.0.0.1", port)) == 0:
                            relay(client, monitor, sys.maxsize)
        return int(self.cluster.processes["command"].wait())

    def export(self, image: str) -> subprocess.CompletedProcess[bytes]:
        """Goes through a snapshot, since a killed command stays the owner."""
        done = subprocess.run(self.command("snap", "create", f"{image}@look"), capture_output=True, check=False)
        if done.returncode == 0:
            done.stdout = read(self.cluster, f"{image}@look")
            self.cluster.cli("snap", "rm", f"{image}@look", "--force")
        return done

    def states(self) -> set[str]:
        found = set()
        for image, old, wanted in zip(self.images, self.old, self.wanted):
            done = self.export(image)
            is_marked = done.returncode == WRONG_STATE and b"unfinished" in done.stderr
            is_right = done.returncode == 0 and done.stdout in (old, wanted)
            require(is_marked or is_right, f"{image} has wrong data: {done.stderr!r}")
            found.add("unfinished" if is_marked else "old" if done.stdout == old else "rolled back")
        require(not found >= {"old", "rolled back"}, f"{self.group} is half rolled back")
        return found

    def finish(self, code: int) -> None:
        if code != 0:  # the killed command owns the images for a few more seconds
            again = self.command("group", "snap", "rollback", f"{self.group}@s")
            self.cluster.until(lambda: subprocess.run(again, capture_output=True, check=False).returncode == 0,
                               "the repetition to succeed")
        require(self.states() == {"rolled back"}, f"{self.group} is not rolled back")
        for image, old in zip(self.images, self.old):
            undo = json.loads(self.cluster.cli("snap", "ls", image, "--json"))[1]["name"]
            require(read(self.cluster, f"{image}@{undo}") == old, f"{image}@{undo} has wrong data")


def main() -> None:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    for party in "command", "osd.0", "mon.0":
        cluster = Cluster(mons=1, osds=1, size="4G", network=False)
        print(f"logs are in {cluster.folder}, and stay after a failure", flush=True)
        keep = True
        try:
            cluster.cli("pool", "create", "vol", "--replicas", "1", "--pgs", "4", "--failure-domain", "osd")
            for step in itertools.count(1):
                cluster.until(cluster.is_whole, "all PGs to be clean")
                trial = Trial(cluster, f"g{step}")
                if (code := trial.interrupt(party, step)) is None:
                    require(cluster.processes["command"].wait() == 0 and step > 10, "the rollback has ended early")
                    break
                print(f"{party} killed in step {step}: exit code {code}, {sorted(trial.states())}", flush=True)
                require(code == 0 or party == "command", "the rollback has not outlived the server")
                trial.finish(code)
            keep = False
        finally:
            cluster.close(keep=keep)


if __name__ == "__main__":
    main()
