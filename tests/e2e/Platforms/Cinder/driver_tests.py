# mypy: disable-error-code="import"
"""Cinder's manager runs the driver on a real cluster, with a key that may only manage the pool.

By hand: PYTHONPATH=tests/soak python3 tests/e2e/Platforms/Cinder/driver_tests.py [-k NAME]
With FASTBLOCK_EVERY_KILL=1, methods are killed after each of their commands, not only after the third.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import socket
import subprocess
import time
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterator
from unittest import mock

from cinder import exception, objects
from oslo_config import cfg

from cinder_service import Service, started

GIB = 1 << 30
BLOCK = 4096
service: Service


class Killed(BaseException):
    """The end of the driver's process: no later command runs."""


def setUpModule() -> None:
    global service
    service = unittest.enterModuleContext(started())


def new_host() -> dict[str, str]:
    return {"host": "compute", "nqn": f"nqn.2014-08.org.nvmexpress:uuid:{uuid.uuid4()}"}


def image(volume: objects.Volume) -> str:
    return f"vol/{volume.name}"


def info(volume: objects.Volume) -> Any:
    return service.cli("image", "info", image(volume))


def limits(volume: objects.Volume, *names: str) -> list[int]:
    found = service.cli("image", "limit", image(volume))
    return [found[name] for name in names]


def exists(volume: objects.Volume) -> bool:
    return bool(service.cli("image", "ls", "vol", "--prefix", volume.name))


def hosts_of(volume: objects.Volume) -> set[str]:
    return {host for one in service.cli("subsystem", "ls")["subsystems"] for host in one["hosts"]
            if any(entry["image"] == image(volume) for entry in one["volumes"])}


def is_protected(connection: Any) -> bool:
    return bool(service.cli("subsystem", "ls", connection["target_nqn"])["subsystems"][0]["volumes"][0]["read_only"])


def scribble(volume: objects.Volume) -> bytes:
    """Writes a random first block, and returns it."""
    block, server = os.urandom(BLOCK), uuid.uuid4().hex
    subprocess.run(["nbdcopy", "-", service.cluster.start_nbd(server, image(volume))], input=block, check=True)
    service.cluster.stop(server)
    return block


def first_block(volume: objects.Volume) -> bytes:
    path = service.cluster.path(f"{uuid.uuid4()}.raw")
    service.cli("image", "export", image(volume), path)
    with open(path, "rb") as file:
        return file.read(BLOCK)


@contextlib.contextmanager
def settings(**values: object) -> Iterator[None]:
    for name, value in values.items():
        cfg.CONF.set_override(name, value, "fastblock")
    service.driver.do_setup(service.context)
    try:
        yield
    finally:
        for name in values:
            cfg.CONF.clear_override(name, "fastblock")
        service.driver.do_setup(service.context)


def is_killed(after: int, method: Callable[..., object], *arguments: object) -> bool:
    """Lets a method run that number of commands. False if it needs no more."""
    execute, count = service.driver._execute, itertools.count()

    def counted(*command: str) -> object:
        if next(count) >= after:
            raise Killed()
        return execute(*command)

    with mock.patch.object(service.driver, "_execute", counted), contextlib.suppress(Killed):
        method(*arguments)
        return False
    return True


