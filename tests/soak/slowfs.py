#!/usr/bin/env python3
"""slowfs.py FOLDER MOUNTPOINT: shows the files of FOLDER through FUSE, as slow disks. Root only.

FOLDER/NAME.delay holds the milliseconds that each read and write of NAME takes, however many are under way. A negative
number holds them until it changes. The program ends when the mount does, or at SIGPWR. That is a power cut: each write
under way lands or not, by chance, and gets no answer."""

import ctypes
import errno
import os
import random
import select
import signal
import struct
import sys
import time
from typing import NamedTuple

LOOKUP, FORGET, GETATTR, SETATTR, OPEN, READ, WRITE, STATFS, RELEASE, FSYNC = 1, 2, 3, 4, 14, 15, 16, 17, 18, 20
FLUSH, INIT, INTERRUPT, BATCH_FORGET = 25, 26, 36, 42
LARGEST = 1 << 20
IN_HEADER = 40


class Request(NamedTuple):
    arrived: float
    opcode: int
    unique: int
    node: int
    body: bytes


class SlowFiles:
    def __init__(self, folder: str, device: int) -> None:
        self.folder, self.device = folder, device
        self.names = {1: ""}
        self.files: dict[int, int] = {}
        self.delays: dict[int, float] = {}
        self.waiting: list[Request] = []
        self.has_power = True

    def run(self) -> None:
        signal.signal(signal.SIGPWR, self.on_power_cut)
        looked = 0.0
        while self.has_power:
            if time.monotonic() - looked > 0.05:
                looked = time.monotonic()
                self.read_delays()
            self.serve_due()
            if not select.select([self.device], [], [], 0.002 if self.waiting else 0.05)[0]:
                continue
            try:
                message = os.read(self.device, LARGEST + 4096)
            except FileNotFoundError:  # the request was withdrawn
                continue
            except OSError:
                return
            _, opcode, unique, node = struct.unpack_from("<IIQQ", message)
            self.take(Request(time.monotonic(), opcode, unique, node, message[IN_HEADER:]))
        for request in self.waiting:
            if request.opcode == WRITE and random.random() < 0.5:
                self.write(request)

    def on_power_cut(self, _signal: int, _frame: object) -> None:
        self.has_power = False

    def write(self, request: Request) -> int:
        offset, size = struct.unpack_from("<QI", request.body, 8)
        return os.pwrite(self.files[request.node], request.body[40:40 + size], offset)

    def read_delays(self) -> None:
        for node in self.files:
            try:
                with open(os.path.join(self.folder, self.names[node] + ".delay")) as file:
                    self.delays[node] = float(file.read()) / 1000
            except (FileNotFoundError, ValueError):  # none, or it is being written
                continue

    def serve_due(self) -> None:
        now, waiting, self.waiting = time.monotonic(), self.waiting, []
        for request in waiting:
            if not 0 <= self.delays.get(request.node, 0) <= now - request.arrived:
                self.waiting.append(request)
                continue
            offset, size = struct.unpack_from("<QI", request.body, 8)
            if request.opcode == READ:
                self.answer(request, os.pread(self.files[request.node], size, offset))
            else:
                self.answer(request, struct.pack("<II", self.write(request), 0))

    def take(self, request: Request) -> None:
        if request.opcode in (READ, WRITE):
            self.waiting.append(request)
        elif request.opcode == INIT:
            async_read, big_writes, async_direct, max_pages = 1, 1 << 5, 1 << 15, 1 << 22
            flags = async_read | big_writes | async_direct | max_pages
            self.answer(request, struct.pack("<4I2H2IH34x", 7, 38, 0, flags, 1024, 1024, LARGEST, 1, LARGEST // 4096))
        elif request.opcode == LOOKUP:
            self.look_up(request)
        elif request.opcode in (GETATTR, SETATTR):
            self.answer(request, struct.pack("<Q8x", 3600) + self.attributes(request.node))
        elif request.opcode == OPEN:
            direct_io, parallel_writes = 1, 1 << 6
            self.answer(request, struct.pack("<QI4x", 0, direct_io | parallel_writes))
        elif request.opcode == STATFS:
            below = os.statvfs(self.folder)
            self.answer(request, struct.pack("<5Q3I28x", below.f_blocks, below.f_bfree, below.f_bavail, 0, 0,
                                             below.f_bsize, 255, below.f_frsize))
        elif request.opcode in (RELEASE, FSYNC, FLUSH):
            self.answer(request)
        elif request.opcode not in (FORGET, BATCH_FORGET, INTERRUPT):
            self.answer(request, error=errno.ENOSYS)

    def look_up(self, request: Request) -> None:
        name = request.body.rstrip(b"\0").decode()
        node = next((known for known, its in self.names.items() if its == name), len(self.names) + 1)
        if node not in self.files:
            try:
                self.files[node] = os.open(os.path.join(self.folder, name), os.O_RDWR)
            except OSError as refusal:
                self.answer(request, error=refusal.errno or errno.EIO)
                return
            self.names[node] = name
        self.answer(request, struct.pack("<4Q8x", node, 0, 3600, 3600) + self.attributes(node))

    def attributes(self, node: int) -> bytes:
        file = os.stat(os.path.join(self.folder, self.names[node]))
        return struct.pack("<3Q36x2I12xI4x", node, file.st_size, file.st_size // 512, file.st_mode, 1, 4096)

    def answer(self, request: Request, body: bytes = b"", error: int = 0) -> None:
        try:
            os.writev(self.device, [struct.pack("<IiQ", 16 + len(body), -error, request.unique), body])
        except FileNotFoundError:  # its process has ended
            return


def main() -> None:
    folder, mountpoint = sys.argv[1:]
    device = os.open("/dev/fuse", os.O_RDWR)
    options = f"fd={device},rootmode=40000,user_id=0,group_id=0".encode()
    if ctypes.CDLL(None).mount(b"slowfs", mountpoint.encode(), b"fuse", 0, options) != 0:
        raise SystemExit(f"slowfs.py: cannot mount {mountpoint}")
    SlowFiles(folder, device).run()


if __name__ == "__main__":
    main()
