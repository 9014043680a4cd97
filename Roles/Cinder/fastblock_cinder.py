# mypy: disable-error-code="import", allow-subclassing-any
"""The volume driver of fastblock for OpenStack Cinder: docs/operate/openstack.md.

The driver runs 'fastblock --json', and keeps its state in labels. Each method may be interrupted and repeated.
"""

from __future__ import annotations

import contextlib
import hashlib
import ipaddress
import json
import secrets
import time
from typing import Any, Collection, Iterator, Mapping

from cinder import context as contexts
from cinder import db, exception, objects
from cinder.common import constants
from cinder.volume import configuration, driver, volume_types
from oslo_concurrency import lockutils, processutils
from oslo_config import cfg
from oslo_log import log

LOG = log.getLogger(__name__)
OPTIONS = [
    cfg.StrOpt("fastblock_pool", default="volumes", help="Pool of the volumes."),
    cfg.StrOpt("fastblock_config", help="A fastblock.toml. Not needed if the key names the monitors."),
    cfg.StrOpt("fastblock_key", help="File with a key that may manage the pool."),
    cfg.StrOpt("fastblock_program", default="fastblock", help="The executable."),
    cfg.IntOpt("fastblock_timeout", default=30, min=1, help="Seconds for which a command waits for the cluster."),
    cfg.ListOpt("fastblock_hosts", default=[], help="NQNs of the only hosts that get volumes. Empty allows all."),
]
cfg.CONF.register_opts(OPTIONS, group=configuration.SHARED_CONF_GROUP)

GIB = 1 << 30
FLATTEN_DEPTH = 6  # the cluster allows 8 ancestors
RETRY_SECONDS = 0.25
HOSTS_OF_VOLUME = 8  # each takes a subsystem, and users of the API can invent hosts
IDLE_SUBSYSTEMS = 32  # further empty ones are removed: other backends may need their places
SUBSYSTEM_PREFIX = "cinder-"
HOST_DIGITS = 16  # of a host's id in the name of its subsystem, which must leave room for a tenant's name
RANDOM_DIGITS = 7
VOLUME_LABEL = "cinder.volume"
CLONE_LABEL = "cinder.clone"  # on a snapshot that exists only while this volume is cloned from it
KEPT_LABEL = "cinder.kept"  # hosts that may have a volume without an attachment, after a detach or a failed attach
KEPT_ROUNDS = 10  # statistics runs after which that label goes

# Keys of QoS specs, and their options of 'image limit'.
RATES = {"total_iops_sec": "iops", "read_iops_sec": "read-iops", "write_iops_sec": "write-iops",
         "total_bytes_sec": "bytes", "read_bytes_sec": "read-bytes", "write_bytes_sec": "write-bytes"}
# Without the weight, which only administrators may change.
ALL_LIMITS = ",".join([*RATES.values(), *(f"burst-{option}" for option in RATES.values()), "burst-seconds"])


class FastblockError(exception.VolumeBackendAPIException):
    """A failure. Its reason is a code of docs/operate/programs.md."""

    def __init__(self, text: str, reason: str = "failed") -> None:
        super().__init__(data=text)
        self.reason = reason


class OwnConnector(dict[str, Any]):
    """A connector for which Cinder has recorded no attachment. A key would not do: users of the API can set any."""


@contextlib.contextmanager
def only_warning(effect: str) -> Iterator[None]:
    try:
        yield
    except exception.CinderException as error:
        LOG.warning("%s: %s", effect, error)


def asks_read_only(volume: objects.Volume, connector: Mapping[str, Any]) -> bool | None:
    """True if a connection is for a guest that may not write. None if Cinder has not stored the mode yet."""
    if "mode" not in connector and volume.status not in {"reserved", "attaching", "in-use"}:
        return False  # Cinder itself also fills read-only volumes
    if (volume.migration_status or "").startswith("target:"):
        return False  # it has the flags of its source, and the hypervisor fills it
    context = contexts.get_admin_context()
    flags = db.volume_admin_metadata_get(context, volume.id)
    if flags.get("readonly") == "True" or flags.get("attached_mode") == "ro":
        return True
    mode = connector.get("mode", "rw")
    if "readonly" in flags:  # 'False' means what no flag means, but makes Cinder's API set the mode 'ro'
        db.volume_admin_metadata_delete(context, volume.id, "readonly")
        if mode == "ro":
            raise FastblockError(f"the flag readonly=False of {volume.name} has hidden this attachment's mode. "
                                 "The flag is deleted: delete the attachment, and attach the volume again")
    return None if mode is None else bool(mode == "ro")


