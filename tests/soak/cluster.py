"""A cluster whose servers are child processes, each in a network namespace when root runs it; for failover.py and soak.py."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
NETLAB = os.path.join(HERE, "netlab.sh")
BINARY = os.environ.get("FASTBLOCK_BINARY") or os.path.join(HERE, "..", "..", "out", "fastblock")


class Cluster:
    """Monitors mon.0.., OSDs osd.0.. and whatever else is started with start()."""

    def __init__(self, mons, osds, size, extra=(), memory=False, network=True, settings="", shards=2, shared=False):
        """With memory the OSDs keep everything in memory; without network all of them are on loopback; settings are more TOML.

        With shared, each OSD is a host, and has a mate in its process."""
        self.mons = [f"mon.{i}" for i in range(mons)]
        self.osds = [f"osd.{i}" for i in range(osds)]
        self.mates: dict[str, str] = {f"osd.{osds + i}": osd for i, osd in enumerate(self.osds) if shared}
        self.nodes = self.mons + self.osds + list(extra)
        self.folder = tempfile.mkdtemp(prefix="fbsoak")
        self.commands = {}
        self.processes = {}
        self.memory, self.settings, self.shards = memory, settings, shards
        self.lab = None
        if network and os.geteuid() == 0 and shutil.which("nft") and shutil.which("ip"):
            self.lab = subprocess.run(["sh", NETLAB, "up", str(os.getpid()), *self.nodes], check=True,
                                      capture_output=True, text=True).stdout.strip()
        try:
            self._start_servers(size)
        except BaseException:
            self.close(keep=True)
            raise

    def _start_servers(self, size):
        addresses = ",".join(f"{self.address(mon)}:{self._port()}" for mon in self.mons)
        self.config = os.path.join(self.folder, "fastblock.toml")
        with open(self.config, "w") as file:
            file.write('[cluster]\nmons = ["%s"]\n' % addresses.replace(",", '", "') + self.settings)
        cluster = subprocess.run(["cat", "/proc/sys/kernel/random/uuid"], capture_output=True, text=True).stdout.strip()
        # Released executables lack the option, and make an open cluster by themselves.
        open_cluster = ["--auth", "optional"] if "--auth" in self.cli("mon", "mkfs", "--help") else []
        for i, mon in enumerate(self.mons):
            self.cli("mon", "mkfs", "--device", self.path(mon + ".img"), "--id", str(i), "--mons", addresses,
                     "--cluster", cluster, "--shards", str(self.shards), *open_cluster)
            self.start(mon, "mon", "--device", self.path(mon + ".img"), "--metrics", f"{self.address(mon)}:0")
        for count, osd in enumerate([*self.osds, *self.mates]):
            self.add_osd(osd, size)
            if self.memory:  # they get their numbers when they start
                self.until(lambda: self.status().get("osds_up") == count + 1, f"{osd} to be up")
        self.until(lambda: self.status().get("osds_up") == len(self.osds) + len(self.mates), "all OSDs to be up")

    def add_osd(self, name, size):
        device = f"mem:{size}" if self.memory else self.path(name + ".img")
        if not self.memory:
            self.cli("osd", "mkfs", "--device", device, "--size", size)
        node = self.mates.get(name, name)
        address = self.address(node) if node in self.nodes else "127.0.0.1"
        sharing = ["--host", node.replace(".", ""), "--shared-dir", self.path(node + ".shared")] if self.mates else []
        self.start(name, "osd", "--device", device, "--public-address", f"{address}:0", "--metrics", f"{address}:0",
                   *sharing)

    def pid(self, name: str) -> int:
        """The process that does a server's work."""
        with open(self.path(name + ".log")) as log:
            shared = re.findall(r"runs in the shared process (\d+)", log.read())
        return int(shared[-1] if shared else self.processes[name].pid)

    def runs_with_mate(self, name: str) -> bool:
        """True if a server runs, and so does the OSD that shares its process, if it has one."""
        names = [name, *(mate for mate, osd in self.mates.items() if osd == name)]
        return all(one in self.processes and self.processes[one].poll() is None for one in names)

    def metric(self, name, metric, label=""):
        """The sum over a server's shards, of those rows that have the label."""
        with open(self.path(name + ".log")) as log:
            url = re.findall(r"metrics at (\S+)", log.read())[-1]
        if self.lab:  # reached from within only
            read = "import sys, urllib.request; sys.stdout.buffer.write(urllib.request.urlopen(sys.argv[1]).read())"
            text = subprocess.run([*self.enter("hub"), sys.executable, "-c", read, url], check=True, capture_output=True, text=True).stdout
        else:
            with urllib.request.urlopen(url) as page:
                text = page.read().decode()
        lines = text.splitlines()
        return sum(float(line.rsplit(" ", 1)[1]) for line in lines if re.match(re.escape(metric) + r"[{ ]", line) and label in line)

    def run(self, command):
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(command)}: exit code {done.returncode}: {done.stderr}{done.stdout}")

    def stop(self, name):
        self.signal(name, signal.SIGTERM)
        self.processes[name].wait()

    def path(self, name):
        return os.path.join(self.folder, name)

    def address(self, node):
        return f"10.77.0.{self.nodes.index(node) + 1}" if self.lab else "127.0.0.1"

    def enter(self, node):
        """Begins a command line that runs where a node is; the hub is the operator's place."""
        return ["nsenter", f"--net=/run/netns/{self.lab}-{node}"] if self.lab else []

    def start(self, name, *arguments):
        """A server; its command is kept for restart()."""
        self.commands[name] = [*self.enter(self.mates.get(name, name)), BINARY, *arguments, "--config", self.config]
        self.restart(name)

    def restart(self, name: str) -> None:
        with open(self.path(name + ".log"), "a") as log:
            self.processes[name] = subprocess.Popen(self.commands[name], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                    start_new_session=True)

    def signal(self, name: str, number: int) -> None:
        self.processes[name].send_signal(number)

    def kill(self, name: str) -> None:
        self.signal(name, signal.SIGKILL)
        self.processes[name].wait()

    def cli(self, *arguments, check=True):
        command = [*self.enter("hub"), BINARY, *arguments, "--config", self.config]
        done = subprocess.run(command, capture_output=True, text=True)
        if check and done.returncode != 0:
            raise RuntimeError(f"{' '.join(arguments)}: exit code {done.returncode}: {done.stderr}{done.stdout}")
        return done.stdout

    def status(self):
        try:
            return json.loads(self.cli("status", "--json", "--timeout", "5"))
        except RuntimeError:
            return {}

    def is_whole(self):
        status = self.status()
        return status.get("osds_up") == len(self.osds) + len(self.mates) and status["pgs_clean"] == status["pgs"] > 0

    def until(self, reached, what, seconds=120):
        end = time.monotonic() + seconds
        while not reached():
            if time.monotonic() > end:
                raise RuntimeError(f"waited {seconds} s for {what}; logs are in {self.folder}")
            time.sleep(0.1)

    def cut(self, node: str, others: list[str], hears: bool = True, speaks: bool = True) -> None:
        """Packets between a node and the others vanish: those to it, those from it, or both."""
        for other in others:
            if hears:
                subprocess.run(["sh", NETLAB, "drop", self.lab, other, node], check=True)
            if speaks:
                subprocess.run(["sh", NETLAB, "drop", self.lab, node, other], check=True)

    def heal(self):
        if self.lab:
            subprocess.run(["sh", NETLAB, "heal", self.lab], check=True)

    def start_nbd(self, name, image, *options):
        """An export on a unix socket; returns the URI."""
        sock = self.path(name + ".sock")
        self.start(name, "nbd", image, "--listen", sock, "--take-over", "--metrics", f"{self.address(name)}:0",
                   *options)
        self.until(lambda: os.path.exists(sock), f"the export of {image}")
        return f"nbd+unix:///{image}?socket={sock}"

    def close(self, keep=False):
        for process in self.processes.values():
            if process.poll() is None:
                process.kill()
                process.wait()
        if self.lab:
            subprocess.run(["sh", NETLAB, "down", self.lab])
        if not keep:
            shutil.rmtree(self.folder)

    def _port(self):
        if self.lab:
            return 7300  # the namespace is ours alone
        with socket.socket() as free:
            free.bind(("127.0.0.1", 0))
            return free.getsockname()[1]
