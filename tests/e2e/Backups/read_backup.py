#!/usr/bin/python3
"""Restores an image by docs/internals/repository-format.md. It shares no code with fastblock.

    read_backup.py REPOSITORY_FILE                                     lists the backups and the standbys
    read_backup.py REPOSITORY_FILE POOL/IMAGE@BACKUP OUT [PASSPHRASE_FILE]    writes a raw disk

Needs a repository in a folder, and the Debian packages python3-cryptography and zstd.
"""
import contextlib
import hashlib
import hmac
import re
import struct
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

SECTOR, BLOCK, ZONE = 512, 4096, 1 << 30


def require(holds: object, what: str) -> None:
    if not holds:
        sys.exit(f"wrong or damaged: {what}")


def varint(data: bytes, at: int) -> tuple[int, int]:
    """Returns a number, and the offset behind it."""
    end = next(i for i in range(at, len(data)) if data[i] < 128) + 1
    return sum((byte & 127) << (7 * i) for i, byte in enumerate(data[at:end])), end


class Message:
    """A protobuf message, by the numbers of its fields. A fixed64 stays bytes."""

    def __init__(self, data: bytes) -> None:
        self.fields: dict[int, list[Any]] = {}
        at = 0
        while at < len(data):
            tag, at = varint(data, at)
            number, at = varint(data, at) if tag & 7 in (0, 2) else ({1: 8, 5: 4}[tag & 7], at)
            self.fields.setdefault(tag >> 3, []).append(data[at:at + number] if tag & 7 else number)
            at += number if tag & 7 else 0

    def number(self, field: int) -> int:
        return int(self.fields.get(field, [0])[-1])

    def raw(self, field: int) -> bytes:
        return b"".join(self.fields.get(field, []))

    def one(self, field: int) -> "Message":
        return Message(self.raw(field))

    def each(self, field: int) -> list["Message"]:
        return [Message(data) for data in self.fields.get(field, [])]


def blocks_of(runs: bytes, end: int) -> Iterator[int]:
    at = 0
    while at < len(runs):
        gap, at = varint(runs, at)
        length, at = varint(runs, at)
        end += gap + length
        yield from range(end - length, end)


def path_of(folder: str, kind: str, file: Message) -> str:
    high, low = (int.from_bytes(file.raw(field), "little") for field in (2, 3))
    return f"series/{folder}/{kind}-{file.number(1):016x}-{high:016x}{low:016x}"


class Repository:
    def __init__(self, file: str) -> None:
        settings = tomllib.loads(Path(file).read_text())
        self.top = Path(settings["folder"])
        self.uuid = bytes.fromhex(settings["uuid"].replace("-", ""))
        self.key = bytes.fromhex(settings.get("key", ""))
        self.keys = [*map(bytes.fromhex, settings.get("former_keys", "").split()), self.key]
        check = self.derive("check")[:16].hex() if self.key else "none"
        text = f"fastblock backup repository\nformat 1\nid {self.uuid.hex()}\nkey {check}\n"
        lines, _, checksum = (self.top / "repository").read_text().rpartition("sum ")
        require(hmac.digest(b"repository", lines.encode(), "sha256").hex() + "\n" == checksum, "repository")
        require(lines.startswith(text), "the format, the uuid or the key")

    def derive(self, text: str, key: bytes = b"") -> bytes:
        middle = hmac.digest(self.uuid, key or self.keys[0] or bytes(32), "sha256")
        return hmac.digest(middle, f"fastblock backup {text}\x01".encode(), "sha256")

    def names(self, folder: str, prefix: str, *digits: int) -> list[str]:
        pattern = prefix + "-".join(f"[0-9a-f]{{{count}}}" for count in digits)
        return sorted(path.name for path in (self.top / folder).glob("*") if re.fullmatch(pattern, path.name))

    def expand(self, path: str, offset: int, blob: bytes, version: int = 1) -> bytes:
        if self.key:
            text = f"file {path}" if version == 1 else f"format {version} file {path}"
            blob = self.unseal(text, offset, blob)
        return subprocess.check_output(["zstd", "-dq"], input=blob)

    def unseal(self, text: str, offset: int, blob: bytes) -> bytes:
        for key in self.keys:
            with contextlib.suppress(InvalidTag):
                return AESGCM(self.derive(text, key)).decrypt(offset.to_bytes(12, "little"), blob, None)
        sys.exit(f"no key opens the {text}")

    def document(self, path: str) -> Message:
        data = (self.top / path).read_bytes()
        require(hmac.digest(path.encode(), data[:-32], "sha256") == data[-32:], path)
        magic, version, length = struct.unpack_from("<8sII", data)
        require(magic == b"FBBACKUP" and version in (1, 2), path)
        plain = self.expand(path, 16, data[16:-32], version)
        require(length == len(plain), path)
        return Message(plain)

    def blob(self, folder: str, layer: Message, blob: Message) -> bytes:
        use = layer.each(1)[blob.number(1)]
        path = path_of(folder, "pack", use.one(1))
        with open(self.top / path, "rb") as pack:
            pack.seek(blob.number(2))
            plain = self.expand(use.raw(3).decode() or path, blob.number(2), pack.read(blob.number(3)))
        require(hashlib.sha256(plain).digest() == blob.raw(4), path)
        return plain

    def images(self, place: str) -> Iterator[tuple[str, str, Message]]:
        """Yields name, folder and record of each image of each backup, for the folders that a place lists."""
        for folder in self.names(place, "", 16, 8, 16, 16):
            catalogs = self.names(f"series/{folder}", "catalog-", 16, 32)
            if not catalogs:
                continue
            for entry in self.document(f"series/{folder}/{catalogs[-1]}").each(6):
                for image in self.document(path_of(folder, "manifest", entry.one(1))).each(1):
                    name = b"%s/%s@%s" % (image.raw(2), image.raw(3), entry.raw(2))
                    yield name.decode() + (" hidden" if entry.number(7) else ""), folder, image

    def blocks(self, folder: str, stack: Message) -> Iterator[tuple[int, int, bytes]]:
        """Yields offset, origin and contents of the blocks of a zone that are not zeros."""
        covered: set[int] = set()
        for layer in reversed(stack.each(2)):
            index, end = Message(self.blob(folder, layer, layer.one(2))), 0
            origins = {block: n for n, runs in enumerate(index.each(3), 1) for block in blocks_of(runs.raw(1), 0)}
            for frame in index.each(1):
                blocks, data = list(blocks_of(frame.raw(2), end)), self.blob(folder, layer, frame.one(1))
                require(len(data) == len(blocks) * BLOCK, "the length of a frame")
                for i, block in enumerate(blocks):
                    if block not in covered:
                        offset = stack.number(1) * ZONE + block * BLOCK
                        yield offset, origins.get(block, 0), data[i * BLOCK:(i + 1) * BLOCK]
                covered.update(blocks)
                end = blocks[-1] + 1
            covered.update(blocks_of(index.raw(2), 0))


