#!/bin/bash
# doctor.sh FASTBLOCK tuned|troubled - records an emulated host for tests/unit/Doctor/testdata, and prints the record.
#
# The guest has two NUMA nodes, an IOMMU, an NVMe disk on node 1 with an OSD, a monitor and vhost. The troubled one has
# every fault that QEMU can emulate. What 'fastblock doctor' says in the guest goes to stderr. No test runs this script.
set -u
binary=${1:?usage: doctor.sh FASTBLOCK tuned|troubled}
case ${2:-} in
tuned) kernel_options="intel_iommu=on iommu=pt" warning=0 ;;
troubled) kernel_options="intel_iommu=on iommu.strict=1 troubled=yes" warning=4 ;;
*) echo "usage: doctor.sh FASTBLOCK tuned|troubled" >&2; exit 2 ;;
esac
. "$(dirname "$0")/common.sh"
add_modules nvme
add_program "$binary"
cat > "$root/init" <<'END'
#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev
exec < /dev/console > /dev/console 2>&1
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t tmpfs tmp /tmp
for name in MODULES; do insmod /modules/$name.ko; done
ip link set lo up
cd /tmp
until [ -b /dev/nvme0n1 ]; do sleep 0.1; done
if [ -n "$troubled" ]; then
    cores="0x2 0x2" mons=127.0.0.1:7300,127.0.0.1:7301
    printf '[osd]\nlease = "on"\n' > fastblock.toml
else
    cores="0x4 0x2" mons=127.0.0.1:7300
    ulimit -n 65536
    echo advise > /sys/kernel/mm/transparent_hugepage/shmem_enabled
    echo "write through" > /sys/block/nvme0n1/queue/write_cache
fi
set -- $cores
fastblock mon mkfs --device mon.img --mons 127.0.0.1:7300 --shards 1 --auth optional
fastblock mon --device mon.img 2> /dev/null &
fastblock osd mkfs --device /dev/nvme0n1 --timeout 200
fastblock osd --device /dev/nvme0n1 --core-mask $1 2> /dev/null &
fastblock vhost --socket-dir vhost --core-mask $2 2> /dev/null &
until fastblock pool create vol --replicas 1 --pgs 1; do sleep 1; done
fastblock image create vol/a --size 8M --timeout 200
fastblock bench rw vol/a --rw randwrite --qd 1 --time 3 --timeout 200 > /dev/null
fastblock doctor --mon $mons --record host
tar -C host -cf /dev/vda .
sync
poweroff -f
END
pack
truncate -s 512M "$work/disk"
truncate -s 4M "$work/record"
run "$work/console" 600 -m 2G -smp 4,sockets=2 -no-reboot -device intel-iommu,aw-bits=48,intremap=off \
    -object memory-backend-ram,id=m0,size=1G -numa node,cpus=0-1,memdev=m0 \
    -object memory-backend-ram,id=m1,size=1G -numa node,cpus=2-3,memdev=m1 \
    -device pxb-pcie,id=far,bus_nr=64,numa_node=1 -device pcie-root-port,id=port1,bus=far,chassis=1 \
    -drive "file=$work/disk,format=raw,if=none,id=disk,cache=unsafe" \
    -device "nvme,bus=port1,serial=disk,drive=disk,smart_critical_warning=$warning" \
    -drive "file=$work/record,format=raw,if=none,id=record" -device virtio-blk-pci,bus=pcie.0,drive=record
tr -d '\r' < "$work/console" >&2
echo "# Recorded by tests/e2e/guest/doctor.sh in the $2 guest."
python3 - "$work/record" <<'END'
import sys, tarfile
with tarfile.open(sys.argv[1]) as record:
    names = record.getnames()
    for entry in sorted(record, key=lambda entry: entry.name):
        path = entry.name[1:]
        if entry.issym():
            print(path, "->", entry.linkname)
        elif entry.isfile():
            text = record.extractfile(entry).read().decode().removesuffix("\n")
            print(f"{path} = {text.encode('unicode_escape').decode()}".rstrip())
        elif not any(name.startswith(entry.name + "/") for name in names):
            print(path + "/")
END