class Volumes(unittest.TestCase):
    def test_the_scheduler_hears_of_the_pool_and_its_quota(self) -> None:
        service.cli("pool", "set", "vol", "--max-used", "512M")
        stats = service.driver.get_volume_stats(refresh=True)
        self.assertEqual(("up", 0.5), (stats["backend_state"], stats["total_capacity_gb"]))
        self.assertIsNone(service.create().shared_targets)  # tells Nova to take its lock

    def test_snapshots_and_clones_keep_their_data(self) -> None:
        volume = service.create()
        old, snapshot = scribble(volume), service.snapshot(volume)
        service.extend(volume, 2)
        new = scribble(volume)
        restored, clone = service.create(snapshot_id=snapshot.id), service.create(source_volid=volume.id, size=3)
        service.revert(volume, snapshot)
        self.assertEqual(old, first_block(volume))
        self.assertEqual([GIB, 2 * GIB, 3 * GIB], [info(one)["size_bytes"] for one in (restored, volume, clone)])
        service.manager.delete_snapshot(service.context, snapshot)
        service.manager.delete_volume(service.context, volume)
        self.assertFalse(exists(volume))
        self.assertEqual([old, new], [first_block(restored), first_block(clone)])

    def test_clones_of_clones_pass_the_limit_of_ancestors(self) -> None:
        volume = service.create()
        block = scribble(volume)
        for _ in range(9):
            source, volume = volume, service.record()
            service.driver.create_cloned_volume(volume, source)
        self.assertEqual((3, block), (info(volume)["parent"]["depth"], first_block(volume)))

    def test_limits_follow_size_and_type(self) -> None:
        volume = service.create(volume_type_id=service.new_type(
            total_iops_sec="500", total_iops_sec_max="900", read_iops_sec_per_gb="100", read_iops_sec_per_gb_min="150",
            write_iops_sec_per_gb="100", write_iops_sec_max="250"))
        names = "iops", "burst_iops", "read_iops", "write_iops"
        self.assertEqual([500, 900, 150, 100], limits(volume, *names))
        service.extend(volume, 3)
        self.assertEqual([500, 900, 300, 250], limits(volume, *names))
        service.manager.retype(service.context, volume, service.new_type("front-end", total_iops_sec="7"),
                               {"host": volume.host})
        self.assertEqual([0, 0, 0, 0], limits(volume, *names))
        wrong = service.record(volume_type_id=service.new_type(total_iops_sec="many"))
        self.assertRaises(exception.InvalidQoSSpecs, service.driver.create_volume, wrong)

    def test_the_driver_claims_no_change_of_encryption(self) -> None:
        plain = service.create()
        secret = service.create(volume_type_id=service.new_type(), encryption_key_id=str(uuid.uuid4()))
        for pair in (plain, secret), (secret, plain):
            self.assertRaises(exception.InvalidInput, service.driver.create_cloned_volume, *pair)
        self.assertRaises(exception.InvalidInput, service.driver.create_volume_from_snapshot, secret,
                          service.snapshot(plain))
        self.assertFalse(service.driver.retype(service.context, plain, secret.volume_type,
                                               {"encryption": {"provider": (None, "luks")}}, {}))
        self.assertTrue(exists(service.driver._create_temp_cloned_volume(service.context, secret)))  # for a backup

    def test_each_migration_keeps_the_copy_and_deletes_the_original(self) -> None:
        volume = service.create()
        for _ in range(2):
            original, copy = volume.name, service.create()
            block = scribble(copy)
            service.manager.update_migrated_volume(service.context, volume, copy, "available")
            service.manager.delete_volume(service.context, volume.finish_volume_migration(copy))
            self.assertEqual([], service.cli("image", "ls", "vol", "--prefix", original))
            self.assertEqual((block, volume.id), (first_block(volume), info(volume)["labels"]["cinder.volume"]))
        service.snapshot(volume)
        self.assertEqual(1, info(volume)["snapshots"])

    def test_snapshots_of_a_schedule_go_with_their_volume(self) -> None:
        volume = service.create()
        service.cli("pool", "set", "vol", "--max-lock", "1h")  # the lock keeps the image in the trash
        service.cli("snap", "schedule", "add", image(volume), "--every", "1d", "--keep", "last=1", "--lock", "1h")
        service.cluster.until(lambda: bool(info(volume)["snapshots"]), "the first snapshot")
        service.driver.delete_volume(volume)
        kept, = service.cli("trash", "ls", "vol")
        self.assertEqual((image(volume), 1000), (kept["image"], kept["kept_until_ms"] - kept["moved_ms"]))

    def test_a_start_labels_the_snapshots_of_an_older_driver(self) -> None:
        volume = service.create()
        service.cli("image", "label", f"{image(volume)}@{service.snapshot(volume).name}", "--remove", "cinder.volume")
        service.cli("snap", "create", f"{image(volume)}@mine")
        service.driver.check_for_setup_error()
        self.assertEqual([{"cinder.volume": volume.id}, {}],
                         [one["labels"] for one in service.cli("snap", "ls", image(volume))])

    def test_what_an_operator_uses_is_busy(self) -> None:
        volume = service.create()
        snapshot = service.snapshot(volume)
        self.assertRaises(exception.VolumeIsBusy, service.driver.delete_volume, volume)
        service.cli("subsystem", "create", "mine")
        service.cli("subsystem", "add", "mine", f"{image(volume)}@{snapshot.name}")
        self.assertRaises(exception.SnapshotIsBusy, service.driver.delete_snapshot, snapshot)