def limits_of(specs: Mapping[str, str], size_gib: int) -> dict[str, int]:
    """Returns the values for 'image limit'. The keys mean what they mean for Cinder's front-end limits."""
    def number(key: str) -> int:
        if not (text := specs.get(key, "0")).isdecimal():
            raise exception.InvalidQoSSpecs(reason=f"{key}={text} is no whole number")
        return int(text)

    limits = {"burst-seconds": number("burst_seconds")} if "burst_seconds" in specs else {}
    for key, option in RATES.items():
        most = number(f"{key}_max")
        if f"{key}_per_gb" in specs:
            rate = max(number(f"{key}_per_gb") * size_gib, number(f"{key}_per_gb_min"))
            limits[option] = min(rate, most or rate)
            continue
        if key in specs:
            limits[option] = number(key)
        if most:
            limits[f"burst-{option}"] = most
    return limits


def portals_of(gateways: list[dict[str, Any]]) -> list[tuple[str, str, str]]:
    """Returns the TCP addresses of all gateways, the running ones first.

    Nova keeps the list, so it includes gateways that are away now. Loopback counts only if there is nothing else.
    """
    found, untrusting = [], set()
    for gateway in sorted(gateways, key=lambda one: bool(one["state"] != "running")):
        for address in gateway["addresses"]:
            if address.startswith("rdma://"):
                continue
            host, _, port = address.rpartition(":")
            host = host.strip("[]")
            if gateway["needs_proof"] and not ipaddress.ip_address(host).is_loopback:
                untrusting.add(gateway["name"])
            else:
                found.append((host, port, gateway["state"]))
    remote = [one for one in found if not ipaddress.ip_address(one[0]).is_loopback]
    if untrusting:
        remedy = (f"os-brick passes no NVMe secret, so the gateways {', '.join(sorted(untrusting))} refuse compute "
                  "hosts: set trust_network under [nvmf] in their fastblock.toml, and restart them")
        if not any(state == "running" for _, _, state in remote):
            raise FastblockError(remedy)
        LOG.warning("A volume gets fewer paths: %s", remedy)
    found = remote or found
    if not any(state == "running" for _, _, state in found):
        raise FastblockError("no gateway serves NVMe/TCP: start 'fastblock nvmf'")
    return [(host, port, "tcp") for host, port, _ in found]


