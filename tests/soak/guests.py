"""Emulated guests that obey shell commands, and disks of 'fastblock vhost' for them."""

import contextlib
import os
import signal
import socket
import subprocess
from pathlib import Path

from cluster import Cluster

SCRIPTS = Path(__file__).resolve().parent.parent / "e2e" / "guest"
PATIENCE_SECONDS = 900


def make_disk(cluster: Cluster, server: str, image: str) -> str:
    """Starts the vhost server of that name unless it runs. Returns the socket of a new disk."""
    folder, name = cluster.path(server), image.split("/")[1]
    if server not in cluster.processes:
        cluster.start(server, "vhost", "--socket-dir", folder, "--metrics", "127.0.0.1:0")
        cluster.until(lambda: os.path.exists(f"{folder}/rpc.sock"), "vhost to listen")
    cluster.cli("vhost", "disk", "create", name, image, "--socket-dir", folder)
    return f"{folder}/{name}"


class Guest:
    """A guest of a script in tests/e2e/guest. It ends with the stack."""

    def __init__(self, stack: contextlib.ExitStack, cluster: Cluster, name: str, script: str, *more: str,
                 **environment: str) -> None:
        orders, self.console = cluster.path(f"{name}.orders"), Path(cluster.path(f"{name}.console"))
        log = Path(cluster.path(f"{name}.log"))
        self.process = subprocess.Popen(["bash", SCRIPTS / script, orders, self.console, *more],
                                        env={**os.environ, **environment},
                                        stdin=subprocess.DEVNULL, stderr=stack.enter_context(log.open("w")))
        stack.callback(self.process.wait)
        stack.callback(self.process.send_signal, signal.SIGTERM)  # the script ends its QEMU
        self.link = stack.enter_context(socket.socket(socket.AF_UNIX))
        cluster.until(lambda: self.has_ended() or self.link.connect_ex(orders) == 0, name, PATIENCE_SECONDS)
        if self.has_ended():
            raise RuntimeError(f"{script}: exit code {self.process.returncode}: {log.read_text()}")
        self.link.settimeout(PATIENCE_SECONDS)
        self.lines = stack.enter_context(self.link.makefile(errors="replace"))

    def has_ended(self) -> bool:
        return self.process.poll() is not None

    def await_boot(self) -> None:
        self._read_up_to("ready")

    def run(self, command: str) -> str:
        """Returns the output of a line that must succeed."""
        self.link.sendall(f"{command}\n".encode())
        *output, last = self._read_up_to("<exit ")
        if last != "<exit 0>\n":
            raise RuntimeError(f"{command}: {last}{''.join(output)}see {self.console}")
        return "".join(output).strip()

    def _read_up_to(self, start: str) -> list[str]:
        lines = []
        for line in self.lines:
            lines.append(line)
            if line.startswith(start):
                return lines
        raise RuntimeError(f"the guest has ended: see {self.console}")
