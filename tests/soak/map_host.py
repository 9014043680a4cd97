#!/usr/bin/env python3
"""A host for 'fastblock map': an emulated Debian 12 with systemd and the package. Its cluster runs outside of it.

    with map_host(linux="6.12") as host:
        host.cluster.cli("image", "create", "vol/a", "--size", "64M")
        host.run("systemctl enable --now fastblock-map && fastblock map vol/a")

As a program it runs each line of stdin in such a guest. The head of tests/e2e/guest/systemd.sh says what that has.
"""

import argparse
import contextlib
import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from cluster import BINARY, Cluster
from guests import Guest

ADDRESS = "127.0.0.77"  # the guest needs 127.0.0.1 for itself
KERNELS = ("6.1", "6.12")
PACK = Path(__file__).resolve().parents[2] / "Roles" / "Setup" / "Package" / "pack.sh"


class OuterCluster(Cluster):
    def address(self, node: str) -> str:
        return ADDRESS


class MapHost(Guest):
    """The guest 'host1'. The package and the other files are in its /opt."""

    def __init__(self, stack: contextlib.ExitStack, cluster: Cluster, linux: str, mib: int,
                 files: Sequence[str]) -> None:
        self.cluster, self.mib = cluster, mib
        subprocess.run(["sh", PACK, BINARY, "1", cluster.folder, "deb"], check=True, stdout=subprocess.DEVNULL,
                       env={**os.environ, "DPKG_DEB_OPTIONS": "-Znone"})
        super().__init__(stack, cluster, "host1", "systemd.sh", ADDRESS, "1", "1", cluster.config,
                         cluster.path("fastblock_1_amd64.deb"), *files, GUEST_LINUX=linux, GUEST_MIB=str(mib))
        self.await_boot()
        self.install()
        self.run("cp /opt/fastblock.toml /etc/fastblock/")

    def install(self) -> None:
        self.run("dpkg --force-unsafe-io --path-exclude='/usr/share/[dm][oa][cn]/*' --install /opt/fastblock_1_*.deb")

    def until(self, command: str, seconds: int = 120) -> None:
        self.run(f"SECONDS=0; until {{ {command}; }} > /run/until 2>&1; do "
                 f"[ $SECONDS -lt {seconds} ] || {{ cat /run/until; exit 1; }}; sleep 0.5; done")

    def refuses(self, command: str, text: str) -> None:
        """Runs a line that must fail, and say that text."""
        if text not in (said := self.run(f"! {{ {command}; }}")):
            raise RuntimeError(f"{command}: '{text}' is missing in: {said}")

    def write(self, path: str, *lines: str) -> None:
        self.run(f"mkdir -p {Path(path).parent} && printf '%s\\n' {shlex.join(lines)} > {path}")

    def reboot(self, command: str = "systemctl reboot") -> None:
        self.link.sendall(f"{command}; sleep infinity\n".encode())
        self.await_boot()


@contextlib.contextmanager
def map_host(linux: str = "6.1", mib: int = 512, files: Sequence[str] = ()) -> Iterator[MapHost]:
    """Starts a cluster with the pool 'vol' and a guest. After a failure their folder stays, with the journal."""
    cluster = OuterCluster(mons=1, osds=1, size="8G", network=False, shards=1, settings='[osd]\npoll = "sleep"\n')
    keep = True
    try:
        cluster.cli("pool", "create", "vol", "--replicas", "1", "--pgs", "2", "--failure-domain", "osd")
        with contextlib.ExitStack() as stack:
            host = MapHost(stack, cluster, linux, mib, files)
            try:
                yield host
            except RuntimeError:
                with contextlib.suppress(RuntimeError, OSError):
                    Path(cluster.path("host1.journal")).write_text(host.run(
                        "journalctl --no-hostname -o short-monotonic -n 200; dmesg | tail -n 60"))
                raise
        keep = False
    finally:
        cluster.close(keep=keep)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--linux", choices=KERNELS, default=KERNELS[0])
    parser.add_argument("--mib", type=int, default=512, help="memory of the guest")
    parser.add_argument("files", nargs="*", help="for /opt of the guest")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with map_host(options.linux, options.mib, options.files) as host:
        print(f"the guest is ready; its cluster has --config {host.cluster.config}", flush=True)
        for line in sys.stdin:
            try:
                print(host.run(line.strip()), flush=True)
            except RuntimeError as failure:
                print(failure, flush=True)


if __name__ == "__main__":
    main()
