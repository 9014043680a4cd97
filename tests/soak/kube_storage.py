#!/usr/bin/env python3
"""Runs 'fastblock csi manifests --storage' and the Helm chart in a real Kubernetes with four nodes.

    kube_storage.py IMAGE                       all steps; IMAGE is the archive that the packages come with
    kube_storage.py IMAGE --keep RIG STEP...    these steps; the rig runs on in folder RIG until the step 'stop'

Needs what kube.py needs, and helm, gcc and qemu-nbd. The steps from 'drains' to 'dead' go on with the cluster of
'install'. kube_side_car.py stands in for the side-cars. The map pods run, but volumes come from map_stand_in.py on node
n4, so the kernel needs no NVMe. kube_map.py tries the real service in a guest.
"""

import argparse
import base64
import concurrent.futures
import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cluster import BINARY, HERE
from kube import CLAIMS, OURS, PODS, STORAGE, VOLUMES, Pod, expect, expect_refusal
from kube_nodes import DISKS, IMAGE, Nodes
from kube_rig import Failure, Json, run, run_steps, say, until

STEPS = ["chart", "install", "drains", "frozen", "upgrade", "takeover", "reinstall", "disks", "keys", "wiped", "moved",
         "grown", "dead", "founder", "woken", "hung", "helm"]
THREE = ["n1", "n2", "n3"]
SETS = "/apis/apps/v1/namespaces/fastblock/statefulsets"
BUDGET = "/apis/policy/v1/namespaces/fastblock/poddisruptionbudgets/fastblock-storage"


def pod_of(node: str) -> str:
    return f"fastblock-storage-{node}-0"


def is_ready(pod: Json) -> bool:
    return "deletionTimestamp" not in pod["metadata"] and all(c["ready"] for c in pod["status"]["containerStatuses"])