class FastblockDriver(driver.VolumeDriver):
    """Volumes are images of one pool. Each host gets its volumes through NVMe subsystems of its own."""

    VERSION = "1.0.0"

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._kept_rounds: dict[tuple[str, str], int] = {}
        self.configuration.append_config_values(OPTIONS)
        self._pool: str = self.configuration.fastblock_pool
        self._common_options: list[str] = []

    @staticmethod
    def get_driver_options() -> list[cfg.Opt]:
        return OPTIONS

    # ---- the backend ----

    def do_setup(self, context: contexts.RequestContext) -> None:
        settings = self.configuration
        self._common_options = ["--json", "--timeout", str(settings.fastblock_timeout)]
        if settings.fastblock_config:
            self._common_options += ["--config", settings.fastblock_config]
        if settings.fastblock_key:
            self._common_options += ["--key", settings.fastblock_key]

    def check_for_setup_error(self) -> None:
        self._usage()
        self._label_old_snapshots()

    def get_volume_stats(self, refresh: bool = False) -> dict[str, Any]:
        if refresh or not self._stats:
            # Not 'sparse_copy_volume': Cinder would skip zeros for encrypted volumes too, where holes read as noise.
            self._stats: dict[str, Any] = {
                "volume_backend_name": self.configuration.safe_get("volume_backend_name") or "fastblock",
                "vendor_name": "fastblock",
                "driver_version": self.VERSION,
                # With these two, Nova attaches and detaches one volume at a time on each host.
                "storage_protocol": constants.NVMEOF,
                "shared_targets": True,
                "reserved_percentage": self.configuration.reserved_percentage,
                "max_over_subscription_ratio": self.configuration.max_over_subscription_ratio,
                "thin_provisioning_support": True,
                "thick_provisioning_support": False,
                "online_extend_support": True,
                "QoS_support": True,
                "multiattach": False,
                **self._capacity(),
            }
            if self._stats["backend_state"] == "up":
                self._tidy()
        return self._stats

    def _tidy(self) -> None:
        """Runs with the statistics, which Cinder asks for once a minute."""
        with only_warning("Hosts and subsystems are checked later"):
            for image in self._run("image", "ls", self._pool, "--label", KEPT_LABEL, "--label", VOLUME_LABEL):
                with only_warning("A detach is checked later"):
                    self._finish_detaches(objects.Volume.get_by_id(contexts.get_admin_context(),
                                                                   image["labels"][VOLUME_LABEL]))
            with self._lock_subsystems():
                self._remove_idle_subsystems(keep=IDLE_SUBSYSTEMS)

    def _capacity(self) -> dict[str, Any]:
        try:
            pool = self._usage()
        except FastblockError as error:
            LOG.warning("The pool gets no new volumes for now: %s", error)
            return {"backend_state": "down", "total_capacity_gb": 0, "free_capacity_gb": 0}
        return {
            "backend_state": "up",
            "total_capacity_gb": round((pool["stored_bytes"] + pool["available_bytes"]) / GIB, 2),
            "free_capacity_gb": round(pool["available_bytes"] / GIB, 2),
            "provisioned_capacity_gb": round(pool["provisioned_bytes"] / GIB, 2),
            "total_volumes": pool["images"],
        }

    def _usage(self) -> Any:
        for pool in self._run("df")["pools"]:
            if pool["name"] == self._pool:
                return pool
        raise FastblockError(f"there is no pool '{self._pool}', or the key lacks '--manage {self._pool}'")

    # ---- volumes ----

    def create_volume(self, volume: objects.Volume) -> None:
        self._run("image", "create", *self._new_image(volume))
        self._limit(volume, volume.volume_type_id, volume.size)

    def delete_volume(self, volume: objects.Volume) -> None:
        self._detach_all(volume)
        self._remove_clone_snapshots("--prefix", f"{volume.name}@", "--label", CLONE_LABEL)
        self._remove_clone_snapshots("--label", f"{CLONE_LABEL}={volume.id}")
        try:
            self._run_when_closed("image", "rm", self._image(volume), unless={"no_image"})
        except FastblockError as error:
            if error.reason not in {"in_use", "attached", "has_snapshots"}:
                raise
            if error.reason == "has_snapshots" and self._trash_if_only_scheduled(volume):
                return
            LOG.warning("The volume stays: %s", error)
            raise exception.VolumeIsBusy(volume_name=volume.name) from error

    def _trash_if_only_scheduled(self, volume: objects.Volume) -> bool:
        """Cinder does not know the snapshots of a schedule. They go with the image; the trash respects their locks."""
        if not all(one["scheduled"] or one.get("held") for one in self._run("snap", "ls", self._image(volume))):
            return False
        has_grace = any(pool["name"] == self._pool and pool["grace_ms"] for pool in self._run("pool", "ls"))
        self._run("trash", "mv", self._image(volume), *([] if has_grace else ["--grace", "1s"]))
        return True

    def extend_volume(self, volume: objects.Volume, new_size: int) -> None:
        try:
            self._limit(volume, volume.volume_type_id, new_size)  # first: a failure must leave the old size
        except FastblockError as error:
            if error.reason not in {"permission", "wrong_state"}:  # a tenant raises no limit
                raise
            LOG.warning("The volume keeps its limits: %s", error)
        self._run("image", "resize", self._image(volume), "--size", f"{new_size}G")

    def retype(self, context: contexts.RequestContext, volume: objects.Volume, new_type: objects.VolumeType,
               diff: Mapping[str, Any], host: Mapping[str, Any]) -> bool:
        if diff.get("encryption"):
            return False  # Cinder has to copy the data
        self._limit(volume, new_type["id"], volume.size)
        return True

    def update_migrated_volume(self, ctxt: contexts.RequestContext, volume: objects.Volume, new_volume: objects.Volume,
                               original_volume_status: str) -> dict[str, Any]:
        """The copy keeps its name. After a rename, a crash would leave the database with the wrong image."""
        try:
            self._run("image", "label", self._image(new_volume), f"{VOLUME_LABEL}={volume.id}")
        except FastblockError as error:  # the guest may use the copy already, so the migration must end
            LOG.warning("The image keeps its old label: %s", error)
        return {"_name_id": new_volume.name_id, "provider_location": new_volume.provider_location}

    def _limit(self, volume: objects.Volume, type_id: str | None, size_gib: int) -> None:
        qos = volume_types.get_volume_type_qos_specs(type_id)["qos_specs"] if type_id else None
        limits = limits_of(qos["specs"], size_gib) if qos and qos["consumer"] != "front-end" else {}
        self._run("image", "limit", self._image(volume), "--unset", ALL_LIMITS,
                  *(f"--{option}={value}" for option, value in limits.items()))

    # ---- snapshots and clones ----

    def create_snapshot(self, snapshot: objects.Snapshot) -> None:
        self._run("snap", "create", self._snapshot(snapshot), "--label", f"{VOLUME_LABEL}={snapshot.volume_id}",
                  "--if-missing", unless={"differs"})  # an earlier driver has made it without the label

    def _label_old_snapshots(self) -> None:
        """The label prevents a rename. A driver before 0.4.0 has made snapshots without it."""
        bare = {f"{one['image']}@{one['name']}" for one in self._run("snap", "ls", self._pool)
                if VOLUME_LABEL not in one["labels"]}
        for snapshot in objects.SnapshotList.get_by_host(contexts.get_admin_context(), self.host) if bare else []:
            with only_warning("A snapshot is not protected from a rename"):
                if (spec := self._snapshot(snapshot)) in bare:
                    self._run("image", "label", spec, f"{VOLUME_LABEL}={snapshot.volume_id}")

    def delete_snapshot(self, snapshot: objects.Snapshot) -> None:
        try:
            self._remove_snapshot(self._snapshot(snapshot))
        except FastblockError as error:
            if error.reason not in {"in_use", "attached", "wrong_state"}:
                raise
            LOG.warning("The snapshot stays: %s", error)
            raise exception.SnapshotIsBusy(snapshot_name=snapshot.name) from error

    def snapshot_revert_use_temp_snapshot(self) -> bool:
        """An interrupted rollback is finished by repeating it."""
        return False

    def revert_to_snapshot(self, context: contexts.RequestContext, volume: objects.Volume,
                           snapshot: objects.Snapshot) -> None:
        self._detach_all(volume)
        self._run_when_closed("snap", "rollback", self._snapshot(snapshot), "--no-undo")
        if volume.size > snapshot.volume_size:  # the rollback has restored the size, too
            self._run("image", "resize", self._image(volume), "--size", f"{volume.size}G")

    def create_volume_from_snapshot(self, volume: objects.Volume, snapshot: objects.Snapshot) -> None:
        self._check_encryption(volume, snapshot)
        if not self._exists(volume):
            self._run("image", "clone", self._snapshot(snapshot), *self._new_image(volume))
        self._finish_clone(volume)

    def create_cloned_volume(self, volume: objects.Volume, src_vref: objects.Volume) -> None:
        self._check_encryption(volume, src_vref)
        parent = f"{self._image(src_vref)}@clone-{volume.id}"
        try:
            if not self._exists(volume):
                self._run("snap", "create", parent, "--label", f"{CLONE_LABEL}={volume.id}", "--if-missing")
                self._run("image", "clone", parent, *self._new_image(volume))
        finally:
            self._remove_snapshot(parent)  # the cluster keeps its data for the clone
        self._finish_clone(volume)

    @staticmethod
    def _check_encryption(volume: objects.Volume, source: objects.Volume | objects.Snapshot) -> None:
        """A clone has the bytes of its source. Cinder's temporary clones have the source's type, but no key."""
        if (volume.volume_type_id != source.volume_type_id
                and bool(volume.encryption_key_id) != bool(source.encryption_key_id)):
            raise exception.InvalidInput(reason="a clone cannot add or remove encryption: retype it afterwards")

    def _finish_clone(self, volume: objects.Volume) -> None:
        parent = self._run("image", "info", self._image(volume))["parent"]
        if parent and parent["depth"] >= FLATTEN_DEPTH:
            self._run("image", "flatten", self._image(volume))
        self._limit(volume, volume.volume_type_id, volume.size)

    def _remove_clone_snapshots(self, *filters: str) -> None:
        for snapshot in self._run("snap", "ls", self._pool, *filters):
            self._remove_snapshot(f"{snapshot['image']}@{snapshot['name']}")

    def _remove_snapshot(self, spec: str) -> None:
        self._run("snap", "rm", spec, unless={"no_image", "no_snapshot"})

    # ---- hosts ----

    def create_export(self, context: contexts.RequestContext, volume: objects.Volume,
                      connector: Mapping[str, Any]) -> None:
        """Does nothing: a volume is exported for each connection."""

    def ensure_export(self, context: contexts.RequestContext, volume: objects.Volume) -> None:
        """Does nothing: the monitors keep the subsystems."""

    def remove_export(self, context: contexts.RequestContext, volume: objects.Volume) -> None:
        """Does nothing: Cinder calls it while other hosts still use the volume."""

    def validate_connector(self, connector: Mapping[str, Any]) -> None:
        # Users of the API choose the connector, and '--allow' also takes 'any' and lists.
        nqn = connector.get("nqn")
        if not isinstance(nqn, str) or not nqn.startswith("nqn.") or "," in nqn or nqn.split() != [nqn]:
            raise exception.InvalidConnectorException(missing="the host's NQN, which needs nvme-cli there")

    def initialize_connection(self, volume: objects.Volume, connector: Mapping[str, Any],
                              initiator_data: object = None) -> dict[str, Any]:
        self.validate_connector(connector)
        nqn, image = connector["nqn"], self._image(volume)
        with self._lock_hosts(volume):
            with self._lock_subsystems():
                listed = self._run("subsystem", "ls")
                is_new = self._check_host(volume, nqn, listed)
                portals = portals_of(listed["gateways"])
                read_only = asks_read_only(volume, connector)
                if read_only is None:
                    read_only = self._is_read_only_elsewhere(volume, listed)
                name = self._choose_subsystem(volume, nqn, listed) or self._new_subsystem(nqn)
                self._list_private(name, nqn)
                if is_new:  # after a failure, Cinder neither records the host nor detaches it
                    with only_warning("A failed attach would leave the volume to its host"):
                        self._note_kept(volume, self._host_id(nqn), True)
                name, nsid = self._add_or_move_on(volume, name, connector, read_only)
            subsystem = self._list_private(name, nqn)["subsystems"][0]
            offered = {one["nsid"]: one for one in subsystem["volumes"]}
            if nsid not in offered:
                raise FastblockError(f"{image} was detached while it was being attached")
            self._note_kept(volume, self._host_id(nqn), False)  # this connection may have no record
        data = {"target_nqn": subsystem["nqn"], "host_nqn": nqn, "vol_uuid": offered[nsid]["uuid"], "portals": portals,
                "volume_id": volume.id, "discard": True}
        if offered[nsid]["block_bytes"] == 4096:  # QEMU shows the guest 512 bytes, unless Nova tells it otherwise
            data.update(logical_block_size="4096", physical_block_size="4096")
        return {"driver_volume_type": "nvmeof", "data": data}

    def terminate_connection(self, volume: objects.Volume, connector: Mapping[str, Any] | None, **kwargs: Any) -> None:
        if not connector:
            self._detach_all(volume)
        elif isinstance(nqn := connector.get("nqn"), str):
            with self._lock_hosts(volume):
                # A guest that is resized on its host has two attachments there. The one that ends is still recorded.
                if self._count_on(volume, nqn) > (0 if isinstance(connector, OwnConnector) else 1):
                    self._note_kept(volume, self._host_id(nqn), True)
                else:
                    self._detach_host(volume, self._host_id(nqn))
        elif connector not in self._recorded_connectors(volume):  # a forced detach comes without 'force'
            self.validate_connector(connector)  # the operator must not believe that a host was shut out

    def accept_transfer(self, context: contexts.RequestContext, volume: objects.Volume, new_user: str,
                        new_project: str) -> None:
        """Ends the connections of the old owner that Cinder has no record of."""
        if not self._recorded_connectors(volume):
            self._detach_all(volume)

    @staticmethod
    def _recorded_connectors(volume: objects.Volume) -> list[Mapping[str, Any]]:
        recorded = objects.VolumeAttachmentList.get_all_by_volume_id(contexts.get_admin_context(), volume.id)
        return [one.connector for one in recorded if one.connector]

    def _is_read_only_elsewhere(self, volume: objects.Volume, listed: Any) -> bool:
        """Returns the mode for an attachment that one call creates and connects. Nova does that in a migration, where
        the instance has another attachment."""
        recorded = objects.VolumeAttachmentList.get_all_by_volume_id(contexts.get_admin_context(), volume.id)
        instances = {one.instance_uuid for one in recorded if not one.connector and one.attach_mode is None}
        others = [one for one in recorded if one.connector and one.instance_uuid and {one.instance_uuid} == instances]
        # The gateways' mode counts: Cinder records none for an attachment that an earlier migration has made.
        modes = {bool(entry["read_only"]) for one in others
                 for subsystem in self._subsystems_of(self._host_id(one.connector.get("nqn")), listed)
                 for entry in self._entries(volume, subsystem)}
        if not modes:
            raise FastblockError("Cinder tells no mode if one call creates and connects an attachment: create it "
                                 "without a connector, then update it")
        if False in modes and (True in modes or any(one.attach_mode == "ro" for one in others)):
            raise FastblockError(f"{volume.name} is writable, but attached in the mode 'ro': detach it, and attach it "
                                 "again")
        return True in modes

    def _count_on(self, volume: objects.Volume, nqn: str) -> int:
        return sum(one.get("nqn") == nqn for one in self._recorded_connectors(volume))

    def _lock_hosts(self, volume: objects.Volume) -> Any:
        return lockutils.lock(f"fastblock-{self._image(volume)}")

    def _kept_hosts(self, volume: objects.Volume) -> set[str]:
        image = self._run("image", "info", self._image(volume), unless={"no_image"})
        return set(image["labels"].get(KEPT_LABEL, "").split()) if image else set()

    def _note_kept(self, volume: objects.Volume, host_id: str, is_kept: bool) -> None:
        self._kept_rounds.pop((volume.id, host_id), None)
        hosts = self._kept_hosts(volume)
        if is_kept != (host_id in hosts):
            text = " ".join(sorted(hosts ^ {host_id}))
            self._run("image", "label", self._image(volume),
                      f"{KEPT_LABEL}={text}" if text else f"--remove={KEPT_LABEL}", unless={"no_image"})

    def _finish_detaches(self, volume: objects.Volume) -> None:
        """Two detaches at the same time each leave the volume to the other: Cinder deletes their records later."""
        with self._lock_hosts(volume):
            recorded = objects.VolumeAttachmentList.get_all_by_volume_id(contexts.get_admin_context(), volume.id)
            if all(one.connector for one in recorded):  # an attachment without one may be for any host
                for host_id in self._kept_hosts(volume) - {self._host_id(one.connector.get("nqn")) for one in recorded}:
                    self._detach_host(volume, host_id)
                self._forget_kept(volume, [self._host_id(one.connector.get("nqn")) for one in recorded])

    def _forget_kept(self, volume: objects.Volume, recorded: list[str]) -> None:
        """An attachment that stays for long was no second detach. A reset of its state must not take its disk."""
        for host_id in self._kept_hosts(volume):
            if recorded.count(host_id) == 1:
                rounds = self._kept_rounds[volume.id, host_id] = self._kept_rounds.get((volume.id, host_id), 0) + 1
                if rounds >= KEPT_ROUNDS:
                    self._note_kept(volume, host_id, False)

    def _detach_host(self, volume: objects.Volume, host_id: str) -> None:
        subsystems = self._subsystems_of(host_id, self._run("subsystem", "ls"))
        for subsystem in subsystems:
            self._detach(volume, subsystem["name"])
        if not subsystems:
            self._usage()  # fails if they are only hidden from the key
        self._note_kept(volume, host_id, False)

    def _detach_volume(self, context: contexts.RequestContext, attach_info: Any, volume: objects.Volume,
                       properties: Mapping[str, Any], *args: Any, **kwargs: Any) -> None:
        """Ends Cinder's own use, such as an upload to Glance. A guest on the same host keeps the volume."""
        super()._detach_volume(context, attach_info, volume, OwnConnector(properties), *args, **kwargs)

    # ---- subsystems ----

    def _lock_subsystems(self) -> Any:
        """Keeps an empty subsystem from its removal until it has got its volume."""
        return lockutils.lock(f"fastblock-{self._pool}")

    def _is_named_after(self, subsystem: Any, host_id: str) -> bool:
        """A pool may have become a tenant's since the attach, or have ceased to be one."""
        name: str = subsystem["name"].removeprefix(f"{self._pool}.")
        # The first form is that of drivers up to 0.4.0.
        return name == SUBSYSTEM_PREFIX + host_id or name.startswith(f"{SUBSYSTEM_PREFIX}{host_id[:HOST_DIGITS]}-")

    def _subsystems_of(self, host_id: str, listed: Any) -> list[Any]:
        """Returns the subsystems of a host, the oldest first."""
        return sorted((one for one in listed["subsystems"] if self._is_named_after(one, host_id)),
                      key=lambda one: int(one["created_ms"]))

    def _own_subsystems(self, listed: Any) -> list[Any]:
        return [one for one in listed["subsystems"]
                if len(one["hosts"]) == 1 and self._is_named_after(one, self._host_id(one["hosts"][0]))]

    def _entries(self, volume: objects.Volume, subsystem: Any) -> list[Any]:
        return [entry for entry in subsystem["volumes"] if entry["image"] == self._image(volume)]

    def _check_host(self, volume: objects.Volume, nqn: str, listed: Any) -> bool:
        """Raises unless the host may have the volume. Returns True if it does not have it yet."""
        if nqn not in (self.configuration.fastblock_hosts or [nqn]):
            raise FastblockError(f"host {nqn} gets no volume: add it to 'fastblock_hosts'")
        hosts = {one["hosts"][0] for one in self._own_subsystems(listed) if self._entries(volume, one)}
        if nqn not in hosts and len(hosts) >= HOSTS_OF_VOLUME:
            raise FastblockError(f"{len(hosts)} hosts have {self._image(volume)}, which is the limit: detach it first")
        return nqn not in hosts

    def _choose_subsystem(self, volume: objects.Volume, nqn: str, listed: Any) -> str | None:
        """Returns the host's subsystem that has the volume, or else its newest."""
        subsystems = self._subsystems_of(self._host_id(nqn), listed)
        chosen = [one for one in subsystems if self._entries(volume, one)] or subsystems
        return str(chosen[-1]["name"]) if chosen else None

    def _new_subsystem(self, nqn: str) -> str:
        try:
            return self._create_subsystem(nqn)
        except FastblockError as error:
            if error.reason not in {"failed", "quota_exceeded"}:  # the limits of the cluster and of a tenant
                raise
        self._remove_idle_subsystems(keep=0)
        return self._create_subsystem(nqn)

    def _create_subsystem(self, nqn: str) -> str:
        """The name is random, since the host may still know the volume numbers of a removed subsystem."""
        name = f"{SUBSYSTEM_PREFIX}{self._host_id(nqn)[:HOST_DIGITS]}-{secrets.token_hex()[:RANDOM_DIGITS]}"
        try:
            self._run("subsystem", "create", name, "--allow", nqn, "--no-secret")
        except FastblockError as error:
            if error.reason != "permission":
                raise
            name = f"{self._pool}.{name}"  # the new subsystems of a tenant
            self._run("subsystem", "create", name, "--allow", nqn, "--no-secret")
        return name

    def _remove_idle_subsystems(self, keep: int) -> None:
        """Keeps the oldest, unless their host has a newer one. The monitors refuse to remove one that has got a volume
        meanwhile."""
        own = sorted(self._own_subsystems(self._run("subsystem", "ls")), key=lambda one: int(one["created_ms"]))
        newest = {one["hosts"][0]: one["name"] for one in own}
        idle = [one["name"] for one in own if not one["volumes"] and not one["secured_hosts"]]
        kept = [name for name in idle if name in newest.values()][:keep]
        for name in idle:
            if name not in kept:
                self._run("subsystem", "rm", name, unless={"no_subsystem", "wrong_state"})

    def _add_or_move_on(self, volume: objects.Volume, name: str, connector: Mapping[str, Any],
                        read_only: bool) -> tuple[str, Any]:
        """Returns the volume's subsystem and number. A host gets a new subsystem when its numbers are used up."""
        try:
            return name, self._add(volume, name, connector, read_only)
        except FastblockError as error:
            if error.reason != "number_used":
                raise
        self._detach(volume, name)  # monitors of 0.4.0 list it there all the same
        name = self._new_subsystem(connector["nqn"])
        return name, self._add(volume, name, connector, read_only)

    def _add(self, volume: objects.Volume, name: str, connector: Mapping[str, Any], read_only: bool) -> Any:
        """Returns the volume's number. All connections of one host have one mode."""
        def add(protected: bool) -> Any:
            options = ["--read-only"] if protected else []
            return self._run("subsystem", "add", name, self._image(volume), "--shared", *options)["nsid"]

        try:
            return add(read_only)
        except FastblockError as error:
            if error.reason != "differs":
                raise
            if volume.attach_status != "attached":  # an interrupted call has left the other mode
                self._detach(volume, name)
                return add(read_only)
            if read_only or "mode" in connector:
                raise
        return add(True)  # Cinder itself reads a volume that a guest on its host may only read

    def _list_private(self, name: str, nqn: str) -> Any:
        """Lists a subsystem that admits only this host. Another key may have made it first."""
        listed = self._run("subsystem", "ls", name)
        subsystem = listed["subsystems"][0]
        if subsystem["any_host"] or subsystem["hosts"] != [nqn]:
            raise FastblockError(f"subsystem {name} must allow {nqn} and no other host: 'fastblock subsystem ls'")
        if subsystem["secured_hosts"]:
            raise FastblockError(f"os-brick passes no NVMe secret, but {nqn} has one in subsystem {name}: "
                                 "deny that host, and allow it with --no-secret")
        return listed

    def _detach_all(self, volume: objects.Volume) -> None:
        if not self._exists(volume):  # fails if the key may not see it: its subsystems would be hidden, too
            return
        for subsystem in self._run("subsystem", "ls")["subsystems"]:
            is_own = subsystem["name"].removeprefix(f"{self._pool}.").startswith(SUBSYSTEM_PREFIX)
            if is_own and self._entries(volume, subsystem):
                self._detach(volume, subsystem["name"])

    def _detach(self, volume: objects.Volume, subsystem: str) -> None:
        if not self._run("subsystem", "remove", subsystem, self._image(volume),
                         unless={"not_attached", "no_subsystem"}):
            self._usage()  # fails if the subsystem is only hidden from the key

    # ---- names ----

    def _image(self, volume: objects.Volume) -> str:
        return f"{self._pool}/{volume.name}"

    def _new_image(self, volume: objects.Volume) -> list[str]:
        return [self._image(volume), "--size", f"{volume.size}G", "--label", f"{VOLUME_LABEL}={volume.id}",
                "--if-missing"]

    def _snapshot(self, snapshot: objects.Snapshot) -> str:
        return f"{self._pool}/{snapshot.volume_name}@{snapshot.name}"

    def _host_id(self, nqn: str) -> str:
        """Each pool has its own subsystems: a key changes one only if it may manage all volumes there."""
        return hashlib.sha256(f"{self._pool} {nqn}".encode()).hexdigest()[:24]

    # ---- commands ----

    def _exists(self, volume: objects.Volume) -> bool:
        return self._run("image", "info", self._image(volume), unless={"no_image"}) is not None

    def _run_when_closed(self, *arguments: str, unless: Collection[str] = ()) -> None:
        """A gateway closes an image a moment after its last detach."""
        end = time.monotonic() + self.configuration.fastblock_timeout
        while True:
            try:
                self._run(*arguments, unless=unless)
                return
            except FastblockError as error:
                if error.reason != "in_use" or time.monotonic() >= end:
                    raise
            time.sleep(RETRY_SECONDS)

    def _run(self, *arguments: str, unless: Collection[str] = ()) -> Any:
        """Returns the command's JSON, or None if it fails with one of the codes in 'unless'."""
        command = (self.configuration.fastblock_program, *arguments)
        try:
            return json.loads(self._execute(*command, *self._common_options)[0])
        except processutils.ProcessExecutionError as failure:
            try:
                error = json.loads(failure.stdout)["error"]
                reason, text = error["code"], error["message"]
            except (ValueError, LookupError, TypeError):
                reason, text = "failed", f"exit code {failure.exit_code}: {failure.stderr}"
        except (OSError, ValueError) as failure:
            reason, text = "failed", str(failure)
        if reason in unless:
            return None
        raise FastblockError(f"{' '.join(command)}: {text}", reason)
