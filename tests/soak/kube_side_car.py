#!/usr/bin/python3
"""Runs in the place of a side-car when kube.py lacks the real ones. Only the registrar and the attacher do work."""

import concurrent.futures
import json
import os
import signal
import ssl
import sys
import time
import urllib.request
from pathlib import Path
from typing import Any

import grpc  # type: ignore

DRIVER = "csi.fastblock.io"
ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
STORAGE = "/apis/storage.k8s.io/v1"
MODES = {"ReadOnlyMany": 3, "ReadWriteMany": 5, "ReadWriteOncePod": 6, "ReadWriteOnce": 7}


def field(number: int, value: str | bytes) -> bytes:
    """Encodes a text or a message of less than 128 bytes."""
    data = value.encode() if isinstance(value, str) else value
    return bytes([number << 3 | 2, len(data)]) + data


def register(path: str) -> None:
    info = field(1, "CSIPlugin") + field(2, DRIVER) + field(3, path) + field(4, "1.0.0")
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [
        grpc.method_handlers_generic_handler("pluginregistration.Registration", {
            "GetInfo": grpc.unary_unary_rpc_method_handler(lambda *_: info),
            "NotifyRegistrationStatus": grpc.unary_unary_rpc_method_handler(lambda *_: b"")})])
    server.add_insecure_port(f"unix:/registration/{DRIVER}-reg.sock")
    server.start()
    server.wait_for_termination()


def api(path: str, **patch: object) -> Any:
    request = urllib.request.Request(
        f"https://{os.environ['KUBERNETES_SERVICE_HOST']}{path}", json.dumps(patch).encode() if patch else None,
        {"Authorization": f"Bearer {(ACCOUNT / 'token').read_text()}", "Content-Type": "application/merge-patch+json"},
        method="PATCH" if patch else "GET")
    with urllib.request.urlopen(request, context=ssl.create_default_context(cafile=ACCOUNT / "ca.crt")) as answer:
        return json.load(answer)


def follow(driver: Any, attachment: Any) -> None:
    is_ending, spec = "deletionTimestamp" in attachment["metadata"], attachment["spec"]
    if attachment["status"]["attached"] and not is_ending:
        return
    path = f"{STORAGE}/volumeattachments/{attachment['metadata']['name']}"
    if is_ending:
        driver.unary_unary("/csi.v1.Controller/ControllerUnpublishVolume")(
            bytes.fromhex(attachment["metadata"]["annotations"]["ids"]))
        api(path, metadata={"finalizers": None})
        return
    volume = api(f"/api/v1/persistentvolumes/{spec['source']['persistentVolumeName']}")["spec"]
    node = api(f"{STORAGE}/csinodes/{spec['nodeName']}")["spec"]["drivers"][0]["nodeID"]
    ids = field(1, volume["csi"]["volumeHandle"]) + field(2, node)
    api(path, metadata={"finalizers": ["rig.test/attacher"], "annotations": {"ids": ids.hex()}})
    use = field(1 if volume["volumeMode"] == "Block" else 2, "") + field(3, bytes([8, MODES[volume["accessModes"][0]]]))
    driver.unary_unary("/csi.v1.Controller/ControllerPublishVolume")(ids + field(3, use))
    api(f"{path}/status", status={"attached": True})


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    options = dict(word.partition("=")[::2] for word in sys.argv[1:])
    driver = grpc.insecure_channel(f"unix:{options['--csi-address']}", [("grpc.default_authority", "localhost")])
    grpc.channel_ready_future(driver).result()
    if sys.argv[0].endswith("registrar"):
        register(options["--kubelet-registration-path"])
    while sys.argv[0].endswith("attacher"):
        for attachment in api(f"{STORAGE}/volumeattachments")["items"]:
            try:
                follow(driver, attachment)
            except (grpc.RpcError, OSError) as error:
                print(error, flush=True)
        time.sleep(2)
    signal.pause()


if __name__ == "__main__":
    main()