class Hosts(unittest.TestCase):
    def test_a_volume_moves_between_two_hosts(self) -> None:
        volume, one, two = service.create(), new_host(), new_host()
        first, second = service.attach(volume, one), service.attach(volume, two)
        self.assertEqual({one["nqn"], two["nqn"]}, hosts_of(volume))
        self.assertNotEqual(first["target_nqn"], second["target_nqn"])
        self.assertEqual(("nvmeof", first["vol_uuid"], 2),
                         (second["driver_volume_type"], second["vol_uuid"], len(second["portals"])))
        for host, port, _ in second["portals"]:
            socket.create_connection((host, int(port))).close()
        service.extend(volume, 2)
        service.manager.init_host(service_id=service.row.id)  # a restart, which calls ensure_export
        service.detach(volume, first)
        self.assertEqual(("in-use", {two["nqn"]}), (volume.status, hosts_of(volume)))
        service.manager.initialize_connection(service.context, volume, one)
        service.manager.terminate_connection(service.context, volume.id, None, force=True)
        self.assertEqual(set(), hosts_of(volume))

    def test_a_host_keeps_a_volume_until_its_last_attachment_ends(self) -> None:
        volume, host = service.create(), new_host()
        first, second = service.attach(volume, host), service.attach(volume, host)
        service.detach(volume, first)
        service.driver._detach_volume(service.context, None, volume, host, force=True)  # as after an upload
        self.assertEqual({host["nqn"]}, hosts_of(volume))
        service.detach(volume, second)
        self.assertEqual(set(), hosts_of(volume))

    def test_two_detaches_at_once_end_the_access_of_their_host(self) -> None:
        volume, host = service.create(), new_host()
        attachments = [service.attach(volume, host)["attachment_id"] for _ in range(2)]
        for one in attachments:
            service.manager.attachment_delete(service.context, one, volume)
        for one, hosts in zip(attachments, [{host["nqn"]}, set()]):
            service.manager.db.volume_detached(service.context, volume.id, one)
            service.driver.get_volume_stats(refresh=True)
            self.assertEqual(hosts, hosts_of(volume))
        self.assertEqual(["cinder.volume"], list(info(volume)["labels"]))

    def test_a_host_loses_the_volume_after_a_failed_attach(self) -> None:
        volume, host, execute = service.create(), new_host(), service.driver._execute

        def lose_the_answer(*command: str) -> object:
            result = execute(*command)
            if command[1:3] == ("subsystem", "add"):
                raise OSError("the answer is lost")
            return result

        with mock.patch.object(service.driver, "_execute", lose_the_answer):
            self.assertRaises(exception.CinderException, service.driver.initialize_connection, volume, host)
        self.assertEqual({host["nqn"]}, hosts_of(volume))
        service.driver.get_volume_stats(refresh=True)
        self.assertEqual(set(), hosts_of(volume))
        service.driver.initialize_connection(volume, host)
        service.driver.get_volume_stats(refresh=True)
        self.assertEqual({host["nqn"]}, hosts_of(volume))

    def test_an_attachment_that_stays_survives_a_reset_of_its_state(self) -> None:
        volume, host = service.create(), new_host()
        attachments = [service.attach(volume, host)["attachment_id"] for _ in range(2)]
        service.manager.attachment_delete(service.context, attachments[0], volume)
        with mock.patch("fastblock_cinder.KEPT_ROUNDS", 1):
            for one in attachments:
                service.manager.db.volume_detached(service.context, volume.id, one)
                service.driver.get_volume_stats(refresh=True)
        self.assertEqual({host["nqn"]}, hosts_of(volume))

    def test_the_target_of_a_migration_is_writable(self) -> None:
        volume = service.create()
        volume.migration_status = "target:source"
        nqn = service.driver.initialize_connection(volume, {**new_host(), "mode": "ro"})["data"]["target_nqn"]
        self.assertFalse(service.cli("subsystem", "ls", nqn)["subsystems"][0]["volumes"][0]["read_only"])

    def test_a_flag_that_hides_the_mode_is_deleted(self) -> None:
        volume, host = service.create(), new_host()
        service.manager.db.volume_admin_metadata_update(service.context, volume.id, {"readonly": "False"}, False)
        self.assertRaisesRegex(exception.CinderException, "attach the volume again", service.attach, volume, host, "ro")
        self.assertEqual(set(), hosts_of(volume))
        self.assertEqual({}, service.manager.db.volume_admin_metadata_get(service.context, volume.id))
        self.assertTrue(is_protected(service.attach(volume, host, "ro")))

    def test_an_attachment_without_a_mode_takes_that_of_its_instance_or_fails(self) -> None:
        for mode in "ro", "rw":
            volume, instance = service.create(), str(uuid.uuid4())
            source = service.attach(volume, new_host(), mode, instance)
            for _ in range(2):
                target = service.attach(volume, new_host(), None, instance)
                self.assertEqual(mode == "ro", is_protected(target))
                service.detach(volume, source)
                source = target
            self.assertRaisesRegex(exception.CinderException, "without a connector", service.attach, volume, new_host(),
                                   None)

    def test_a_read_only_attachment_never_joins_a_writable_one(self) -> None:
        volume, host = service.create(), new_host()
        service.attach(volume, host)
        self.assertRaisesRegex(exception.CinderException, "is writable", service.attach, volume, host, "ro")

    def test_the_gateways_enforce_a_read_only_attachment(self) -> None:
        volume, host = service.create(), new_host()
        service.driver.initialize_connection(volume, host)  # left by an interrupted call
        nqn = service.attach(volume, host, "ro")["target_nqn"]
        service.driver.initialize_connection(volume, host)  # as for an upload
        self.assertTrue(service.cli("subsystem", "ls", nqn)["subsystems"][0]["volumes"][0]["read_only"])
        self.assertRaisesRegex(exception.CinderException, "is read-only", service.attach, volume, host)

    def test_invented_hosts_leave_subsystems_for_others(self) -> None:
        driver, volume, invented = service.driver, service.create(), new_host()
        with settings(fastblock_hosts=[new_host()["nqn"]]):
            self.assertRaisesRegex(exception.CinderException, "fastblock_hosts", driver.initialize_connection,
                                   volume, invented)
        for one in service.cli("subsystem", "ls")["subsystems"]:
            service.cli("subsystem", "rm", one["name"], "--force")
        service.cli("pool", "set", "vol", "--tenant", "0.5%", "--max-used", "512M")  # ten subsystems
        self.addCleanup(service.cli, "pool", "set", "vol", "--tenant", "0")
        for number in range(9):
            driver._run("subsystem", "create", f"vol.other{number}")
            self.addCleanup(service.cli, "subsystem", "rm", f"vol.other{number}")
        driver.initialize_connection(volume, invented)
        self.assertRaisesRegex(exception.CinderException, "subsystem", driver.initialize_connection, volume, new_host())
        with mock.patch("fastblock_cinder.HOSTS_OF_VOLUME", 1):
            self.assertRaisesRegex(exception.CinderException, "detach it first", driver.initialize_connection,
                                   volume, new_host())
        driver.terminate_connection(volume, invented)
        driver.initialize_connection(volume, new_host())
        self.assertEqual(10, len(service.cli("subsystem", "ls")["subsystems"]))

    def test_nova_hears_of_large_sectors(self) -> None:
        usual, large, host = service.create(), service.create(), new_host()
        service.cli("image", "rm", image(large))
        service.cli("image", "create", image(large), "--size", "1G", "--sector-size", "4096")
        for volume, size in (usual, None), (large, "4096"):
            data = service.driver.initialize_connection(volume, host)["data"]
            self.assertEqual((size, size), (data.get("logical_block_size"), data.get("physical_block_size")))
            service.driver.terminate_connection(volume, None)

    def test_a_transfer_ends_connections_without_a_record(self) -> None:
        volume, host = service.create(), new_host()
        service.manager.initialize_connection(service.context, volume, host)
        service.manager.accept_transfer(service.context, volume.id, "heir", "other")
        self.assertEqual(set(), hosts_of(volume))

    def test_a_forced_detach_fails_without_the_nqn(self) -> None:
        self.assertRaisesRegex(exception.CinderException, "NQN", service.manager.terminate_connection,
                               service.context, service.record().id, {"host": "compute"})

    def test_volumes_of_one_host_come_and_go_at_the_same_time(self) -> None:
        host, volumes = new_host(), [service.create() for _ in range(3)]

        def cycle(volume: objects.Volume) -> object:
            service.driver.initialize_connection(volume, host)
            service.driver.terminate_connection(volume, host)
            return service.driver.initialize_connection(volume, host)["data"]["vol_uuid"]

        with ThreadPoolExecutor(len(volumes)) as pool:
            self.assertEqual(3, len(set(pool.map(cycle, volumes))))
        self.assertEqual([{host["nqn"]}] * 3, [hosts_of(volume) for volume in volumes])

    def test_no_other_host_gets_a_volume(self) -> None:
        volume, host = service.create(), new_host()
        for nqn in None, 5, "any", "--help", f"{host['nqn']},any", f"{host['nqn']} ":
            self.assertRaises(exception.InvalidInput, service.manager.initialize_connection, service.context, volume,
                              {"nqn": nqn})
        connection = service.attach(volume, host)
        service.detach(volume, connection)
        service.cli("subsystem", "allow", connection["target_nqn"], "any")
        self.assertRaisesRegex(exception.CinderException, "no other host", service.driver.initialize_connection,
                               volume, host)
        self.assertEqual(set(), hosts_of(volume))

    def test_a_tenant_keeps_its_subsystems_and_names_new_ones_after_its_pool(self) -> None:
        volume = service.create(volume_type_id=service.new_type(total_iops_sec_per_gb="100"))
        old, new = new_host(), new_host()
        service.driver.initialize_connection(volume, old)
        service.cli("pool", "set", "vol", "--tenant", "90%", "--max-used", "512M")
        self.addCleanup(service.cli, "pool", "set", "vol", "--tenant", "0")
        names = [service.driver.initialize_connection(volume, host)["data"]["target_nqn"] for host in (old, new)]
        self.assertEqual([False, True], [":vol.cinder-" in name for name in names])
        service.driver.extend_volume(volume, 2)
        self.assertEqual((2 * GIB, [100]), (info(volume)["size_bytes"], limits(volume, "iops")))
        for host in old, new:
            service.driver.terminate_connection(volume, host)
        self.assertEqual(set(), hosts_of(volume))

    def test_portals_are_those_that_other_machines_reach_by_tcp(self) -> None:
        from fastblock_cinder import portals_of
        away = {"state": "stopped", "addresses": ["192.0.2.1:4420"], "needs_proof": False}
        there = {"state": "running", "addresses": ["127.0.0.1:4420", "[2001:db8::1]:4421", "rdma://192.0.2.2:4420"],
                 "needs_proof": False}
        self.assertEqual([("2001:db8::1", "4421", "tcp"), ("192.0.2.1", "4420", "tcp")], portals_of([away, there]))
        self.assertRaisesRegex(exception.CinderException, "no gateway", portals_of, [away])
        strict = {"name": "gw", "state": "running", "addresses": ["127.0.0.1:4420", "192.0.2.3:4420"],
                  "needs_proof": True}
        self.assertEqual(portals_of([there]), portals_of([strict, there]))
        self.assertRaisesRegex(exception.CinderException, "gw refuse.*trust_network", portals_of, [away, strict])

    def test_a_host_gets_a_new_subsystem_when_its_numbers_are_used_up(self) -> None:
        driver, old, new, host = service.driver, service.create(), service.create(), new_host()
        name = f"cinder-{driver._host_id(host['nqn'])}"  # as a driver of 0.4.0 has made it
        first = service.cli("subsystem", "create", name, "--allow", host["nqn"], "--no-secret")["nqn"]
        execute = driver._execute

        def with_one_number(*command: str) -> object:
            return execute(*command, *(["--nsid", "1"] if command[1:4] == ("subsystem", "add", name) else []))

        with mock.patch.object(driver, "_execute", with_one_number):
            self.assertEqual(first, driver.initialize_connection(old, host)["data"]["target_nqn"])
            driver.terminate_connection(old, host)
            second = driver.initialize_connection(new, host)["data"]["target_nqn"]
        self.assertNotEqual(first, second)
        driver.get_volume_stats(refresh=True)
        self.assertEqual([second], [one["nqn"] for one in service.cli("subsystem", "ls")["subsystems"]
                                    if one["hosts"] == [host["nqn"]]])
        driver.terminate_connection(new, host)
        self.assertEqual(set(), hosts_of(new))


