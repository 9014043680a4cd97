#!/usr/bin/python3
"""Two Linux guests are compute hosts: os-brick connects them to volumes that Cinder's manager has attached.

One volume moves from host to host, grows, loses a gateway, is reverted and deleted. Needs QEMU, nvme-cli,
python3-cinder, and os-brick 6.6 or later: older ones do not find their controllers under Linux 6.1.
"""

import argparse
import compileall
import contextlib
import json
import shlex
import shutil
import signal
import sys
from pathlib import Path
from typing import Any

from cinder_service import Service, started
from guests import SCRIPTS, Guest


class Host(Guest):
    def start_brick(self) -> Any:
        """Returns the host's connector."""
        self.await_boot()
        self.run("mkfifo /tmp/requests /tmp/answers; python3 /data/brick.py > /dev/console 2>&1 &")
        return self.brick("get_connector_properties", "")

    def brick(self, *call: object) -> Any:
        answer = json.loads(self.run(f"echo {shlex.quote(json.dumps(call))} > /tmp/requests; cat /tmp/answers"))
        if "error" in answer:
            raise RuntimeError(f"{answer['error']}see {self.console}")
        return answer["result"]

    def connect(self, connection: dict[str, Any]) -> str:
        connection["device_path"] = self.brick("connect_volume", connection)["path"]
        return str(connection["device_path"])

    def write(self, device: str, mib: int = 0) -> str:
        """Writes one random MiB, and returns its checksum."""
        return self.run(f"head -c 1048576 /dev/urandom > /tmp/data && dd if=/tmp/data of={device} bs=1M seek={mib} "
                        "oflag=direct conv=notrunc status=none && md5sum < /tmp/data")

    def read(self, device: str, mib: int = 0) -> str:
        return self.run(f"dd if={device} bs=1M skip={mib} count=1 iflag=direct status=none | md5sum")

    def controllers(self) -> int:
        return len(self.run("ls /sys/class/nvme").split())


def require(what: str, expected: object, found: object) -> None:
    if expected != found:
        raise RuntimeError(f"{what}: expected {expected}, found {found}")
    print(f"ok: {what}", flush=True)


def check(service: Service, one: Host, two: Host) -> None:
    first_connector, second_connector = one.start_brick(), two.start_brick()
    volume, other = service.create(), service.create()
    first = service.attach(volume, first_connector)
    source = one.connect(first)
    require("os-brick connects to both gateways", 2, one.controllers())
    old, snapshot = one.write(source), service.snapshot(volume)
    neighbour = service.attach(other, first_connector)
    kept = one.write(one.connect(neighbour))
    second = service.attach(volume, second_connector)
    target = two.connect(second)
    require("the second host reads the data of the first", old, two.read(target))
    require("the first host reads the data of the second", two.write(target), one.read(source))

    # The first host is detached without its consent, while both write.
    for host, device, mib in (one, source, 1), (two, target, 2):
        host.run(f"(while [ ! -e /tmp/stop ] && dd if=/tmp/data bs=64k seek={mib * 16} oflag=direct conv=notrunc "
                 f"of=/proc/self/fd/4; do touch /tmp/began; done; touch /tmp/ended) 4<> {device} > /dev/null 2>&1 &")
        host.run("until [ -e /tmp/began ]; do sleep 0.2; done")
    service.detach(volume, first)
    one.run("until [ -e /tmp/ended ]; do sleep 0.2; done")
    require("the second host overwrites the last data of the first", two.write(target, 1), two.read(target, 1))
    two.run("[ ! -e /tmp/ended ] && touch /tmp/stop && until [ -e /tmp/ended ]; do sleep 0.2; done")
    require("the first host keeps its other volume", kept, one.read(neighbour["device_path"]))
    one.brick("disconnect_volume", neighbour, None)
    service.detach(other, neighbour)
    require("os-brick disconnects with the last volume", 0, one.controllers())

    service.extend(volume, 2)
    require("the volume grows while it is attached", 2 << 30, two.brick("extend_volume", second))
    owner = service.cli("subsystem", "ls", second["target_nqn"])["subsystems"][0]["volumes"][0]["served_by"]
    service.cluster.kill(owner)
    require("writes go on without their gateway", two.write(target, 2047), two.read(target, 2047))
    two.brick("disconnect_volume", second, None)
    service.detach(volume, second)

    service.revert(volume, snapshot)
    first = service.attach(volume, first_connector)
    source = one.connect(first)
    require("a host connects while a gateway is away, and finds the reverted data", old, one.read(source))
    one.write(source)
    one.brick("disconnect_volume", first, None)
    service.detach(volume, first)
    service.manager.delete_snapshot(service.context, snapshot)
    for each in volume, other:
        service.manager.delete_volume(service.context, each)
    require("no image is left", [], service.cli("image", "ls", "vol"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--os-brick", type=Path, metavar="DIR", help="has an os_brick to use instead of the system's")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with started() as service, contextlib.ExitStack() as stack:
        shared = Path(service.cluster.path("shared"))
        shared.mkdir()
        shutil.copy(SCRIPTS / "brick.py", shared)
        if options.os_brick:
            shutil.copytree(options.os_brick / "os_brick", shared / "os_brick", ignore=shutil.ignore_patterns("tests"))
            compileall.compile_dir(shared, quiet=1)
        one, two = (Host(stack, service.cluster, name, "compute.sh", str(shared)) for name in ("host1", "host2"))
        check(service, one, two)


if __name__ == "__main__":
    main()
