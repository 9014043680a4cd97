#!/usr/bin/env python3
"""Answers at the socket of 'fastblock map serve' on a machine whose kernel has no NVMe. Needs root.

    map_stand_in.py --socket S --host H --links DIR -- FASTBLOCK [its options]

A device is a loop device on a file of nbdfuse, and its link is DIR/POOL/IMAGE. The data and the attachments are those
of the real cluster. Unlike the service, this needs a key that may attach, and forgets its devices when it ends.
SIGTERM removes the devices, and leaves the attachments.
"""

import argparse
import contextlib
import errno
import fcntl
import glob
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any

Json = dict[str, Any]
NBD_READ, NBD_WRITE, NBD_DISCONNECT, NBD_FLUSH = range(4)
NBD_FLAGS = 0b1100101  # flush, trim and zeros
LOOP_SET_STATUS64, LOOP_GET_STATUS64, SIZE_LIMIT_AT = 0x4C04, 0x4C05, 32
FILE_BYTES = 1 << 50  # a file of nbdfuse cannot grow, but the limit of a loop device can
CODES = ["", "failed", "usage", "not_found", "exists", "wrong_state", "timeout", "no_connection", "permission"]
RPC_CODES = {2: -32602, 3: -errno.ENODEV, 4: -errno.EEXIST, 5: -errno.EBUSY, 6: -errno.ETIMEDOUT, 7: -errno.ENOTCONN,
             8: -errno.EPERM}


class Refusal(Exception):
    def __init__(self, exit_code: int, text: str, code: str = "") -> None:
        super().__init__(text)
        self.exit_code = exit_code if 0 < exit_code < len(CODES) else 1
        self.code = code or CODES[self.exit_code]


def refusal_of(exit_code: int, output: str, errors: str) -> Refusal:
    try:
        error = json.loads(output)["error"]
        return Refusal(exit_code, error["message"], error["code"])
    except (ValueError, KeyError):
        return Refusal(exit_code, errors.strip())


def receive(link: socket.socket, count: int) -> bytes:
    data = link.recv(count, socket.MSG_WAITALL) if count else b""
    if len(data) < count:
        raise ConnectionResetError
    return data


class Export:
    """A 'fastblock nbd', and one connection to it."""

    def __init__(self, command: list[str], path: Path) -> None:
        self.path = path
        output, log = path.with_suffix(".out"), path.with_suffix(".log")
        with output.open("w") as stdout, log.open("w") as stderr:
            self.process = subprocess.Popen([*command, "--socket", path], stdout=stdout, stderr=stderr)
        while self.process.poll() is None:
            with contextlib.suppress(OSError):
                self.link, self.size = self._connect()
                return
            time.sleep(0.05)
        raise refusal_of(self.process.returncode, output.read_text(), log.read_text())

    def _connect(self) -> tuple[socket.socket, int]:
        with socket.socket(socket.AF_UNIX) as link:
            link.connect(str(self.path))
            receive(link, 18)
            link.sendall(struct.pack(">I8sII", 3, b"IHAVEOPT", 1, 0))  # the export with the empty name
            size, _ = struct.unpack(">QH", receive(link, 10))
            return link.dup(), size

    def renew(self) -> None:
        """Only a new connection learns a new size."""
        self.link.close()  # first, since only one connection writes
        self.link, self.size = self._connect()

    def ask(self, request: bytes, answer_bytes: int) -> bytes:
        self.link.sendall(request)
        reply = receive(self.link, 16)
        return reply if any(reply[4:8]) else reply + receive(self.link, answer_bytes)

    def close(self) -> None:
        self.link.close()
        self.process.terminate()
        self.process.wait()


