#!/usr/bin/env python3
"""The years of a cluster with keys, on hosts in network namespaces, under a verifying load. Needs root.

It grows from one host to six, and loses a disk, an address, one of two monitors, its first host, and twice all its
monitors. Each procedure takes the commands of its page of the manual, and fails if the page no longer has them."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

from cluster import BINARY, HERE, NETLAB
from verified import FOR_LOAD, Load

MANUAL = os.path.join(HERE, "..", "..", "docs", "operate")
IMAGE_BYTES = 32 << 20
WRONG_STATE = 5
BEGIN = time.monotonic()


def say(text: str) -> None:
    print(f"{time.monotonic() - BEGIN:6.1f} {text}", flush=True)


def require(holds: object, text: str) -> None:
    if not holds:
        raise AssertionError(text)


def until(what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + 180
    while not holds():
        require(time.monotonic() < end, f"waited in vain for {what}")
        time.sleep(0.3)


def manual(page: str, words: str) -> str:
    """Returns the words of a command that a page has."""
    with open(os.path.join(MANUAL, page + ".md"), encoding="utf-8") as file:
        require(words in " ".join(file.read().split()), f"{page}.md lacks '{words}'")
    return words


class Host:
    """A network namespace, and a folder with all files of the host."""

    def __init__(self, name: str, number: int, folder: str, lab: str) -> None:
        self.name, self.address = name, f"10.77.0.{number}"
        self.folder, self.space = os.path.join(folder, name), f"{lab}-{name}"
        self.config = self.path("etc/fastblock/fastblock.toml")
        os.mkdir(self.folder)

    def path(self, name: str) -> str:
        return os.path.join(self.folder, name)

    def start(self, command: str, errors: int) -> subprocess.Popen[str]:
        words = command.split()
        if words[0] in ("init", "join", "leave", "restart", "token") and "--key" not in words:
            words += ["--root", self.folder]
        settings = {"FASTBLOCK_CONFIG": self.config} if os.path.exists(self.config) else {}
        return subprocess.Popen(["nsenter", f"--net=/run/netns/{self.space}", os.path.abspath(BINARY), *words],
                                cwd=self.folder, env=dict(os.environ, HOME=self.folder, **settings), text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors)

    def run(self, command: str) -> tuple[int, str, str]:
        process = self.start(command, subprocess.PIPE)
        output, errors = process.communicate()
        return process.returncode, output.strip(), errors.strip()

    def serve(self, command: str, log: str) -> subprocess.Popen[str]:
        with open(self.path(log), "w", encoding="utf-8") as file:
            return self.start(command, file.fileno())

    def ok(self, command: str) -> str:
        code, output, errors = self.run(command)
        require(code == 0, f"{self.name}: {command}: exit code {code}\n{output}\n{errors}")
        return output

    def disks(self, *names: str) -> str:
        for name in names:
            with open(self.path(name), "wb") as file:
                file.truncate(1 << 30)
        return "--disks " + (",".join(map(self.path, names)) or "none")

    def kill(self, server: str) -> None:
        with open(self.path(f"var/log/fastblock/{server}.pid"), encoding="ascii") as file:
            pid = int(file.read().split()[0])
        os.kill(pid, signal.SIGKILL)
        until(f"the end of {server}", lambda: pid not in self.pids())

    def pids(self) -> list[int]:
        return list(map(int, subprocess.check_output(["ip", "netns", "pids", self.space], text=True).split()))

    def burn(self) -> None:
        self.power_off()
        shutil.rmtree(self.folder)

    def ip(self, line: str) -> None:
        subprocess.run(["ip", "-n", self.space, *line.split()], check=True)

    def power_off(self) -> None:
        for pid in self.pids():
            os.kill(pid, signal.SIGKILL)
        until("the servers to end", lambda: not self.pids())

    def move(self, address: str = "") -> None:
        self.ip(f"address del {self.address}/24 dev eth0")
        self.address = address or f"10.77.0.{int(self.address.split('.')[3]) + 100}"
        self.ip(f"address add {self.address}/24 dev eth0")

    def lose_monitor(self) -> None:
        self.kill("mon")
        # The kernel ends the ring of a process, and with it the listening socket, a moment after the process.
        listening = ["ss", "--net", self.space, "-Hltn", "sport", "=", ":7300"]
        until("the monitor's port to close", lambda: not subprocess.check_output(listening))
        os.remove(self.path("var/lib/fastblock/mon.img"))


class Years:
    """The operator works at a desk, which is no host of the cluster. The client runs there, too."""

    def __init__(self, desk: Host, stolen: Host, sleeper: Host, hosts: list[Host]) -> None:
        self.desk, self.stolen, self.sleeper, self.hosts = desk, stolen, sleeper, hosts

    def admin(self, command: str) -> str:
        return self.desk.ok(f"{command} --key admin.key")

    def ask(self, command: str) -> Any:
        return json.loads(self.admin(f"{command} --json"))

    def health(self) -> str:
        return self.desk.run("health --key admin.key")[1]

    def refresh(self, host: Host) -> None:
        self.admin(f"{manual('monitors', 'auth refresh')} admin.key vm1.key --mon {host.address}")

    def join(self, host: Host, *disks: str, token: str = "token") -> None:
        host.ok(f"join {self.admin(token)} --host {host.name} {host.disks(*disks)} --yes")

    def settle(self, step: str, monitors: int) -> None:
        def is_done() -> bool:
            pool = self.ask("pool ls")[0]
            return all(pg["state"] == "clean" and len(pg["members"]) == pool["replicas"] for pg in self.ask("pg ls"))

        until(f"clean PGs after: {step}", is_done)
        until(f"{monitors} monitors after: {step}",
              lambda: [mon["in_quorum"] for mon in self.ask("mon ls")] == [True] * monitors)
        until(f"HEALTH_OK after: {step}", lambda: self.health().startswith("HEALTH_OK"))
        say(step)

    def remove_host(self, host: Host, options: str = "") -> None:
        command = f"{manual('deploy', 'host rm')} {host.name} {options} --key admin.key"
        until(f"the removal of {host.name}", lambda: self.desk.run(command)[0] != WRONG_STATE)
        require(all(one["name"] != host.name for one in self.ask("host ls")), self.admin("host ls"))

    def found(self) -> Load:
        first = self.hosts[0]
        first.ok(f"init --host {first.name} {first.disks('a', 'b', 'c')} --shards 1 --yes")
        shutil.copy(first.path("etc/fastblock/fastblock.key"), self.desk.path("admin.key"))
        self.admin("pool create vol --replicas 1 --pgs 8 --failure-domain osd")
        self.admin(f"image create vol/vm1 --size {IMAGE_BYTES}")
        self.admin(manual("access", "auth add vm1 --write vol/vm1"))
        self.desk.serve(f"nbd vol/vm1 --socket nbd.sock --key vm1.key {FOR_LOAD}", "nbd.log")
        until("the export", lambda: os.path.exists(self.desk.path("nbd.sock")))
        return Load(self.desk.path("nbd.sock"), IMAGE_BYTES, writer_mib=1)

    def add_replicas(self) -> None:
        self.admin(manual("osds", "pool set vol --replicas 3"))
        self.settle("one host, three replicas", 1)

    def lose_one_of_two_monitors(self) -> None:
        first, second = self.hosts[:2]
        self.join(second)
        code, _, errors = first.run(manual("recover", "mon alone --force"))
        require(code == WRONG_STATE and "have a leader" in errors, errors)
        second.burn()
        require(first.run("mon alone")[0] == WRONG_STATE, "went on alone without --force")
        until("the advice", lambda: "mon alone" in first.run("status --timeout 2")[2])
        first.ok("mon alone --force")
        self.remove_host(second)
        self.settle("one of two monitors is lost", 1)

    def spread_over_hosts(self) -> None:
        for host in self.hosts[2:4]:
            self.join(host, "a")
        until("the note", lambda: "POOL_COULD_BE_SAFER" in self.health())
        self.admin(manual("osds", "pool set vol --replicas 3 --failure-domain host"))
        host_of = {osd["id"]: osd["host"] for osd in self.ask("osd ls")}
        until("replicas on three hosts",
              lambda: all(len({host_of[osd] for osd in pg["members"]}) == 3 for pg in self.ask("pg ls")))
        self.settle("three hosts", 3)
        require("COULD_BE_SAFER" not in self.health(), self.health())

    def replace_disk(self) -> None:
        host = self.hosts[2]
        old = next(osd["id"] for osd in self.ask("osd ls") if osd["path"] == host.path("a"))
        host.kill(f"osd.{old}")
        os.remove(host.path("a"))
        said = host.ok(f"join {host.disks('a')} --yes")
        require(said.count("osd.") == 1, said)
        self.admin(f"{manual('osds', 'osd out')} {old}")
        until("the removal of the old OSD", lambda: self.desk.run(f"osd rm {old} --key admin.key")[0] == 0)
        self.admin("auth rights host." + host.name + " --may host")
        host.ok("restart")
        require(not os.path.exists(host.path(f"etc/fastblock/osd-{old}.env")), "the host knows the old OSD")
        self.settle("a disk is replaced", 3)

    def change_address(self) -> None:
        host = self.hosts[3]
        host.move()
        host.ok("join --disks none --yes")
        self.settle("a host has a new address", 3)
        require(any(mon["host"] == host.name and mon["address"].startswith(host.address) for mon in self.ask("mon ls")),
                self.admin("mon ls"))

    def grow(self) -> None:
        for host in self.hosts[4:]:
            self.join(host, "a")
        self.settle("six hosts", 3)

    def remove_stolen_host(self) -> None:
        host, token = self.stolen, "a-new-token-for-the-metrics"
        for other in self.hosts[:1] + self.hosts[2:]:
            with open(other.path("etc/fastblock/metrics.token"), "w", encoding="ascii") as file:
                file.write(token)
        host.ok(f"join {self.admin('token')} --host {host.name} {host.disks('a')} --serve nvmf --yes")
        with open(host.path("etc/fastblock/metrics.token"), encoding="ascii") as file:
            require(file.read().strip() == token, "the replaced token for the metrics has come back")
        for command in "image create vol/db --size 1M", "subsystem create db", "subsystem add db vol/db":
            self.admin(command)
        self.admin("pool create other --pgs 1")
        said = self.desk.run(f"auth rights host.{host.name} --may host --write other --key admin.key")[2]
        require("may not write to all volumes" in said, said)
        host.ok("host ls")
        self.admin("subsystem rm db --force")
        require(self.desk.run(f"host rm {host.name} --force --key admin.key")[0] == WRONG_STATE, "removed, though up")
        self.remove_host(host, manual("access", "--running"))
        self.settle("a stolen host is removed while it runs", 3)
        host.burn()

    def switch_host_off(self) -> None:
        self.join(self.sleeper, "a")
        self.admin(f"osd out {next(osd['id'] for osd in self.ask('osd ls') if osd['host'] == self.sleeper.name)}")
        self.settle("a host is emptied", 3)
        self.sleeper.power_off()

    def switch_host_on(self) -> None:
        self.sleeper.ok(f"{manual('monitors', 'join --mon')} {self.hosts[4].address} --yes --timeout 60 "
                        f"--disks {self.sleeper.path('a')}")
        self.sleeper.ok("leave --yes")
        self.settle("a host was off while all monitors changed", 3)

    def lose_first_host(self) -> None:
        first, other = self.hosts[0], self.hosts[2]
        first.burn()
        os.remove(self.desk.path("admin.key"))
        require("auth recover" in other.run("token")[2], "the refusal does not name the way out")
        other.ok(f"{manual('access', 'auth recover')} --out {self.desk.path('admin.key')}")
        until("the monitors to miss the host", lambda: self.ask("host ls")[0]["state"] == "down")
        self.remove_host(first)
        self.join(self.hosts[4])
        self.settle("the first host is lost, with the administrator's key", 3)

    def replace_first_hosts(self) -> None:
        last = self.hosts[6]
        for old in self.hosts[2:4]:
            old.ok("leave --yes")
            self.refresh(self.hosts[4])
            if old is self.hosts[2]:
                self.join(self.hosts[5])
        last.ok("status")  # its list has followed, without a monitor of its own
        self.join(last)
        self.settle("all first hosts are replaced", 3)

    def restore_monitors(self) -> None:
        heir, *others = self.hosts[4:]
        self.admin(f"{manual('monitors', 'mon backup')} {heir.path('monitors.backup')}")
        self.admin("image create vol/later --size 1M")
        self.admin("auth add deputy --may admin")
        heir.ok(f"join {heir.disks('later')} --yes")
        time.sleep(12)  # OSDs store the map
        heir.lose_monitor()
        require(heir.run("mon restore monitors.backup")[0] == WRONG_STATE, "restored beside monitors that run")
        for host in others:
            host.lose_monitor()
        heir.ok(manual("recover", "mon restore monitors.backup"))
        heir.run("restart")  # fails: the store is old
        preview = self.admin(manual("recover", "mon recover --force --check"))
        require("vol/later" in preview and "ADMINISTRATOR deputy" in preview, preview)
        self.admin(manual("recover", "mon recover --force"))
        self.admin("image info vol/later")
        heir.ok("join --disks none --yes")
        for host in others:
            self.join(host, token=f"{manual('deploy', 'token --replace')} {host.name}")
        self.settle("all monitors are restored from a backup", 3)

    def make_monitors_anew(self) -> None:
        heir = self.hosts[4]
        for host in self.hosts[4:]:
            host.lose_monitor()
        store = heir.path("var/lib/fastblock/mon.img")
        mkfs = manual("recover", "mon mkfs --replaces")
        rescue = self.desk.path("rescue.key")
        heir.ok(f"{mkfs} {heir.path('etc/fastblock/host.key')} --device {store} --mons {heir.address}:7300 "
                f"--out {rescue}")
        for host in self.hosts[4:]:
            host.ok(manual("recover", "restart --force --new-monitors"))
        recover = f"{manual('recover', 'mon recover --force --key')} {rescue}"
        until("the OSDs to come", lambda: heir.run(recover)[0] == 0)
        os.remove(self.desk.path("admin.key"))
        os.rename(rescue, self.desk.path("admin.key"))
        self.refresh(heir)
        for host in self.hosts[4:]:
            self.join(host, token=f"token --replace {host.name}")
        self.settle("all monitors are made anew, without a copy", 3)
        self.desk.ok("image info vol/vm1 --key vm1.key")

    def move_all(self) -> None:
        hosts = self.hosts[4:]
        for host in hosts:
            host.move()
        mons = ",".join(host.address for host in hosts)
        joins = [host.start(f"join --disks none --yes --mon {mons}", subprocess.STDOUT) for host in hosts]
        for join in joins:
            said = join.communicate()[0]
            require(join.returncode == 0, said)
        self.refresh(hosts[0])
        self.settle("all hosts have new addresses", 3)

    def swap_addresses(self) -> None:
        hosts = self.hosts[5:]
        for host, address in zip(hosts, [host.address for host in reversed(hosts)]):
            host.power_off()
            host.move(address)
        for host in self.desk, self.hosts[4]:
            host.ip("neighbour flush all")
        for join in [host.start("join --disks none --yes", subprocess.STDOUT) for host in hosts]:
            said = join.communicate()[0]
            require(join.returncode == 0, said)
        self.settle("two hosts have swapped their addresses", 3)

    def live(self) -> None:
        load = self.found()
        for step in (self.add_replicas, self.lose_one_of_two_monitors, self.spread_over_hosts, self.replace_disk,
                     self.change_address, self.grow, self.remove_stolen_host, self.switch_host_off,
                     self.lose_first_host, self.replace_first_hosts, self.switch_host_on, self.restore_monitors,
                     self.make_monitors_anew):
            step()
            require(not any(worker.failure for worker in load.workers), str([one.failure for one in load.workers]))
        wait = load.finish()
        self.move_all()
        self.swap_addresses()
        say(f"no write is lost; the longest wait was {wait:.1f} s")


def main() -> None:
    names = [f"host{number}" for number in range(1, 8)] + ["stolen", "sleeper", "desk"]
    folder = tempfile.mkdtemp(prefix="fb")
    lab = subprocess.check_output(["sh", NETLAB, "up", str(os.getpid()), *names], text=True).strip()
    try:
        *hosts, stolen, sleeper, desk = (Host(name, number, folder, lab) for number, name in enumerate(names, 1))
        Years(desk, stolen, sleeper, hosts).live()
    except BaseException:
        print(f"the hosts' files and logs stay in {folder}")
        raise
    finally:
        subprocess.run(["sh", NETLAB, "down", lab], check=False)
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