class Installation:
    """What an operator does and sees."""

    def __init__(self, folder: Path, image: Path) -> None:
        self.folder, self.kube = folder, Nodes(folder, image)

    def manifests(self, nodes: list[str], *more: str, tag: str = "1") -> str:
        return run(BINARY, "csi", "manifests", "--pool=kube", f"--image={IMAGE}:{tag}", "--registry=rig.test",
                   "--storage", f"{','.join(nodes)}=/dev/sdb", *(["--replicas=1"] if len(nodes) == 1 else []), *more)

    def apply(self, nodes: list[str], *more: str, tag: str = "1", driver: bool = False) -> str:
        """The driver's pods cost much time, so they run only where a step needs them."""
        objects = []
        for one in self.manifests(nodes, *more, tag=tag).split("\n---\n"):
            if "node-driver-registrar" in one:
                one = one.replace('path: "/run/fastblock-map"', 'path: "/run/stand-in"')
            objects.append(one.replace('path: "/lib/modules"', 'path: "/usr/lib"').replace(
                "kubernetes.io/os: linux", f"kubernetes.io/hostname: {'n4' if driver else 'none'}"))
        return self.kube.kubectl("apply", "-f-", text="\n---\n".join(objects))

    def pods(self, app: str = "storage") -> list[Json]:
        return self.kube.items(f"{OURS}/pods?labelSelector=app=fastblock-{app}")

    def pod(self, node: str) -> Any:
        return self.kube.get(f"{OURS}/pods/{pod_of(node)}")

    def uids(self, nodes: list[str]) -> list[str]:
        return [self.pod(node)["metadata"]["uid"] for node in nodes]

    def sh(self, node: str, script: str) -> str:
        return self.kube.shell_of(pod_of(node), "fastblock")(script)

    def cli(self, node: str, command: str) -> Any:
        return json.loads(self.sh(node, f"fastblock {command} --json"))

    def state(self) -> Any:
        return self.kube.get(f"{OURS}/configmaps/fastblock-state").get("data", {})

    def key(self, secret: str) -> bytes:
        return base64.b64decode(until(secret, lambda: self.kube.get(f"{OURS}/secrets/{secret}")["data"]["key"]))

    def await_ready(self, nodes: list[str], tag: str = "") -> None:
        for node in nodes:
            until(f"the pod of {node}", lambda: is_ready(pod := self.pod(node))
                  and pod["spec"]["containers"][0]["image"].endswith(tag) and self.sh(node, "fastblock node ready"))

    def await_log(self, node: str, text: str) -> None:
        until(f"'{text}' from {node}", lambda: any(
            text in log.read_text() for log in self.folder.glob(f"{node}/pods/*_{self.uids([node])[0]}/*/*.log")))

    def await_hosts(self, node: str, wanted: dict[str, tuple[int, int]]) -> None:
        """Waits for exactly these hosts, each with its number of monitors and of OSDs."""
        def check() -> bool:
            expect({host["name"]: (len(host["mons"]), len(host["osds"])) if host["state"] == "up" else "down"
                    for host in self.cli(node, "host ls")}, wanted)
            return True
        until("the hosts", check)

    def processes(self, node: str, role: str) -> list[int]:
        first, found = self.kube.nodes[node].pid(), []
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if re.match(f"[^\0]*/fastblock\0({role})\0-".encode(), (process / "cmdline").read_bytes()) \
                        and (process / "ns/net").samefile(f"/proc/{first}/ns/net"):
                    found.append(int(process.name))
        return found

    def signal(self, node: str, which: int, role: str = "node") -> None:
        for pid in self.processes(node, role):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, which)

    def kill(self, node: str) -> None:
        """A new pod starts sooner than a container that has often ended."""
        self.signal(node, signal.SIGKILL)
        self.kube.ask("DELETE", f"{OURS}/pods/{pod_of(node)}?gracePeriodSeconds=0")

    def evict(self, node: str, query: str = "?dryRun=All") -> bytes:
        return self.kube.ask("POST", f"{OURS}/pods/{pod_of(node)}/eviction{query}", {
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod_of(node)}})

    def checksums(self, node: str) -> list[str]:
        return [self.sh(node, f"fastblock image export kube/{image['name']} /tmp/raw >&2; sha256sum /tmp/raw; "
                        "rm /tmp/raw") for image in self.cli(node, "image ls kube")]

    def uninstall(self) -> None:
        """Does not wait for the pods, which would go on serving for two minutes."""
        self.kube.stop_mapper("n4")
        self.kube.ask("DELETE", OURS)
        self.kube.ask("DELETE", SETS)
        self.kube.ask("DELETE", f"{OURS}/pods?gracePeriodSeconds=0")
        for node in self.kube.nodes:
            self.signal(node, signal.SIGKILL)
        until("the end of the namespace", lambda: not self.kube.get(OURS))

    def end_workloads(self) -> None:
        self.kube.ask("DELETE", PODS)
        until("the end of the workloads", lambda: not self.kube.items(f"{STORAGE}/volumeattachments"))

    def clear(self) -> None:
        self.end_workloads()
        self.uninstall()
        for path in CLAIMS, VOLUMES:
            self.kube.ask("DELETE", path)
        self.kube.kubectl("delete", "--ignore-not-found", "-f-", text=self.manifests(THREE))
        for name, node in self.kube.nodes.items():
            if not node.pid():
                self.kube.start_node(node)
            self.kube.wipe_system(name)
            for disk in DISKS:
                run("blkdiscard", "--force", self.kube.device_of(name, disk))
        side_cars = dict(re.findall(r'image: "(rig.test/(csi-.*):.*)"', self.manifests(THREE)))
        self.kube.add_stand_ins(side_cars)

    def start_mapper(self) -> None:
        (key := self.folder / "mapper.key").touch(0o600)
        key.write_bytes(self.key("fastblock-admin"))
        self.key("fastblock-node")
        self.kube.start_mapper("n4", key, self.state()["mons"].split())

    @contextlib.contextmanager
    def load(self) -> Iterator[None]:
        """Verifies I/O on the claim, and that two nodes have their servers at all times."""
        run("gcc", "-O2", "-static", "-o", self.folder / "opt/steady", f"{HERE}/../e2e/guest/steady.c")
        pod, ended = Pod(self.kube, "n4", "data"), threading.Event()
        pod.sh("dd if=/dev/zero of=/data/load bs=1M count=1 conv=fsync; "
               "steady /data/load /dev/shm/state > /dev/null 2>&1 &")

        def watch() -> None:
            while not ended.wait(0.3):
                if len(down := [node for node in THREE if len(self.processes(node, "mon|osd")) < 2]) > 1:
                    raise Failure(f"{down} were down together")

        with concurrent.futures.ThreadPoolExecutor() as threads:
            watcher = threads.submit(watch)
            try:
                yield
            finally:
                ended.set()
            watcher.result()
        rounds = int(pod.sh("cat /dev/shm/state; touch /dev/shm/state.stop"))
        expect(until("the end of the load", lambda: pod.sh("cat /dev/shm/state").strip("0123456789")), "ok")
        say(f"  {rounds} verified writes and reads, and never two nodes down")
        pod.delete()


