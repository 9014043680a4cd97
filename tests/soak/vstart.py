"""A monitor and three OSDs with an image to measure on, placed by vstart or by an operator, and what their disks can
do; for budgets.py, neighbour.py and vhost.py."""

import concurrent.futures
import json
import os
import re
import shutil
import stat
import subprocess
import tempfile
import time
import urllib.request

from cluster import BINARY, Cluster

MIB = 1 << 20
DEPTHS = (1, 32, 128)


def bench(*arguments, config=None):
    command = [BINARY, "bench", *map(str, arguments), "--json", *(["--config", config] if config else [])]
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)}: exit code {done.returncode}: {done.stderr}{done.stdout}")
    return json.loads(done.stdout)


class Disks:
    """What the disks of the OSDs can do. Beside files others are measured; block devices are measured before the OSDs
    take them."""

    DURABLE = ("--rw", "randwrite", "--bs", "4k", "--qd", "1")
    LARGE = ("--rw", "write", "--bs", "128k", "--qd", "16")

    def __init__(self, devices, cores):
        self.raw = stat.S_ISBLK(os.stat(devices[0]).st_mode) if os.path.exists(devices[0]) else False
        disks = [os.stat(device).st_rdev if self.raw else os.stat(os.path.dirname(os.path.abspath(device))).st_dev
                 for device in devices]
        self.count = len(set(disks))
        # Each disk once, then the devices that share one.
        order = sorted(range(len(devices)), key=lambda i: disks.index(disks[i]) != i)
        self.places = [(devices[i] if self.raw else devices[i] + ".limit", cores[i]) for i in order]
        self.known = {}
        if self.raw:
            reads = (self.read(depth)[0] for depth in DEPTHS)
            for how in {self.DURABLE, self.LARGE, *map(self.log, DEPTHS), *reads}:
                self.known[how] = self._run(how, len(devices))

    def measure(self, how, count):
        """The results of so many processes at the same time, one for each OSD's device."""
        return self.known[how][:count] if self.raw else self._run(how, count)

    def _run(self, how, count):
        def one(place):
            kind = ["--overwrite"] if self.raw else ["--size", "256M"]
            return bench("device", "--device", place[0], *kind, "--time", 1, "--cores", place[1], *how)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            return list(pool.map(one, self.places[:count]))

    @staticmethod
    def log(depth):
        """Blocks that arrive together share a write to the log, here of at most 128 KiB."""
        return "--rw", "write", "--bs", f"{min(depth, 32) * 4}k", "--qd", str(max(1, depth // 32))

    def read(self, depth):
        """Reads are spread over the disks: what each gets, and how many of them."""
        count = min(depth, self.count)
        return ("--rw", "randread", "--bs", "4k", "--qd", str(depth // count)), count


class Vstart:
    """A cluster of three OSDs with an image of its own to measure on."""

    cores = ("0", "1", "0", "1")  # of the three OSDs and the client

    def __init__(self, device, image="1G", size="4G", pgs=16):
        self.folder = tempfile.mkdtemp(prefix="fbbudgets", dir=os.environ.get("FASTBLOCK_BENCH_DIR"))
        self.config = os.path.join(self.folder, "fastblock.toml")
        self.disks = Disks([os.path.join(self.folder, f"osd.{i}.img") for i in range(3)], self.cores)
        self.start(device, size, pgs)
        if image:
            self.command("image", "create", "vol/bench", "--size", image, "--config", self.config)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
        shutil.rmtree(self.folder)

    def start(self, device, size, pgs):
        self.command("vstart", "--dir", self.folder, "--device", device, "--size", size, "--pgs", str(pgs),
                     "--nbd-port", "0", "--no-bench", "--detach")

    def stop(self):
        self.command("vstart", "stop", "--dir", self.folder)

    def revive(self):
        """Starts an OSD that was killed."""
        self.command("vstart", "--dir", self.folder, "--no-bench", "--detach")

    def both_ends(self):
        """The cores of an OSD and of the client."""
        return f"{self.cores[0]},{self.cores[3]}"

    @staticmethod
    def command(*arguments):
        done = subprocess.run([BINARY, *arguments], capture_output=True, text=True)
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(arguments)}: {done.stderr}{done.stdout}")

    def rw(self, mode, depth, *more, seconds=3):
        return bench("rw", "vol/bench", "--rw", mode, "--qd", depth, "--time", seconds, "--core", self.cores[3],
                     *more, config=self.config)

    def pids(self, role):
        folder = os.path.join(self.folder, "pids")
        return [int(open(os.path.join(folder, name)).read().split()[0])
                for name in sorted(os.listdir(folder)) if name.startswith(role)]

    def written(self):
        """Bytes that the OSDs have handed to their devices."""
        return sum(int(re.search(r"^write_bytes: (\d+)", open(f"/proc/{pid}/io").read(), re.M)[1])
                   for pid in self.pids("osd"))

    def ports(self):
        """Where the OSDs have their metrics."""
        with open(os.path.join(self.folder, "vstart.toml")) as settings:
            return re.findall(r'"osd\.\d+" = (\d+)', settings.read())

    def metrics(self, *rows):
        """The sums over all OSDs of the rows that match: one request to each, since an answer costs the server 0.2 MB
        of garbage."""
        pages = ""
        for port in self.ports():
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as page:
                pages += page.read().decode()
        return [sum(float(value) for value in re.findall(rf"^{row}\S* (\S+)$", pages, re.M)) for row in rows]

    def settle(self):
        """Until the OSDs do not write any more: what was on its way home has arrived."""
        before = -1
        while (now := self.written()) - before > MIB or before < 0:
            before = now
            time.sleep(1)
        return now

    def cpu(self, role):
        ticks = 0
        for pid in self.pids(role):
            fields = open(f"/proc/{pid}/stat").read().rsplit(")", 1)[1].split()
            ticks += int(fields[11]) + int(fields[12])
        return ticks / os.sysconf("SC_CLK_TCK")


class Placed(Vstart):
    """The same on cores and devices that the operator chose. The monitor, the OSDs and the client take the cores in
    turn."""

    def __init__(self, cores, devices, *arguments, **options):
        cores = [cores[i % len(cores)] for i in range(5)]
        self.mon_core, self.cores, self.devices = cores[0], cores[1:], devices
        super().__init__(*arguments, **options)

    def start(self, device, size, pgs):
        if device == "file":
            self.devices = self.devices or [os.path.join(self.folder, f"osd.{i}.img") for i in range(3)]
            self.disks = Disks(self.devices, self.cores)
        self.servers = Servers(self, device == "mem", size)
        self.config = self.servers.config
        self.servers.cli("pool", "create", "vol", "--replicas", "3", "--pgs", str(pgs), "--failure-domain", "osd")
        self.servers.until(self.servers.is_whole, "all PGs to be clean")

    def stop(self):
        self.servers.close()

    def revive(self):
        for name, process in self.servers.processes.items():
            if process.poll() is not None:
                self.servers.restart(name)

    def pids(self, role):
        return [process.pid for name, process in self.servers.processes.items() if name.startswith(role)]

    def ports(self):
        logs = [open(self.servers.path(osd + ".log")).read() for osd in self.servers.osds]
        return [re.findall(r"metrics at \S+:(\d+)", log)[-1] for log in logs]


class Servers(Cluster):
    """The processes of a placed cluster."""

    def __init__(self, placed, memory, size):
        self.placed = placed
        super().__init__(mons=1, osds=3, size=size, memory=memory, network=False, shards=1)

    def add_osd(self, name, size):
        if self.memory:
            super().add_osd(name, size)
            return
        device = self.placed.devices[self.osds.index(name)]
        if not self.placed.disks.raw:
            with open(device, "wb") as file:
                file.truncate(int(size[:-1]) << 30)
        self.cli("osd", "mkfs", "--device", device, *(["--force"] if self.placed.disks.raw else []))
        self.start(name, "osd", "--device", device, "--public-address", "127.0.0.1:0", "--metrics", "127.0.0.1:0")

    def start(self, name, *arguments):
        if name in self.osds:
            super().start(name, *arguments, "--core-mask", hex(1 << int(self.placed.cores[self.osds.index(name)])))
            return
        ours = os.sched_getaffinity(0)
        os.sched_setaffinity(0, {int(self.placed.mon_core)})  # a monitor has no option for it, and inherits this
        try:
            super().start(name, *arguments)
        finally:
            os.sched_setaffinity(0, ours)
