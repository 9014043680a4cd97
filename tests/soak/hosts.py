#!/usr/bin/env python3
"""The life of a cluster by init, join, restart and leave, under verified writes.

Each command is killed, later each time, and repeated until it ends by itself.

  hosts.py guests        two emulated hosts with systemd and the package
  hosts.py namespaces    hosts in network namespaces, without systemd; needs root
"""

import argparse
import json
import os
import random
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import BINARY, HERE, NETLAB

REPOSITORY = os.path.join(HERE, "..", "..")
GUEST = os.path.join(HERE, "..", "e2e", "guest")
KILLED = 128 + 9
BEGIN = time.time()


def say(text):
    print(f"{time.time() - BEGIN:6.1f} {text}", flush=True)


def require(holds, text):
    if not holds:
        raise AssertionError(text)


def at_once(work, hosts):
    with ThreadPoolExecutor(len(hosts)) as pool:
        return list(pool.map(work, hosts))


class Host:
    """A shell on a host. Its commands init, join, restart and leave get the options in root."""

    root = ""

    def ok(self, line):
        code, output = self.run(line)
        require(code == 0, f"{self.name}: {line}: exit code {code}\n{output}")
        return output

    def json(self, command):
        return json.loads(self.ok(f"fastblock {command} --json 2> /dev/null"))

    def refused(self, command, wanted, text):
        code, output = self.run(f"fastblock {command} {self.root}")
        require(code == wanted and text in output, f"{self.name}: {command}: exit code {code}\n{output}")

    def until(self, line):
        self.ok(f"end=$((SECONDS + 300)); until {line}; do [ $SECONDS -lt $end ] || exit 1; sleep 0.5; done")

    def through_kills(self, command, seconds, done=(0,)):
        """Runs a command with a growing time limit, until it ends by itself. Returns all that it has said."""
        said, kills = "", 0
        while True:
            limit = seconds * random.uniform(0.5, 1.5) if kills < self.most_kills else 0  # 0 = none
            code, output = self.run(f"timeout -s KILL {limit:.3f} fastblock {command} {self.root}")
            said += output + "\n"
            if code != KILLED:
                require(code == 0 or (kills > 0 and code in done), f"{self.name}: {command}: exit code {code}\n{said}")
                say(f"{self.name}: {command.split()[0]} has ended after {kills} kills")
                return said
            if limit > 1:
                last = [line for line in output.splitlines() if " Killed " not in line][-1:]  # the shell's note
                say(f"{self.name}: {command.split()[0]} killed after {limit:.0f} s: {''.join(last)}")
            kills, seconds = kills + 1, seconds * self.growth


class Guest(Host):
    growth, first_kill, most_kills = 2, 4, 3

    def __init__(self, number, folder, package):
        self.name = f"host{number}"
        self.sockets = "/var/lib/fastblock/vhost"
        self.wishes = "--disks free --yes" if number == 1 else "--disks /dev/vdb,/srv/osd.img --yes"
        path = os.path.join(folder, f"orders{number}")
        self.process = subprocess.Popen(["bash", os.path.join(GUEST, "systemd.sh"), path, path + ".console", folder,
                                         str(number), "3", package], stdin=subprocess.DEVNULL)
        self.orders = socket.socket(socket.AF_UNIX)
        while self.orders.connect_ex(path) != 0:
            if self.process.poll() is not None:
                sys.exit(self.process.returncode)
            time.sleep(0.2)
        self.orders.settimeout(900)
        self.lines = self.orders.makefile("r", errors="replace")

    def prepare(self):
        require(self.lines.readline().strip() == "ready", f"{self.name} has not booted")
        self.ok("dpkg --force-unsafe-io --install /opt/*.deb && truncate -s 1G /srv/osd.img")

    def run(self, line):
        self.orders.sendall(line.encode() + b"\n")
        output = []
        for got in self.lines:
            if got.startswith("<exit "):
                return int(got[6:].strip(">\r\n")), "".join(output).strip()
            output.append(got)
        raise AssertionError(f"{self.name} has ended")

    def servers(self):
        return self.ok("for unit in $(systemctl list-units --plain --no-legend --state=running 'fastblock-*' "
                       "| cut -d ' ' -f 1); do systemctl show --value -p MainPID $unit; done").split()

    def log(self):
        return self.run("journalctl --no-pager -o short-monotonic -n 60")[1]

    def close(self):
        try:
            self.orders.sendall(b"systemctl poweroff --force --force\n")
            self.process.wait(60)
        except (OSError, subprocess.TimeoutExpired):
            self.process.terminate()


