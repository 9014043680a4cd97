"""A load over NBD that checks every block it reads, and times every request."""

import random
import socket
import struct
import threading
import time

BLOCK = 4096
FOR_LOAD = "--writing-connections=16"  # the server's option for a Load, whose workers have a connection each


class Connection:
    def __init__(self, path: str, export: str = "") -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(120)
        try:
            self.socket.connect(path)
        except ConnectionRefusedError:
            time.sleep(2)  # the socket's file exists a moment before its server listens
            self.socket.connect(path)
        self.replies = self.socket.makefile("rb")
        self.replies.read(18)
        self.socket.sendall(struct.pack(">I8sII", 3, b"IHAVEOPT", 1, len(export)) + export.encode())
        self.replies.read(10)

    def request(self, offset: int, length: int, data: bytes = b"") -> bytes:
        """Writes the data, or reads if there are none."""
        self.socket.sendall(struct.pack(">IHHQQI", 0x25609513, 0, 1 if data else 0, 0, offset, length) + data)
        error = struct.unpack(">IIQ", self.replies.read(16))[1]
        if error:
            raise RuntimeError(f"error {error} at byte {offset}")
        return b"" if data else self.replies.read(length)


class Worker(threading.Thread):
    """Writes and reads pieces of the image that are its own. Sends one request at a time."""

    def __init__(self, path: str, pieces: range, size: int, per_second: float, read_share: float) -> None:
        super().__init__(daemon=True)
        self.connection = Connection(path)
        self.pieces, self.size, self.pause, self.read_share = pieces, size, 1 / per_second, read_share
        self.versions: dict[int, int] = {}
        self.times: list[tuple[float, float]] = []  # end and latency
        self.began = 0.0  # of the request under way
        self.failure = ""
        self.is_stopped = False

    def contents(self, offset: int) -> bytes:
        return struct.pack("<QQ", offset, self.versions[offset]) * (self.size // 16)

    def check(self, offset: int) -> None:
        if self.connection.request(offset, self.size) != self.contents(offset):
            raise RuntimeError(f"wrong data at byte {offset}")

    def run(self) -> None:
        written: list[int] = []
        try:
            while not self.is_stopped:
                self.began = time.monotonic()
                if written and random.random() < self.read_share:
                    self.check(random.choice(written))
                else:
                    offset = random.choice(self.pieces)
                    if offset not in self.versions:
                        written.append(offset)
                    self.versions[offset] = self.versions.get(offset, 0) + 1
                    self.connection.request(offset, self.size, self.contents(offset))
                took = time.monotonic() - self.began
                self.times.append((self.began + took, took))
                time.sleep(max(0.0, self.pause - took))
            for offset in written:
                self.check(offset)
        except (OSError, RuntimeError, struct.error) as failure:
            self.failure = str(failure) or type(failure).__name__


class Load:
    """Two workers with 100 requests of 4 KiB a second each, half of them reads, and a writer of large blocks."""

    def __init__(self, path: str, image_bytes: int, writer_mib: float) -> None:
        large = 128 * 1024
        self.small = [Worker(path, range(i * BLOCK, image_bytes, 2 * large), BLOCK, 100, 0.5) for i in range(2)]
        self.workers = [*self.small, Worker(path, range(large, image_bytes, 2 * large), large, writer_mib * 8, 0.05)]
        for worker in self.workers:
            worker.start()

    def latencies(self, start: float, end: float) -> list[float]:
        """Those of the small requests that ended between two times, in ascending order."""
        return sorted(took for worker in self.small for at, took in list(worker.times) if start <= at < end)

    def finish(self) -> float:
        """Reads everything back, and returns the longest wait."""
        for worker in self.workers:
            worker.is_stopped = True
        for worker in self.workers:
            worker.join()
            if worker.failure:
                raise RuntimeError(f"the load has failed: {worker.failure}")
        return max(took for worker in self.workers for _, took in worker.times)
