#!/usr/bin/env python3
"""Runs the node's cases of csi-sanity in a guest, on the real map service and the kernel's NVMe host.

Needs a static csi-sanity in the PATH.
"""

import shutil
import sys

from map_host import MapHost, map_host

ENDPOINT = "unix:///run/csi.sock"


def check(host: MapHost) -> None:
    host.run("systemctl enable --now fastblock-map")
    host.run(f"systemd-run --unit csi fastblock csi --endpoint {ENDPOINT} --controller --node one --timeout 120")
    host.write("/run/class", "pool: vol")
    host.until("test -S /run/csi.sock")
    for kind in "mount", "block":
        said = host.run(f"/opt/csi-sanity --csi.endpoint={ENDPOINT} --csi.testvolumeparameters=/run/class "
                        f"--csi.testvolumeaccesstype={kind} --csi.testvolumesize={32 << 20} --ginkgo.no-color "
                        "--ginkgo.focus='Node Service'")
        print(kind, said.strip().splitlines()[-1], flush=True)
    host.run("! ls /dev/nvme*n*")


def main() -> None:
    with map_host(files=[shutil.which("csi-sanity") or sys.exit("csi-sanity is not in the PATH")]) as host:
        check(host)


if __name__ == "__main__":
    main()