class Namespace(Host):
    growth, first_kill, most_kills = 1.25, 0.02, 40

    def __init__(self, name, folder, lab):
        self.name, self.folder, self.space = name, os.path.join(folder, name), f"{lab}-{name}"
        self.sockets = f"{self.folder}/var/lib/fastblock/vhost"
        self.root = f"--root {self.folder}"
        self.wishes = f"--host {name} --disks {self.folder}/a,{self.folder}/b --yes"
        self.environment = dict(os.environ, PATH=f"{folder}:{os.environ['PATH']}",
                                FASTBLOCK_CONFIG=f"{self.folder}/etc/fastblock/fastblock.toml")
        os.mkdir(self.folder)

    def prepare(self):
        self.ok("truncate -s 1G a b")

    def run(self, line):
        done = subprocess.run(["nsenter", f"--net=/run/netns/{self.space}", "bash", "-c", line + "\nexit $?"],
                              cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True)
        return done.returncode, done.stdout.strip()

    def servers(self):
        pids = subprocess.run(["ip", "netns", "pids", self.space], capture_output=True, text=True).stdout.split()
        return [pid for pid in pids if os.path.realpath(f"/proc/{pid}/exe") == os.path.realpath(BINARY)]

    def log(self):
        return self.run("tail -n 8 var/log/fastblock/*")[1]

    def close(self):
        pass  # its processes end with the lab


def token_of(host, options=""):
    return shlex.quote(host.ok(f"fastblock token {options}"))


def found(hosts):
    first, second = hosts[:2]
    said = first.through_kills(f"init {first.wishes} --shards 1 --serve vhost", first.first_kill)
    token = shlex.quote(said.rsplit("paste this token:", 1)[1].split()[0])
    second.through_kills(f"join {token} {second.wishes}", second.first_kill)
    code, output = first.run(f"fastblock join {token} --host other --disks none --yes --root other")
    require(code == 8 and "has been used" in output, f"the token has worked twice: exit code {code}\n{output}")
    if hosts[2:]:
        at_once(lambda host: host.through_kills(f"join {token_of(first)} {host.wishes}", host.first_kill), hosts[2:])
    require(len(first.json("mon ls")) == min(3, len(hosts)), first.ok("fastblock mon ls"))
    osds = first.json("osd ls")
    require(len(osds) == sum(len(host.servers()) for host in hosts) - min(3, len(hosts)) - 1
            and all(osd["up"] for osd in osds), first.ok("fastblock osd ls"))


class Load:
    """Verified writes through the vhost server of a host, which restarts, too."""

    def __init__(self, host, domain):
        self.host = host
        host.ok(f"fastblock pool create vol --pgs 8 --failure-domain {domain} && fastblock image create vol/a --size 64M "
                "&& fastblock vhost disk create a vol/a --timeout 120")
        host.ok(f"echo 0 > load; setsid steady {host.sockets}/a $PWD/load > /dev/null 2>&1 &")
        self.goes_on()

    def goes_on(self):
        before = self.host.ok("cat load")
        require(before.isdigit(), before)
        self.host.until(f"[[ $(< load) == failed* ]] || (( $(< load) > {before} + 2 ))")
        require(self.host.ok("cat load").isdigit(), self.host.ok("cat load"))

    def finish(self):
        self.goes_on()
        rounds = self.host.ok("cat load; : > load.stop")
        self.host.until("[[ $(< load) == [a-z]* ]]")
        require(self.host.ok("cat load") == "ok", self.host.ok("cat load"))
        say(f"{rounds} rounds of verified writes, and none has failed")