class Failures(unittest.TestCase):
    def test_each_method_is_killed_and_repeated(self) -> None:
        driver, limited, host = service.driver, service.new_type(total_iops_sec="500"), new_host()
        for after in itertools.count(1) if os.environ.get("FASTBLOCK_EVERY_KILL") == "1" else [3]:
            kills = []

            def twice(method: Callable[..., object], *arguments: object) -> None:
                kills.append(is_killed(after, method, *arguments))
                method(*arguments)

            volume, clone, restored = (service.record(volume_type_id=limited) for _ in range(3))
            twice(driver.create_volume, volume)
            snapshot = service.snapshot(volume)
            driver.create_snapshot(snapshot)
            twice(driver.create_cloned_volume, clone, volume)
            twice(driver.create_volume_from_snapshot, restored, snapshot)
            self.assertEqual([[500]] * 3, [limits(one, "iops") for one in (volume, clone, restored)])
            twice(driver.extend_volume, volume, 2)
            volume.size = 2
            twice(driver.initialize_connection, volume, host)
            self.assertEqual({host["nqn"]}, hosts_of(volume))
            twice(driver.terminate_connection, volume, host)
            self.assertEqual(set(), hosts_of(volume))
            twice(driver.revert_to_snapshot, service.context, volume, snapshot)
            twice(driver.delete_snapshot, snapshot)
            state = info(volume)
            self.assertEqual((2 * GIB, 0), (state["size_bytes"], state["snapshots"]))
            twice(driver.delete_volume, volume)
            self.assertFalse(exists(volume))
            if not any(kills):
                self.assertGreater(after, 4)
                break

    def test_reverting_and_deleting_wait_until_the_image_is_closed(self) -> None:
        def while_open(method: Callable[..., object], *arguments: object) -> None:
            server = uuid.uuid4().hex
            subprocess.run(["nbdinfo", "--can", "write", service.cluster.start_nbd(server, image(volume))], check=True)
            with mock.patch("fastblock_cinder.time", wraps=time) as clock:
                clock.sleep.side_effect = lambda _: service.cluster.stop(server)
                method(*arguments)
            clock.sleep.assert_called()

        volume = service.create()
        snapshot = service.snapshot(volume)
        while_open(service.revert, volume, snapshot)
        service.driver.delete_snapshot(snapshot)
        while_open(service.driver.delete_volume, volume)

    def test_deleting_removes_what_killed_methods_have_left(self) -> None:
        source, one, two = service.create(), service.record(), service.record()
        for clone in one, two:
            self.assertTrue(is_killed(2, service.driver.create_cloned_volume, clone, source))
        self.assertTrue(is_killed(6, service.driver.initialize_connection, source, new_host()))
        service.driver.delete_volume(one)
        self.assertEqual((1, 1), (info(source)["snapshots"], len(hosts_of(source))))
        service.driver.delete_volume(source)
        self.assertFalse(exists(source))

    def test_what_cannot_be_seen_is_not_gone(self) -> None:
        driver, volume, host, key = service.driver, service.create(), new_host(), service.cluster.path("other.key")
        snapshot = service.snapshot(volume)
        service.attach(volume, host)
        service.cli("pool", "create", "other", "--replicas", "1", "--pgs", "1", "--failure-domain", "osd")
        service.cli("auth", "add", "other", "--manage", "other", "--out", key)
        for wrong in {"fastblock_key": key}, {"fastblock_program": "false"}, {"fastblock_program": key + ".missing"}:
            with self.subTest(wrong), settings(**wrong):
                failure = exception.VolumeBackendAPIException
                self.assertRaises(failure, driver.check_for_setup_error)
                self.assertRaises(failure, driver.delete_volume, volume)
                self.assertRaises(failure, driver.delete_snapshot, snapshot)
                self.assertRaises(failure, driver.terminate_connection, volume, host)
                self.assertRaises(failure, driver.terminate_connection, volume, None)
                self.assertEqual("down", driver.get_volume_stats(refresh=True)["backend_state"])


if __name__ == "__main__":
    unittest.main()
