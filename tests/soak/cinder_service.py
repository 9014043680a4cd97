# mypy: disable-error-code="import"
"""Cinder's real VolumeManager with our driver, on SQLite and without a message queue; for compute_hosts.py and
tests/e2e/Platforms/Cinder. The class does what Cinder's API does before it calls the manager."""

from __future__ import annotations

import contextlib
import json
import sys
import uuid
import warnings
from pathlib import Path
from typing import Any, Iterator
from unittest import mock

from cinder import context, coordination, objects, rpc
from oslo_config import cfg

from cluster import BINARY, Cluster
from snapshot_costs import running

DRIVER_FOLDER = Path(__file__).resolve().parents[2] / "Roles" / "Cinder"
BACKEND = "node@fastblock"
SETTINGS = """
[DEFAULT]
host = node
my_ip = 127.0.0.1
state_path = {folder}
transport_url = fake:/
[database]
connection = sqlite:///{folder}/cinder.sqlite
sqlite_synchronous = false
[oslo_concurrency]
lock_path = {folder}
[key_manager]
backend = cinder.keymgr.conf_key_mgr.ConfKeyManager
[fastblock]
volume_driver = fastblock_cinder.FastblockDriver
fastblock_pool = vol
fastblock_program = {program}
fastblock_config = {config}
fastblock_key = {folder}/cinder.key
"""


class Service:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.cli("auth", "add", "cinder", "--manage", "vol", "--out", cluster.path("cinder.key"))
        settings = Path(cluster.path("cinder.conf"))
        settings.write_text(SETTINGS.format(folder=cluster.folder, program=BINARY, config=cluster.config))
        # These modules need the registered objects.
        from cinder.db import migration
        from cinder.volume import manager
        cfg.CONF([], project="cinder", default_config_files=[str(settings)], default_config_dirs=[])
        migration.db_sync()
        rpc.init(cfg.CONF)
        coordination.COORDINATOR.start()
        self.context = context.RequestContext("user", "project", is_admin=True)
        self.row = objects.Service(self.context, host=BACKEND, binary="cinder-volume", topic="cinder-volume",
                                   rpc_current_version=manager.VolumeManager.RPC_API_VERSION,
                                   object_current_version=objects.base.OBJ_VERSIONS.get_current())
        self.row.create()
        self.plain_type = self.new_type()
        self.manager = manager.VolumeManager(service_name="fastblock", host=BACKEND)
        self.driver = self.manager.driver
        self.manager.init_host(service_id=self.row.id)
        if not self.driver.initialized:
            raise RuntimeError("the driver has not started")

    def cli(self, *arguments: str) -> Any:
        return json.loads(self.cluster.cli(*arguments, "--json"))

    def new_type(self, consumer: str = "back-end", **specs: str) -> str:
        from cinder.volume import qos_specs, volume_types
        name = str(uuid.uuid4())
        type_id = str(volume_types.create(self.context, name)["id"])
        if specs:
            qos = qos_specs.create(self.context, name, {"consumer": consumer, **specs})
            qos_specs.associate_qos_with_type(self.context, qos.id, type_id)
        return type_id

    def record(self, **fields: Any) -> objects.Volume:
        """Returns a volume that only the database has."""
        volume = objects.Volume(self.context, **{
            "size": 1, "status": "creating", "attach_status": "detached", "host": f"{BACKEND}#fastblock",
            "user_id": "user", "project_id": "project", "availability_zone": "nova", "use_quota": False,
            "volume_type_id": self.plain_type, **fields})
        volume.create()
        return volume

    def create(self, **fields: Any) -> objects.Volume:
        volume = self.record(**fields)
        self.manager.create_volume(self.context, volume, allow_reschedule=False)
        return expect(volume, "available")

    def snapshot(self, volume: objects.Volume) -> objects.Snapshot:
        snapshot = objects.Snapshot(self.context, volume_id=volume.id, volume_size=volume.size, status="creating",
                                    volume_type_id=volume.volume_type_id, user_id="user", project_id="project",
                                    use_quota=False)
        snapshot.create()
        self.manager.create_snapshot(self.context, snapshot)
        return expect(snapshot, "available")

    def extend(self, volume: objects.Volume, size: int) -> None:
        self.manager.extend_volume(self.context, volume, size, [])
        expect(volume, "available", "in-use")

    def revert(self, volume: objects.Volume, snapshot: objects.Snapshot) -> None:
        for one, status in (volume, "reverting"), (snapshot, "restoring"):
            one.status = status
            one.save()
        self.manager.revert_to_snapshot(self.context, volume, snapshot)

    def attach(self, volume: objects.Volume, connector: dict[str, Any], mode: str | None = "rw",
               instance: str | None = None) -> Any:
        """Returns the connection as Nova receives it. The mode is None if one call creates and connects it."""
        attachment = objects.VolumeAttachment(self.context, volume_id=volume.id, attach_status="reserved",
                                              attach_mode=mode, instance_uuid=instance or str(uuid.uuid4()))
        attachment.create()
        connection = self.manager.attachment_update(self.context, volume, dict(connector), attachment.id)
        self.manager.db.volume_attachment_update(self.context, attachment.id, {"attach_status": "attached"})
        volume.update({"status": "in-use", "attach_status": "attached"})
        volume.save()
        return json.loads(json.dumps(connection))

    def detach(self, volume: objects.Volume, connection: dict[str, Any]) -> None:
        self.manager.attachment_delete(self.context, connection["attachment_id"], volume)
        self.manager.db.volume_detached(self.context, volume.id, connection["attachment_id"])
        volume.refresh()


def expect(one: Any, *states: str) -> Any:
    one.refresh()
    if one.status not in states:
        raise RuntimeError(f"{one.name} is {one.status}")
    return one


@contextlib.contextmanager
def started() -> Iterator[Service]:
    """A service on a cluster of its own with two gateways. Nova is a mock."""
    warnings.simplefilter("ignore")
    sys.path.insert(0, str(DRIVER_FOLDER))
    objects.register_all()
    with running(0, osds=1, pgs=4, shards=1) as cluster, mock.patch("cinder.compute.API"):
        for name in "gateway1", "gateway2":
            cluster.start(name, "nvmf", "--name", name, "--listen", "127.0.0.1:0", "--metrics", "127.0.0.1:0",
                          "--poll", "sleep")
        service = Service(cluster)
        cluster.until(lambda: len(service.cli("subsystem", "ls")["gateways"]) == 2, "the gateways")
        yield service