class Trial(Installation):
    def run_helm(self, *words: object) -> str:
        return run("env", f"HOME={self.folder}", "helm", f"--kubeconfig={self.kube.config}", "-n=fastblock", *words)

    def write_chart(self) -> Path:
        shutil.rmtree(chart := self.folder / "chart", ignore_errors=True)
        run(BINARY, "csi", "chart", chart)
        return chart

    def chart(self) -> None:
        def objects(text: str) -> list[str]:
            parts = [part.strip() for part in re.split("(?m)^---$", re.sub("(?m)^#.*\n", "", text))]
            return sorted(part for part in parts if part and "kind: Namespace" not in part)

        chart, nodes = self.write_chart(), ["1", "a.example.org", "n" * 34, "n" * 59]
        common = [f"--set=image={IMAGE}:1,registry=rig.test",
                  f"--set-json=storage={json.dumps({node: ['/dev/sdb'] for node in nodes})}"]
        self.run_helm("lint", "--strict", chart)
        self.run_helm("lint", "--strict", chart, *common)
        choices = {"snapshots=true": "--snapshots", "groupSnapshots=true": "--group-snapshots",
                   "changedBlocks=true": "--changed-blocks", "keyNamespace=keys": "--key-namespace=keys",
                   "network=10.0.0.0/8": "--network=10.0.0.0/8", "kubeletDir=/k": "--kubelet-dir=/k"}
        for chosen in (), *itertools.combinations(choices, 1), tuple(choices):
            expect(objects(self.run_helm("template", chart, *common, *[f"--set={one}" for one in chosen])),
                   objects(self.manifests(nodes, *[choices[one] for one in chosen])))
        for wrong, reason in (("storage.a={free}", "storage"), ("storage.a={file:1G},storage.b={file:1G}", "three"),
                              ("storage.a={file:1G}", "replicas=1")):
            expect_refusal(lambda: self.run_helm("template", chart, common[0], "--set", wrong), f"(?s)Error.*{reason}")

    def install(self) -> None:
        self.clear()
        began = time.monotonic()
        self.apply(THREE, driver=True)
        self.kube.create(CLAIMS, "PersistentVolumeClaim", "data", spec={
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "64Mi"}},
            "storageClassName": "fastblock"})
        pod = Pod(self.kube, "n4", "data")
        self.start_mapper()
        say(f"  the pool and the keys are there after {time.monotonic() - began:.0f} s")
        pod.write("data", "precious")
        say(f"  a pod has written after {time.monotonic() - began:.0f} s")
        self.await_ready(THREE)
        self.await_hosts("n1", dict.fromkeys(THREE, (1, 1)))
        self.kube.kubectl("-n=fastblock", "exec", pod_of("n1"), "--", "fastblock", "status")

        def versions() -> str:
            return self.kube.kubectl("get", "-n=fastblock", "pods,sts,ds,deploy,pdb,cm,secrets", "-o=custom-columns="
                                     "A:metadata.uid,B:metadata.generation,C:data,D:status..restartCount")
        before = versions()
        self.apply(THREE, driver=True)
        expect(versions() == before, True)
        self.signal("n1", signal.SIGKILL, "mon|osd")
        self.await_log("n1", "starting osd.")
        self.await_hosts("n1", dict.fromkeys(THREE, (1, 1)))
        expect(self.sh("n1", "grep -ls '^State:.Z' /proc/[0-9]*/status || true"), "")

    def drains(self) -> None:
        def drain(node: str) -> None:
            self.kube.kubectl("drain", node, "--ignore-daemonsets", "--delete-emptydir-data")
            time.sleep(10)
            expect(self.processes(node, "mon|osd"), [])
            self.kube.kubectl("uncordon", node)

        self.await_ready(THREE)
        with self.load(), concurrent.futures.ThreadPoolExecutor() as threads:
            list(threads.map(drain, THREE))
            self.await_ready(THREE)
            say("  three nodes are drained")
            self.kube.ask("DELETE", f"{OURS}/pods?labelSelector=app=fastblock-storage")
            self.await_ready(THREE)
            say("  all pods were deleted at once")

    def frozen(self) -> None:
        """A node hangs, and another one is evicted while the budget still counts the first as ready."""
        self.await_ready(THREE)
        with self.load():
            until("the budget", lambda: self.evict("n2"))
            servers = self.processes("n2", "mon|osd")
            self.signal("n1", signal.SIGSTOP, "mon|osd")
            try:
                self.evict("n2", "")
                time.sleep(45)
                expect((is_ready(self.pod("n1")), self.processes("n2", "mon|osd")), (False, servers))
                for node in "n1", "n3":
                    expect_refusal(lambda: self.evict(node), "disruption budget")
            finally:
                self.signal("n1", signal.SIGCONT, "mon|osd")
            self.await_ready(THREE)
            say("  an evicted pod has served until a frozen node was back")

    def upgrade(self) -> None:
        with self.load():
            self.apply(THREE, tag="2", driver=True)
            self.await_ready(THREE, ":2")
            until("the new map pod", lambda: [(f"{IMAGE}:2", True)] == [
                (pod["spec"]["containers"][0]["image"], is_ready(pod)) for pod in self.pods("map")])
            say("  all pods are upgraded")
            others, mapper = self.uids(THREE[1:]), self.pods("map")[0]["metadata"]["uid"]
            self.apply(THREE, tag="broken", driver=True)
            until("a failing pod", lambda: self.pod("n1")["status"]["containerStatuses"][0]["restartCount"] > 1)
            time.sleep(20)
            self.apply(THREE, tag="2", driver=True)
            self.await_ready(THREE, ":2")
            expect((self.uids(THREE[1:]), [pod["metadata"]["uid"] for pod in self.pods("map")]), (others, [mapper]))
            say("  a broken image has reached one node, and is rolled back")

    def takeover(self) -> None:
        """Map pods on all nodes get a program that waits for the old service, and then fails."""
        def change(*words: str) -> None:
            self.kube.kubectl("-n=fastblock", *words, "ds/fastblock-map")

        def patch(**pod: object) -> None:
            change("patch", "-p", json.dumps({"spec": {"template": {"spec": pod}}}))

        def settled() -> set[str]:
            change("rollout", "status")
            until("four map pods", lambda: [is_ready(pod) for pod in self.pods("map")] == [True] * 4)
            return {pod["metadata"]["uid"] for pod in self.pods("map")}

        patch(nodeSelector=None)
        good, script = settled(), "trap exit TERM; flock /var/lib/fastblock-map/machine true & wait; false"
        patch(containers=[{"name": "fastblock", "command": ["sh", "-c", script]}])
        until("a failing map pod", lambda: any(
            pod["status"]["containerStatuses"][0]["restartCount"] for pod in self.pods("map")))
        time.sleep(75)
        change("rollout", "undo")
        expect(len(good & settled()), 3)
        say("  a map service that fails after the takeover has reached one node, and is rolled back")

    def reinstall(self) -> None:
        self.end_workloads()
        sums, key = self.checksums("n1"), self.key("fastblock-node")
        self.kube.stop_mapper("n4")
        self.kube.kubectl("delete", "-f-", text=self.manifests(THREE))
        for node in THREE:
            self.kube.stop_node(node)
        self.apply([*THREE, "n4"])
        self.await_log("n4", "n1 has not reported yet")
        self.apply(["n4"])
        self.await_log("n4", "the PersistentVolume")
        expect(self.state(), {"node.n4": "is blank"})
        say("  without the old nodes, a blank one founds nothing")
        self.kube.ask("DELETE", f"{SETS}/fastblock-storage-n3")
        self.kill("n3")
        self.apply(["n1", "n2", "absent"])
        for node in "n4", "absent":
            self.kube.ask("DELETE", f"{SETS}/fastblock-storage-{node}")
        self.kill("n4")
        for node in THREE:
            self.kube.start_node(self.kube.nodes[node])
        self.await_log("n1", "n3 is not listed, but still has servers")
        expect("node.n3" in self.state(), False)
        expect_refusal(lambda: self.sh("n1", "fastblock node ready"), "n3 is not listed")
        say("  a list without one of the old nodes has kept the pods unready")
        self.apply(THREE, driver=True)
        self.await_ready(THREE)
        expect((self.checksums("n2"), self.key("fastblock-node") == key), (sums, True))
        self.start_mapper()
        expect(Pod(self.kube, "n4", "data").read("data"), "precious")
        self.end_workloads()

    def disks(self) -> None:
        """sdc has data. sdd is empty and unlisted, and then inherits the name of the OSD's disk."""
        def contents() -> str:
            return run("cksum", *[self.kube.device_of("n1", disk) for disk in ("sdc", "sdd")])

        run("mkfs.ext4", "-qF", self.kube.device_of("n1", "sdc"))
        before, uids = contents(), self.uids(THREE)
        self.apply(THREE, "--storage=n1=/dev/sdc,/dev/sde")
        self.await_log("n1", "/dev/sdc is left alone: it is not empty")
        expect(self.uids(THREE), uids)
        self.kube.plug("n1", "sdd", "sdb")
        self.kube.plug("n1", "sdb", "sde")
        self.kill("n1")
        self.await_log("n1", "/dev/sdb has had an OSD")
        self.await_ready(THREE)
        self.await_hosts("n1", dict.fromkeys(THREE, (1, 1)))
        expect(contents(), before)
        self.kube.plug("n1", "sdb", "sdb")
        self.apply(THREE)

    def keys(self) -> None:
        old = self.key("fastblock-node")
        self.cli("n1", "auth rm csi-node")
        self.await_log("n2", "has no key of csi-node")
        self.kube.ask("DELETE", f"{OURS}/secrets/fastblock-node")
        expect(self.key("fastblock-node") == old, False)
        admin = self.cli("n1", "auth add second --may admin --out -")["text"]
        self.kube.ask("PATCH", f"{OURS}/secrets/fastblock-admin", {"stringData": {"key": admin}})
        for node in THREE:
            until("the copies", lambda: [admin.encode(), self.key("fastblock-node")] == [
                (self.folder / node / "lasting/etc" / name).read_bytes() for name in ("fastblock.key", "csi-node.key")])
        self.cli("n2", "auth rm admin")

    def wiped(self) -> None:
        sums, osds = self.checksums("n1"), [host["osds"] for host in self.cli("n1", "host ls")]
        self.kube.wipe_system("n2")
        self.await_log("n2", "servers of another host n2 are running")
        expect(list(self.folder.glob("n2/lasting/etc/host.*")), [])
        say("  a wiped node has waited while servers of its name ran")
        self.kube.stop_node("n2")
        self.kube.wipe_system("n2")
        self.kube.start_node(self.kube.nodes["n2"])
        self.await_ready(THREE)
        self.await_hosts("n2", dict.fromkeys(THREE, (1, 1)))
        expect((self.checksums("n2"), [host["osds"] for host in self.cli("n1", "host ls")]), (sums, osds))

    def moved(self) -> None:
        sums = self.checksums("n1")
        for nodes, tens in (["n3"], 1), (THREE, 2):
            for node in nodes:
                self.kube.stop_node(node)
                self.kube.addresses[node] = f"198.51.100.{tens}{node[1]}"
            for node in nodes:
                self.kube.start_node(self.kube.nodes[node])
            self.await_ready(THREE)
            until("the new addresses", lambda: set(self.state()["mons"].split())
                  == {f"{self.kube.addresses[node]}:7300" for node in THREE})
            expect(self.checksums("n3"), sums)
            say(f"  new addresses: {', '.join(nodes)}")

    def grown(self) -> None:
        sums, uids, rest = self.checksums("n2"), self.uids(THREE), ["n2", "n3", "n4"]
        self.apply([*THREE, "n4"])
        self.await_ready(["n4"])
        self.await_hosts("n4", {**dict.fromkeys(THREE, (1, 1)), "n4": (0, 1)})
        expect(self.uids(THREE), uids)
        self.apply(rest)
        self.await_log("n2", "n1 is not listed, but still has servers")
        until("the budget", lambda: self.kube.get(BUDGET)["status"]["currentHealthy"] == 0)
        for node in "n1", "n2":
            expect_refusal(lambda: self.evict(node), "disruption budget")
        say("  a list that was shortened too early has blocked drains")
        self.sh("n1", "fastblock leave --yes")
        self.await_ready(rest)
        self.apply([*THREE, "n4"])
        self.kill("n1")
        self.await_log("n1", "has left its cluster")
        self.await_hosts("n4", dict.fromkeys(rest, (1, 1)))
        expect((self.checksums("n4"), list(self.folder.glob("n1/lasting/etc/*.key"))), (sums, []))
        say("  n4 has joined, n1 has left and stays out, and n4 has taken its monitor")
        self.sh("n1", f"fastblock node erase --yes --cluster {self.cli('n4', 'status')['cluster']}")
        self.kube.ask("DELETE", f"{SETS}/fastblock-storage-n1")
        self.apply(rest)
        self.await_ready(rest)

    def dead(self) -> None:
        sums, rest = self.checksums("n2"), ["n1", "n2", "n4"]
        self.kube.stop_node("n3")
        self.kube.ask("DELETE", "/api/v1/nodes/n3")
        self.kill("n3")
        self.apply([*THREE, "n4"])
        self.await_ready(rest)
        expect_refusal(lambda: self.evict("n2"), "disruption budget")
        expect([host["name"] for host in self.cli("n2", "host ls") if host["state"] != "up"], ["n3"])
        until("the removal", lambda: self.cli("n2", "host rm n3"))
        self.kube.ask("DELETE", f"{SETS}/fastblock-storage-n3")
        self.apply(rest)
        self.await_hosts("n2", dict.fromkeys(rest, (1, 1)))
        until("the budget", lambda: self.evict("n2"))
        expect(self.checksums("n1"), sums)
        say("  a dead node has blocked drains until it was removed")
        self.uninstall()
        for node in rest:
            self.kube.wipe_system(node)
        self.apply(rest)
        for node in rest:
            self.await_log(node, "recover.md")
        expect("founder" in self.state(), False)

    def await_file(self, pattern: str) -> str:
        """Returns the first node with such a file, much sooner than 'until' would."""
        for _ in range(30_000):
            for found in self.folder.glob(pattern):
                return found.relative_to(self.folder).parts[0]
            time.sleep(0.01)
        raise Failure(f"waited in vain for {pattern}")

    def freeze_founder(self) -> tuple[str, list[str]]:
        """Begins anew, and returns the frozen founder and the nodes that wait for it."""
        self.clear()
        self.apply(THREE)
        first = self.await_file("n?/lasting/lib/mon.img.new")
        self.signal(first, signal.SIGSTOP, "node|init|mon")
        others = [node for node in THREE if node != first]
        for node in others:
            self.kill(node)
            self.await_log(node, f"{first} is the founder")
        expect(len(list(self.folder.glob("n?/lasting/etc/host.state"))), 1)
        return first, others

    def founder(self) -> None:
        first, others = self.freeze_founder()
        self.kube.wipe_system(first)
        self.kill(first)
        say(f"  the others wait for {first}, which was frozen, and is wiped now")
        clusters = set()
        own = ["etc/host.state", "lib/mon.img.new", "lib/mon.img", "etc/host.key"]
        for node, file in [*itertools.product([first], own), (others[0], "etc/host.key"),
                           (others[1], "lib/mon.img*"), ("n?", "etc/osd-*.env"), ("n?", "etc/csi-controller.key")]:
            self.await_file(f"{node}/lasting/{file}")
            for victim in [first] if node == first else THREE:
                self.kill(victim)
            clusters |= set(re.findall("cluster ([-0-9a-f]+)", str(self.state())))
            say(f"  killed after {node}/{file}")
        self.await_ready(THREE)
        self.await_hosts(first, dict.fromkeys(THREE, (1, 1)))
        expect(len(clusters | {self.cli(node, "status")["cluster"] for node in THREE}), 1)

    def woken(self) -> None:
        """A frozen founder goes on. Then it is wiped, after it has made the Secret and before another node has joined.
        """
        first, others = self.freeze_founder()
        for node in others:
            self.signal(node, signal.SIGSTOP)
        self.signal(first, signal.SIGCONT, "node|init|mon")
        key, cluster = self.key("fastblock-admin"), self.cli(first, "status")["cluster"]
        self.signal(first, signal.SIGSTOP, "node|mon")
        run("cp", "-a", lasting := self.folder / first / "lasting", saved := self.folder / f"saved-{cluster}")
        self.kube.wipe_system(first)
        for node in first, *others:
            self.kill(node)
        for node in THREE:
            self.await_log(node, f"cluster {cluster} does not answer")
        expect((list(self.folder.glob("n?/lasting/etc/host.state")), self.key("fastblock-admin") == key), ([], True))
        say(f"  {first} has woken and founded; after it was wiped, no node has founded again")
        self.signal(first, signal.SIGSTOP)
        run("cp", "-aT", saved, lasting)
        self.kill(first)
        self.await_ready(THREE)
        expect({self.cli(node, "status")["cluster"] for node in THREE}, {cluster})

    def hung(self) -> None:
        """A stopped OSD's disk hangs, and no signal ends a read of it. Two more disks are added, each by one 'join'."""
        self.clear()
        node = self.kube.nodes["n1"]
        node.run("sh", "-ec", "mkdir -p /dev/hung; truncate --size=1G /run/hung")
        node.start("nbd", "qemu-nbd", "--format=raw", "--socket=/run/hung.sock", "/run/hung")
        until("the export", lambda: node.run("ls", "/run/hung.sock"))
        node.start("fuse", "nbdfuse", "--connections=1", "/dev/hung/disk", "--unix", "/run/hung.sock")
        until("the file", lambda: node.run("ls", "/dev/hung/disk"))
        self.apply(["n1"])
        self.await_ready(["n1"])
        node.signal("nbd", "STOP")
        try:
            (note := node.folder / "lasting/etc/osd-9.env").write_text("FASTBLOCK_DEVICE=/dev/hung/disk\n")
            self.apply(["n1"], "--storage=n1=/dev/sdc,/dev/sdd")
            self.await_log("n1", "osd.9 is passed over: the disk /dev/hung/disk does not answer")
            self.await_hosts("n1", {"n1": (1, 3)})
            expect(note.exists(), True)
        finally:
            node.signal("nbd", "CONT")

    def helm(self) -> None:
        """One node with a file, which becomes three."""
        self.clear()
        chart = self.write_chart()
        self.run_helm("install", "fastblock", chart, "--create-namespace", "--set=network=198.51.100.0/24,replicas=1",
                      f"--set=image={IMAGE}:1,registry=rig.test,kubeletDir=/run/unused,storage.n1={{file:2G}}")
        self.await_ready(["n1"])
        self.sh("n1", "head -c 512K /usr/bin/bash | fastblock image import - kube/bash --format raw")
        sums, cluster = self.checksums("n1"), self.cli("n1", "status")["cluster"]
        self.run_helm("upgrade", "fastblock", chart, "--reuse-values",
                      f"--set=image={IMAGE}:2,storage.n2={{/dev/sdb}},storage.n3={{/dev/sdb}}")
        self.await_ready(THREE, ":2")
        self.await_hosts("n1", dict.fromkeys(THREE, (1, 1)))
        expect(self.checksums("n3"), sums)
        for node in THREE:
            self.sh(node, f"fastblock node erase --yes --cluster {cluster}")
        self.run_helm("uninstall", "fastblock")
        self.uninstall()
        self.apply(THREE)
        self.await_ready(THREE)
        expect((self.cli("n2", "status")["cluster"] != cluster, self.checksums("n2")), (True, []))

    def stop(self) -> None:
        self.kube.halt()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name, value in ("image", "IMAGE"), ("--keep", "RIG"):
        parser.add_argument(name, metavar=value, type=lambda text: Path(text).resolve())
    parser.add_argument("steps", nargs="*", metavar="STEP", help=", ".join([*STEPS, "stop"]))
    options = parser.parse_intermixed_args()
    if unknown := set(options.steps) - {*STEPS, "stop"}:
        parser.error(f"unknown: {', '.join(unknown)}")
    run_steps(lambda folder: Trial(folder, options.image), options.keep, options.steps or STEPS)


if __name__ == "__main__":
    main()