def data_key(image: Message, passphrase: bytes) -> bytes:
    for slot in image.each(8):
        if slot.number(2) == 1:
            wrapping = hashlib.pbkdf2_hmac("sha512", passphrase, slot.raw(6), slot.number(5), 32)
            cipher = Cipher(algorithms.AES(wrapping), modes.GCM(slot.raw(7)[:12], slot.raw(7)[-16:]))
            key = bytes(cipher.decryptor().update(slot.raw(7)[12:-16]))
            if hmac.digest(key, b"fastblock image", "sha256")[:8] == image.raw(7):
                return key
    sys.exit("the passphrase opens no key slot")


def decrypt(key: bytes, offset: int, block: bytes) -> Iterator[bytes]:
    for at in range(0, BLOCK, SECTOR):
        sector, tweak = block[at:at + SECTOR], ((offset + at) // SECTOR).to_bytes(16, "little")
        yield Cipher(algorithms.AES(key), modes.XTS(tweak)).decryptor().update(sector) if any(sector) else sector


def restore(repo: Repository, backup: str, target: str, passphrase_file: str = "") -> None:
    place = "names/" + repo.derive("name " + backup.split("@")[0])[:16].hex()
    found = [(folder, image) for name, folder, image in repo.images(place) if name == backup]
    require(len(found) == 1, f"{len(found)} backups have the name {backup}")
    folder, image = found[0]
    require(image.number(6) == (1 if passphrase_file else 0), "encrypted images need a passphrase, and only they")
    key = data_key(image, Path(passphrase_file).read_bytes().removesuffix(b"\n")) if passphrase_file else b""
    keys = [key]
    for ancestor in image.each(18):
        box, wrapping = ancestor.raw(2), hmac.digest(keys[-1], b"fastblock parent key", "sha256")
        keys.append(AESGCM(wrapping).decrypt(box[:12], box[12:], None) if box else b"")
    with open(target, "xb") as out:
        for table in image.each(10):
            for stack in repo.document(path_of(folder, "table", table.one(2))).each(1):
                require(stack.number(1) // 256 == table.number(1), "the number of a zone")
                for offset, origin, block in repo.blocks(folder, stack):
                    out.seek(offset)
                    out.writelines(decrypt(keys[origin], offset, block) if keys[origin] else [block])
        out.truncate(image.number(4))


def show(repo: Repository) -> None:
    for name, folder, image in repo.images("series"):
        tables = [repo.document(path_of(folder, "table", table.one(2))) for table in image.each(10)]
        layers = max((len(stack.each(2)) for table in tables for stack in table.each(1)), default=0)
        print(f"{name} bytes={image.number(4)} tables={len(tables)} layers={layers}")
    for name in repo.names("standbys", "", 16, 16, 32):
        site = repo.document(f"standbys/{name}").one(1)
        first, second = struct.unpack(">QQ", site.raw(1))
        require(name.split("-")[1] == f"{first ^ second:016x}", name)
        print("standby", site.raw(2).decode())


if __name__ == "__main__":
    if len(sys.argv) == 2:
        show(Repository(sys.argv[1]))
    elif len(sys.argv) in (4, 5):
        restore(Repository(sys.argv[1]), *sys.argv[2:])
    else:
        sys.exit(__doc__)