class Device:
    """A loop device. The requests of nbdfuse pass through this class, so that the export behind it can change."""

    def __init__(self, command: list[str], mode: str, key: str | None, row: Json) -> None:
        self.command, self.mode, self.row = command, mode, row
        self.lock, self.closed = threading.Lock(), threading.Event()
        with contextlib.ExitStack() as stack:
            self.folder = Path(tempfile.mkdtemp(prefix="fbmap"))
            stack.callback(shutil.rmtree, self.folder)
            if key:
                (self.folder / "key").touch(0o600)
                (self.folder / "key").write_text(key)
                command += ["--image-key", str(self.folder / "key")]
            options = ["--take-over"] if mode == "write" else [] if mode == "shared" else ["--read-only"]
            self.export = Export(command + options, self.folder / "first")
            stack.callback(lambda: self.export.close())
            row["size_bytes"] = self.export.size
            row["device"] = subprocess.check_output(
                ["losetup", "--find", "--show", "--direct-io=on", f"--sizelimit={self.export.size}",
                 *(["--read-only"] if row["read_only"] else []), self._mount(stack)], text=True).strip()
            stack.callback(subprocess.call, ["losetup", "--detach", row["device"]])
            link = Path(row["link"])
            link.parent.mkdir(parents=True, exist_ok=True)
            link.unlink(missing_ok=True)
            link.symlink_to(row["device"])
            stack.callback(link.unlink, missing_ok=True)
            watcher = threading.Thread(target=self._follow_size, daemon=True)
            watcher.start()
            stack.callback(watcher.join)
            stack.callback(self.closed.set)
            self.close = stack.pop_all().close

    def _mount(self, stack: contextlib.ExitStack) -> str:
        place, ready = self.folder / "fuse", self.folder / "pid"
        place.mkdir()
        ours, theirs = socket.socketpair()
        threading.Thread(target=self._relay, args=[ours], daemon=True).start()
        with theirs:
            fuse = subprocess.Popen(["nbdfuse", "-P", ready, place / "disk", "--fd", str(theirs.fileno())],
                                    pass_fds=[theirs.fileno()], stderr=subprocess.DEVNULL)
        stack.callback(fuse.wait)
        stack.callback(fuse.kill)
        while not ready.exists():
            if fuse.poll() is not None:
                raise Refusal(1, f"nbdfuse has ended with {fuse.returncode}")
            time.sleep(0.02)
        stack.callback(subprocess.call, ["umount", "--lazy", place])
        return str(place / "disk")

    def _relay(self, link: socket.socket) -> None:
        with link, contextlib.suppress(OSError):
            link.sendall(struct.pack(">8sQQI124x", b"NBDMAGIC", 0x420281861253, FILE_BYTES, NBD_FLAGS))
            while True:
                request = receive(link, 28)
                kind, handle, length = struct.unpack(">6xHQ8xI", request)
                if kind == NBD_DISCONNECT:
                    return
                request += receive(link, length if kind == NBD_WRITE else 0)
                reply = struct.pack(">IIQ", 0x67446698, errno.EIO, handle)
                with self.lock, contextlib.suppress(OSError, Refusal):
                    if self.row["state"] == "live":
                        if self.mode == "incoming" and kind not in (NBD_READ, NBD_FLUSH):
                            self._take_image()
                        reply = self.export.ask(request, length if kind == NBD_READ else 0)
                link.sendall(reply)

    def _take_image(self) -> None:
        reader = self.export
        self.export, self.mode = Export([*self.command, "--take-over"], self.folder / "second"), "write"
        reader.close()

    def _follow_size(self) -> None:
        while not self.closed.wait(0.5):
            with self.lock, contextlib.suppress(OSError):
                self.export.renew()
            if (size := self.export.size) > self.row["size_bytes"]:
                with open(self.row["device"], "rb", buffering=0) as loop:
                    status = bytearray(fcntl.ioctl(loop, LOOP_GET_STATUS64, bytes(232)))
                    struct.pack_into("Q", status, SIZE_LIMIT_AT, size)
                    fcntl.ioctl(loop, LOOP_SET_STATUS64, bytes(status))
                self.row["size_bytes"] = size

    def is_used(self) -> bool:
        try:
            os.close(os.open(self.row["device"], os.O_RDONLY | os.O_EXCL))
        except OSError:
            return True
        for descriptor in glob.glob("/proc/[0-9]*/fd/*"):
            with contextlib.suppress(OSError):
                if os.readlink(descriptor) == self.row["device"]:
                    return True
        return False


