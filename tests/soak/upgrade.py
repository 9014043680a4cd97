#!/usr/bin/env python3
"""Upgrades a cluster of the previous release under load, one process at a time, and introduces keys.

Three monitors and three OSDs on files. Two NBD servers, one of each release, carry the load: fio writes through
them and verifies, pass after pass. The old one is stopped before keys are required. The new one starts without a key,
finds its file after 'auth add', and works until after 'auth require'. Each load must finish a further pass after
each step, and any failed I/O ends the script with an error. In the end the replicas must be equal, and each OSD's
device must pass fsck.
While one OSD holds the cluster's level down, all other servers go back to the release once. After the upgrade, the
pools of both clients are split.
tests/e2e/guest/released.sh builds the release once; --old names another executable of it. The new one is
out/fastblock or $FASTBLOCK_BINARY."""

import argparse
import json
import os
import shutil
import subprocess
import threading

import cluster as servers
from growth import split

NEW = servers.BINARY
PREVIOUS = "0.4.0"


def export(cluster: servers.Cluster, name: str, binary: str, image: str) -> str:
    """Starts an NBD server, and returns its URI."""
    # A folder of its own: the key of the administrator will lie beside the cluster's configuration.
    folder = cluster.path(name)
    os.mkdir(folder)
    sock = os.path.join(folder, "nbd.sock")
    cluster.commands[name] = [binary, "nbd", image, "--listen", sock, "--config", shutil.copy(cluster.config, folder)]
    cluster.restart(name)
    cluster.until(lambda: os.path.exists(sock), f"the export of {image}")
    return f"nbd+unix:///{image}?socket={sock}"


def fio(uri: str, *options: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["fio", "--name=v", "--ioengine=nbd", f"--uri={uri}", "--rw=randwrite", "--bs=4k",
                           "--iodepth=4", "--size=16m", "--verify=crc32c", "--verify_fatal=1", "--verify_state_save=0",
                           *options], capture_output=True, text=True)


class Load(threading.Thread):
    """An NBD server that is never restarted, and passes of fio through it."""

    def __init__(self, cluster, name, binary, image):
        super().__init__(name=name, daemon=True)
        self.cluster, self.passes, self.failure, self.goes_on = cluster, 0, None, True
        self.key, self.uri = cluster.path(f"{name}/fastblock.key"), export(cluster, name, binary, image)
        self.start()

    def run(self):
        while self.goes_on and not self.failure:
            done = fio(self.uri, f"--randseed={self.passes + 1}")
            if done.returncode != 0:
                self.failure = done.stdout + done.stderr
            else:
                self.passes += 1

    def check(self):
        if self.failure or self.cluster.processes[self.name].poll() is not None:
            raise RuntimeError(f"the {self.name} client failed: {self.failure}; logs are in {self.cluster.folder}")

    def outlast(self, step):
        """Waits for a whole pass that began after the step."""
        wanted = self.passes + 2
        self.cluster.until(lambda: self.check() or self.passes >= wanted, f"I/O of the {self.name} client after {step}")

    def finish(self):
        self.goes_on = False
        self.join()
        self.check()
        self.cluster.stop(self.name)
        print(f"the {self.name} client: {self.passes} verified passes", flush=True)


def done(step, *loads):
    for load in loads:
        load.outlast(step)
    print(f"{step}: done under load", flush=True)


def replace(cluster: servers.Cluster, name: str, executable: str) -> None:
    cluster.stop(name)
    cluster.commands[name][0] = executable
    cluster.restart(name)
    cluster.until(cluster.is_whole, f"all PGs to be clean after {name}")


def check_devices(cluster: servers.Cluster) -> None:
    """Compares the replicas, then stops the OSDs and checks their devices."""
    cluster.until(cluster.is_whole, "all PGs to be clean")
    cluster.cli("fsck", "--compare", "--timeout", "120")
    for osd in cluster.osds:
        cluster.stop(osd)
        rows = json.loads(cluster.cli("fsck", cluster.path(osd + ".img"), "--json"))
        shards = [row for row in rows if row["kind"] == "objects"]
        if not shards or any(shard["write_once"] != "yes" for shard in shards):
            raise RuntimeError(f"{osd} does not write once: {shards}")
        scattered = sum(shard["scattered_pages"] for shard in shards)
        print(f"{osd}: sound, with {scattered} scattered pages", flush=True)


def use_closed_image(cluster: servers.Cluster, name: str, executable: str, *options: str) -> None:
    fio(export(cluster, name, executable, "old/closed"), *options).check_returncode()
    cluster.stop(name)


def released() -> str:
    script = os.path.join(servers.HERE, "..", "e2e", "guest", "released.sh")
    return subprocess.run(["bash", script, PREVIOUS], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def upgrade_from(executable: str) -> None:
    servers.BINARY = executable
    cluster = servers.Cluster(mons=3, osds=3, size="700M", network=False)
    keep = True
    try:
        for pool in ("old", "vol"):
            cluster.cli("pool", "create", pool, "--replicas", "3", "--pgs", "4", "--failure-domain", "osd")
        for image in ("old/a", "old/closed", "vol/b"):
            cluster.cli("image", "create", image, "--size", "64M")
        cluster.until(cluster.is_whole, "all PGs to be clean")
        use_closed_image(cluster, "before-upgrade", executable)
        old, new = Load(cluster, "old", executable, "old/a"), Load(cluster, "new", NEW, "vol/b")
        done("the start", old, new)
        servers.BINARY = NEW
        all_but_one = cluster.nodes[:-1]
        for name in all_but_one:
            replace(cluster, name, NEW)
            done(f"the upgrade of {name}", old, new)
        for step, binary, names in (("the downgrade", executable, all_but_one[::-1]),
                                    ("the second upgrade", NEW, cluster.nodes)):
            for name in names:
                replace(cluster, name, binary)
            done(step, old, new)
        cluster.until(lambda: "AUTH_MISSING" in cluster.cli("health", "--json", check=False), "the level to rise")
        split(cluster, "vol", 16, others=4)
        split(cluster, "old", 16, others=16)
        done("the splits", old, new)
        use_closed_image(cluster, "after-upgrade", executable, "--verify_only")
        cluster.cli("auth", "enable", "--out", cluster.path("fastblock.key"))  # where commands look
        done("auth enable", old, new)
        cluster.cli("auth", "add", "new", "--write", "vol/b", "--out", new.key)
        cluster.until(lambda: '"last_seen_ms":null' not in cluster.cli("auth", "ls", "new", "--json").replace(" ", ""),
                      "the new client to come with its key")
        done("auth add", old, new)
        old.finish()  # it has no key
        use_closed_image(cluster, "after-split", NEW, "--verify_only")
        # Refused for as long as a connection without a key is left.
        cluster.until(lambda: "required" in cluster.cli("auth", "require", check=False), "keys to be required")
        done("auth require", new)
        if cluster.cli("status", "--key", "none", "--timeout", "3", check=False):
            raise RuntimeError("a client without a key was let in")
        new.finish()
        print(cluster.cli("health").strip())
        check_devices(cluster)
        keep = False
    finally:
        cluster.close(keep=keep)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--old", metavar="FILE")
    options = parser.parse_args()
    upgrade_from(options.old or released())


if __name__ == "__main__":
    main()
