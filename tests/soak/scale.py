#!/usr/bin/env python3
"""Real processes in the cluster of 'fastblock bench scale', with few images and with 200,000; needs curl.

Prints the memory of an OSD and of a client, and the times of commands and of the CSI controller.
"""

import argparse
import contextlib
import json
import re
import shlex
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from cluster import BINARY

FEW = ["--images", "400", "--clients", "100"]
SITES: dict[str, list[str]] = {
    "4 OSDs, 400 images": ["--osds", "4", "--pgs", "64", *FEW], "500 OSDs, 400 images": FEW, "full size": []}
COMMANDS = ["status", "health", "df", "osd ls", "image watchers vol/volume-1", "snap ls real/one", "image du real/one",
            "top --once", "session ls", "image ls vol", "pool ls"]


def fastblock(line: str) -> str:
    return subprocess.run([BINARY, *line.split()], stdout=subprocess.PIPE, text=True, check=line != "health").stdout


def until(reached: Callable[[], bool]) -> None:
    end = time.monotonic() + 120
    while not reached():
        if time.monotonic() > end:
            raise SystemExit("a process has not started")
        time.sleep(0.5)


@contextlib.contextmanager
def serving(line: str, folder: Path) -> Iterator[Path]:
    """Yields the file with the status of the process."""
    with open(folder / "log", "a") as log, subprocess.Popen([BINARY, *line.split()], stdout=log, stderr=log) as server:
        try:
            yield Path(f"/proc/{server.pid}/status")
        except BaseException:
            print((folder / "log").read_text())
            raise
        finally:
            server.kill()


def memory(status: Path) -> str:
    peak, now = (int(kib) >> 10 for kib in re.findall(r"Vm(?:HWM|RSS):\s+(\d+)", status.read_text()))
    return f"{now} MiB, at most {peak}"


def nested(number: int, body: bytes) -> bytes:
    """A short field of a protobuf message."""
    return bytes([number << 3 | 2, len(body)]) + body


def create_volume(socket: Path, name: str) -> float:
    """Returns the milliseconds of a CreateVolume for one writer of a raw device."""
    use, pool = nested(1, b"") + nested(3, b"\x08\x01"), nested(1, b"pool") + nested(2, b"vol")
    call = nested(1, name.encode()) + nested(3, use) + nested(4, pool)
    answer = subprocess.check_output(
        ["curl", "-sS", "--noproxy", "*", "--http2-prior-knowledge", "--unix-socket", socket, "--data-binary", "@-",
         "-H", "content-type: application/grpc", "-D", "-", "-o", "/dev/null", "-w", " %{time_total}",
         "http://localhost/csi.v1.Controller/CreateVolume"], input=struct.pack(">BI", 0, len(call)) + call)
    if b"grpc-status: 0" not in answer:
        raise SystemExit(answer.decode())
    return 1000 * float(answer.split()[-1])


def measure(folder: Path) -> None:
    csi, nbd = folder / "csi.sock", folder / "nbd.sock"
    with serving(f"csi --controller --endpoint unix://{csi}", folder):
        until(csi.exists)
        print(f"CreateVolume: {statistics.median(create_volume(csi, f'pvc-{n}') for n in range(51)):.1f} ms")
    fastblock("cluster set norebalance")
    fastblock(f"osd mkfs --device {folder}/osd --size 16G")
    with serving(f"osd --device {folder}/osd --public-address 127.0.0.1:0", folder) as osd:
        until(lambda: all(one["up"] for one in json.loads(fastblock("osd ls --json"))))
        fastblock(f"osd move {json.loads(fastblock('osd ls --json'))[-1]['id']} --class real")
        fastblock("pool create real --class real --replicas 1 --pgs 16")
        fastblock("image create real/one --size 1G")
        with serving(f"nbd real/one --socket {nbd}", folder) as client:
            until(nbd.exists)
            for line in ["snap create real/one@s", *COMMANDS]:
                began = time.monotonic()
                fastblock(line)
                print(f"{line}: {1000 * (time.monotonic() - began):.0f} ms")
            time.sleep(10)  # the OSD stores its copy of the map
            print(f"an OSD: {memory(osd)}; a client: {memory(client)}")
    fastblock("cluster unset norebalance")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--inside", action="store_true", help="measure the cluster that FASTBLOCK_CONFIG names")
    if parser.parse_args().inside:
        with tempfile.TemporaryDirectory(prefix="fb") as folder:
            measure(Path(folder))
        return
    for name, size in SITES.items():
        print(f"-- {name}", flush=True)
        inside = shlex.join([sys.executable, __file__, "--inside"])
        subprocess.run([BINARY, "bench", "scale", *size, "--time", "1", "--run", inside], stdout=subprocess.DEVNULL,
                       check=True)


if __name__ == "__main__":
    main()
