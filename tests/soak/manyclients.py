#!/usr/bin/env python3
"""Clients that come back together, as after a power cut: all connect at once and want the whole map, with 40,000 images in it.

The clients are connections of this process that speak the control protocol (docs/internals/wire-protocol-control.md)
and throw the map away. Prints when the first, half of them, and the last have it. Fails when a monitor lost its
leadership, or --seconds were not enough."""

import argparse
import os
import selectors
import socket
import struct
import time

from cluster import Cluster
from manypgs import elections

HEADER, CONTROL, PING, PONG, HELLO = 32, 1, 2, 3, 4
TABLE = []
for byte in range(256):
    for _ in range(8):
        byte = (byte >> 1) ^ (0x82F63B78 if byte & 1 else 0)
    TABLE.append(byte)


def crc32c(data):
    value = 0xFFFFFFFF
    for byte in data:
        value = TABLE[(value ^ byte) & 0xFF] ^ (value >> 8)
    return value ^ 0xFFFFFFFF


def frame(kind, body):
    head = b"FBL1" + struct.pack("<BBHII", kind, 0, 0, len(body), 0) + bytes(12)
    return head + struct.pack("<I", crc32c(head + body)) + body


def varint(number):
    out = bytearray()
    while number >= 0x80:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    out.append(number)
    return bytes(out)


def field(number, value):
    """A protobuf field: a number, or bytes."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


def number_at(data, at):
    value, shift = 0, 0
    while True:
        value |= (data[at] & 0x7F) << shift
        shift += 7
        at += 1
        if data[at - 1] < 0x80:
            return value, at


def fields(data, most=4):
    """The first fields of a message, as far as it is there: (number, value or where it begins)."""
    at, found = 0, {}
    while at < len(data) and len(found) < most:
        key, at = number_at(data, at)
        value, at = number_at(data, at)
        found[key >> 3] = at if key & 7 == 2 else value
        if key & 7 == 2:
            at += value
    return found


class Line:
    """One connection to a monitor."""

    def __init__(self, address, version):
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)))
        hello = struct.pack("<HBBIHHIQQ", version, 1, 0, 0, 0, 0, 0, 0, 0) + bytes(16) + os.urandom(16)
        self.socket.sendall(frame(HELLO, hello))
        self.begin, self.left, self.bytes, self.has_map = b"", 0, 0, False

    def ask(self, number, request):
        self.socket.sendall(frame(CONTROL, field(1, number) + field(2, request)))

    def take(self, buffer):
        """Reads what is there; returns the first bytes of each frame that has ended."""
        count = self.socket.recv_into(buffer)
        if count == 0:
            raise ConnectionError("a monitor has closed the connection")
        self.bytes += count
        ended, at, data = [], 0, memoryview(buffer)[:count]
        while at < count:
            if self.left == 0 and len(self.begin) < HEADER:
                taken = min(HEADER - len(self.begin), count - at)
                self.begin += bytes(data[at:at + taken])
                at += taken
                if len(self.begin) < HEADER:
                    break
                self.left = struct.unpack_from("<I", self.begin, 8)[0]
            taken = min(self.left, count - at)
            if len(self.begin) < HEADER + 64:
                self.begin += bytes(data[at:at + min(taken, HEADER + 64 - len(self.begin))])
            at += taken
            self.left -= taken
            if self.left == 0:
                if self.begin[4] == PING:
                    self.socket.sendall(frame(PONG, b""))
                else:
                    ended.append((self.begin[4], self.begin[HEADER:]))
                self.begin = b""
        return ended


def make_images(addresses, version, count):
    """Asks for images, many at a time; again at another monitor where one does not lead: with the same identity it is done once."""
    instance, left, monitor = os.urandom(16), set(range(1, count + 1)), 0
    while left:
        try:
            ask_for_images(Line(addresses[monitor % len(addresses)], version), instance, left)
        except ConnectionError:
            monitor += 1
            time.sleep(0.1)


def ask_for_images(line, instance, left):
    buffer, waiting, asked = bytearray(1 << 20), sorted(left, reverse=True), 0
    while left:
        while waiting and asked < 128:
            asked += 1
            number = waiting.pop()
            image = field(1, b"vol") + field(2, b"image-%06d" % number) + field(3, 1 << 30)
            line.ask(number, field(1, instance) + field(2, number) + field(40, image))
        for kind, body in line.take(buffer):
            if kind != CONTROL:
                continue
            message = fields(body)
            status = fields(body[message[3]:], 1).get(1, 0)
            if status in (16, 17):  # it does not lead, or not yet
                raise ConnectionError("another monitor leads")
            if status:
                raise RuntimeError(f"no image: {body!r}")
            left.discard(message[1])
            asked -= 1


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clients", type=int, default=1000)
    parser.add_argument("--images", type=int, default=40_000)
    parser.add_argument("--seconds", type=int, default=60)
    parser.add_argument("--protocol", type=int, default=1, help="version in the hello")
    options = parser.parse_args()
    cluster = Cluster(mons=3, osds=3, size="4G", memory=True, network=False)
    keep = True
    try:
        cluster.cli("pool", "create", "vol", "--replicas", "3", "--pgs", "128", "--failure-domain", "osd")
        cluster.until(cluster.is_whole, "all PGs to be clean")
        mons = cluster.status()["mons"]
        began = time.monotonic()
        make_images([mon["address"] for mon in mons], options.protocol, options.images)
        print(f"{options.images} images made in {time.monotonic() - began:.1f} s", flush=True)
        before = elections(cluster)
        watch(options, [mon["address"] for mon in mons])
        status = cluster.status()
        print(f"elections {elections(cluster) - before}, OSDs up {status.get('osds_up')}")
        keep = elections(cluster) != before or status.get("osds_up") != 3
        if keep:
            raise SystemExit(f"not as it should be; logs are in {cluster.folder}")
    finally:
        cluster.close(keep=keep)


def watch(options, addresses):
    """All clients at once, until each has the whole map."""
    poller, buffer, times, total = selectors.DefaultSelector(), bytearray(1 << 20), [], 0
    began = time.monotonic()
    for number in range(options.clients):
        line = Line(addresses[number % len(addresses)], options.protocol)
        line.ask(7, field(10, b""))
        poller.register(line.socket, selectors.EVENT_READ, line)
    while len(times) < options.clients:
        if time.monotonic() - began > options.seconds:
            raise SystemExit(f"after {options.seconds} s {len(times)} of {options.clients} clients have the map")
        for key, _ in poller.select(1):
            line = key.data
            for kind, body in line.take(buffer):
                push = fields(body, 2).get(4) if kind == CONTROL else None
                if push is None or line.has_map:
                    continue
                change = fields(body[fields(body[push:])[1] + push:], 3)
                if change.get(3, 0) == 0:  # nothing follows
                    times.append(time.monotonic() - began)
                    total += line.bytes
                    line.has_map = True
    print(f"{options.clients} clients have the map: the first after {times[0]:.2f} s, half after {times[len(times) // 2]:.2f} s, "
          f"all after {times[-1]:.2f} s; {total / 1e6 / len(times):.1f} MB each", flush=True)


if __name__ == "__main__":
    main()