def restart(hosts, load, work):
    before = at_once(lambda host: host.servers(), hosts)
    said = at_once(work, hosts)
    for host, old in zip(hosts, before):
        new = host.servers()
        require(len(new) == len(old) and not set(new) & set(old), f"{host.name}: servers {old}, then {new}")
    load.goes_on()
    return said


def leave(host, first):
    # After a kill in its last moment, the host has left already.
    host.through_kills("leave --yes", host.first_kill, done=(3,))
    require(not host.servers(), f"{host.name} still runs {host.servers()}")
    require(all(osd["host"] != host.name for osd in first.json("osd ls")), first.ok("fastblock osd ls"))
    require(f"host.{host.name} " not in first.ok("fastblock auth ls"), first.ok("fastblock auth ls"))


def reinstall(host, first):
    """A host with a monitor loses its system disk, and comes back with its OSDs."""
    osds = [osd["id"] for osd in first.json("osd ls")]
    host.ok(f"kill -9 {' '.join(host.servers())}; rm -r etc var run")
    host.refused(f"join {token_of(first)} {host.wishes}", 4, "--replace")
    host.through_kills(f"join {token_of(first, '--replace ' + host.name)} {host.wishes}", host.first_kill)
    require(osds == [osd["id"] for osd in first.json("osd ls") if osd["up"]], first.ok("fastblock osd ls"))
    require(len(first.json("mon ls")) == 3, first.ok("fastblock mon ls"))


def live(hosts):
    first, second = hosts[:2]
    at_once(lambda host: host.prepare(), hosts)
    say("the hosts are ready")
    found(hosts)
    load = Load(first, "osd" if len(hosts) < 4 else "host")
    said = restart(hosts, load, lambda host: host.ok(f"fastblock restart {host.root}"))
    require(any("has the turn" in text for text in said), "no host has waited for its turn\n" + "\n".join(said))
    say("all hosts have restarted in turn")
    restart(hosts, load, lambda host: host.through_kills("restart", 3 * host.first_kill))
    if len(hosts) > 2:
        reinstall(second, first)
    first.refused("leave --yes", 5, "cannot leave")
    leave(second, first)
    load.goes_on()
    second.ok(f"fastblock join {token_of(first)} {second.wishes} {second.root}")
    say(f"{second.name} has joined again")
    load.finish()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", choices=["guests", "namespaces"])
    parser.add_argument("--hosts", type=int, default=6, help="number of namespaces, at least 4")
    options = parser.parse_args()
    folder, hosts, lab = tempfile.mkdtemp(prefix="fb"), [], None
    try:
        if options.kind == "guests":
            version = subprocess.check_output([BINARY, "--version"], text=True).split()[1]
            subprocess.run(["sh", os.path.join(REPOSITORY, "Roles", "Setup", "Package", "pack.sh"), BINARY, version,
                            folder, "deb"], env=dict(os.environ, DEB_COMPRESSION="none"), check=True)
            package = next(os.path.join(folder, name) for name in os.listdir(folder) if name.endswith(".deb"))
            for number in (1, 2):
                hosts.append(Guest(number, folder, package))
        else:
            names = [f"host{number + 1}" for number in range(max(4, options.hosts))]
            os.symlink(os.path.abspath(BINARY), os.path.join(folder, "fastblock"))
            subprocess.run(["gcc", "-O2", "-o", os.path.join(folder, "steady"), os.path.join(GUEST, "steady.c")], check=True)
            lab = subprocess.check_output(["sh", NETLAB, "up", str(os.getpid()), *names], text=True).strip()
            hosts = [Namespace(name, folder, lab) for name in names]
        live(hosts)
        say("passed")
    except AssertionError:
        for host in hosts:
            print(f"---- {host.name}\n{host.log()}")
        raise
    finally:
        for host in hosts:
            host.close()
        if lab:
            subprocess.run(["sh", NETLAB, "down", lab], check=False)
        shutil.rmtree(folder)


if __name__ == "__main__":
    main()
