# mypy: disable-error-code="import"
"""Calls os-brick in the guest of compute.sh, as Nova does. It stays, since Python starts slowly there.

Each request in the pipe /tmp/requests is a JSON array: a method of the connector, and its arguments. The result or
the error goes to the pipe /tmp/answers.
"""

import json
import traceback
from pathlib import Path
from typing import Any


def call(method: str, *arguments: Any) -> Any:
    import os_brick
    from os_brick import privileged
    from os_brick.initiator.connectors import nvmeof
    from oslo_concurrency import lockutils
    from oslo_config import cfg

    privileged.default.set_client_mode(False)  # root needs no helper
    lockutils.set_defaults("/tmp")
    os_brick.setup(cfg.CONF)
    return getattr(nvmeof.NVMeOFConnector(root_helper="", use_multipath=True), method)(*arguments)


def main() -> None:
    while True:
        try:
            answer = {"result": call(*json.loads(Path("/tmp/requests").read_text()))}
        except Exception:  # also a failed import: the caller waits for an answer
            answer = {"error": traceback.format_exc()}
        Path("/tmp/answers").write_text(json.dumps(answer))


if __name__ == "__main__":
    main()