class Service:
    """The methods of the socket. One call runs at a time."""

    def __init__(self, host: str, links: str, fastblock: list[str]) -> None:
        self.host, self.links, self.fastblock = host, os.path.abspath(links), fastblock
        self.devices: dict[str, Device] = {}
        self.own_attachments: set[tuple[int, int]] = set()  # image and number
        self.lock = threading.Lock()
        self.cluster = self._cli("status")["cluster"]

    def _command(self, *words: str) -> list[str]:
        return [self.fastblock[0], *words, *self.fastblock[1:], "--json"]

    def _cli(self, *words: str) -> Any:
        done = subprocess.run(self._command(*words), capture_output=True, text=True)
        if done.returncode != 0:
            raise refusal_of(done.returncode, done.stdout, done.stderr)
        return json.loads(done.stdout)

    def _attachment(self, info: Json) -> Json:
        found: list[Json] = [one for one in info.get("attachments", []) if one["host"] == self.host]
        return found[0] if found else {}

    def _refresh(self, row: Json) -> str:
        """Notices the end of an attachment. Returns the present name of the image."""
        pool = row["image"].split("/")[0]
        if row["attachment"] and row["state"] == "live":
            for info in self._cli("image", "ls", pool):
                if info["id"] == row["id"] and self._attachment(info).get("number") == row["attachment"]:
                    return f"{pool}/{info['name']}"
            row.update(state="ended", reason=f"the attachment of host {self.host} has ended")
        return str(row["image"])

    def _attach(self, image: str, info: Json, mode: str, only_attached: bool) -> Json:
        if attachment := self._attachment(info):
            if attachment["mode"] == "read-only" and mode != "read-only":
                raise Refusal(5, f"image {image} is attached to host {self.host} for reading only", "attached")
            return attachment
        if only_attached:
            raise Refusal(5, f"image {image} is not attached to host {self.host}", "not_attached")
        self._cli("image", "attach", image, "--host", self.host, *([] if mode == "write" else [f"--{mode}"]))
        attachment = self._attachment(self._cli("image", "info", image))
        self.own_attachments.add((info["id"], attachment["number"]))
        return attachment

    def _detach(self, row: Json) -> None:
        image = self._refresh(row)
        if row["state"] == "live" and (row["id"], row["attachment"]) in self.own_attachments:
            self._cli("image", "detach", image, "--host", self.host)

    def map_host(self, _: Json) -> Json:
        return {"host": self.host, "cluster": self.cluster, "max_devices": 128}

    def map_list(self, _: Json) -> list[Json]:
        with contextlib.suppress(Refusal):  # the service also answers without its cluster
            for device in self.devices.values():
                self._refresh(device.row)
        return [device.row for device in self.devices.values()]

    def map_add(self, asked: Json) -> Json:
        image = asked["image"]
        read_only = bool(asked.get("read_only")) or "@" in image
        if (asked.get("cluster") or self.cluster) != self.cluster:
            raise Refusal(5, f"this service belongs to cluster {self.cluster}", "differs")
        if device := self.devices.get(image):
            self._refresh(device.row)
            if device.row["state"] == "live":
                if device.row["read_only"] != read_only:
                    raise Refusal(4, f"{image} is mapped with other options", "differs")
                return device.row
            self.map_remove({"image": image})
        mode = "read-only" if read_only else next((one for one in ("incoming", "shared") if asked.get(one)), "write")
        info = self._cli("image", "info", image)
        attachment = {} if "@" in image else self._attach(image, info, mode, bool(asked.get("only_attached")))
        row = {"image": image, "id": info["id"], "link": f"{self.links}/{image}", "read_only": read_only,
               "guest": bool(asked.get("guest")), "at_boot": bool(asked.get("at_boot")),
               "attachment": attachment.get("number", 0), "state": "live", "reason": ""}
        command = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', self.host,
                   *self._command("nbd", image, "--metrics", "127.0.0.1:0")]
        try:
            self.devices[image] = Device(command, mode if read_only else attachment["mode"], asked.get("image_key"),
                                         row)
        except Refusal:
            self._detach(row)
            raise
        return row

    def map_remove(self, asked: Json) -> bool:
        if device := self.devices.get(asked["image"]):
            if not asked.get("force") and device.is_used():
                raise Refusal(5, f"{device.row['device']} of {asked['image']} is in use", "in_use")
            self.devices.pop(asked["image"]).close()
            self._detach(device.row)
        return device is not None

    def _answer(self, call: Json) -> Json:
        if call["method"] not in ("map_host", "map_list", "map_add", "map_remove"):
            return {"error": {"code": -32601, "message": f"there is no method '{call['method']}'"}}
        try:
            with self.lock:
                return {"result": getattr(self, call["method"])(call.get("params") or {})}
        except Refusal as refusal:
            return {"error": {"code": RPC_CODES.get(refusal.exit_code, -32603), "message": str(refusal),
                              "data": {"code": refusal.code, "exit": refusal.exit_code}}}

    def converse(self, link: socket.socket) -> None:
        """Each request waits for its answer, so the bytes never hold two."""
        request = b""
        with link, contextlib.suppress(ConnectionError):
            while more := link.recv(1 << 16):
                request += more
                try:
                    call, request = json.loads(request), b""
                except ValueError:
                    continue
                link.sendall(json.dumps({"jsonrpc": "2.0", "id": call.get("id"), **self._answer(call)}).encode())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name in "--socket", "--host", "--links":
        parser.add_argument(name, required=True)
    parser.add_argument("fastblock", nargs="+")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    service = Service(options.host, options.links, options.fastblock)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(options.socket + "~")
        listener.listen()
        os.rename(options.socket + "~", options.socket)  # callers may connect as soon as they see it
        try:
            while True:
                threading.Thread(target=service.converse, args=[listener.accept()[0]], daemon=True).start()
        finally:
            Path(options.socket).unlink(missing_ok=True)
            with service.lock:
                while service.devices:
                    service.devices.popitem()[1].close()


if __name__ == "__main__":
    main()
