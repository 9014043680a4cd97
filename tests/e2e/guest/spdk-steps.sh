#!/bin/busybox sh
# spdk-steps.sh - the first program of the guest that spdk.sh starts. It ends at the first step that fails.
/bin/busybox --install -s /bin
export PATH=/bin HOME=/tmp LD_LIBRARY_PATH=/spdk
mount -t devtmpfs dev /dev
exec < /dev/console > /dev/console 2>&1
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t tmpfs tmp /tmp
for name in MODULES; do insmod /modules/$name.ko; done
echo 1 > /sys/module/vfio_iommu_type1/parameters/allow_unsafe_interrupts
ip link set lo up
cd /tmp

say() { echo "guest: $* (after $(cut -d. -f1 /proc/uptime) s)"; }
fail() {
    say "failed: $*"
    tail -n 15 out osd.log load.log
    dmesg | tail -n 15
    poweroff -f
}

# expect CODE TEXT ARGUMENT...: runs fastblock, which must exit with CODE and print TEXT.
expect() {
    local code=$1 text=$2
    shift 2
    fastblock "$@" --timeout 100 > out 2>&1
    [ $? = "$code" ] && { [ -z "$text" ] || grep -q -e "$text" out; } || fail "fastblock $*: no '$text' with exit code $code"
}

# bind ADDRESS DRIVER. For the kernel's driver, $node is the block device.
bind() {
    local disk=/sys/bus/pci/devices/$1
    echo "$2" > $disk/driver_override
    [ ! -e $disk/driver ] || echo "$1" > $disk/driver/unbind
    echo "$1" > /sys/bus/pci/drivers_probe
    while [ "$2" = nvme ] && ! { node=/dev/$(ls $disk/nvme/*/ 2> /dev/null | grep '^nvme.*n1$'); [ -b "$node" ]; }; do sleep 0.1; done
}

new_cluster() {
    [ -z "$mon" ] || { kill $mon; wait $mon; rm mon.img; }
    expect 0 "" mon mkfs --device mon.img --mons 127.0.0.1:7300
    fastblock mon --device mon.img > mon.log 2>&1 &
    mon=$!
}

# start KIND ARGUMENT...: starts the OSD, which must say that it reaches its device by KIND.
start() {
    local kind=$1
    shift
    : > osd.log
    fastblock osd --public-address 127.0.0.1:7400 --metrics 127.0.0.1:9700 --device "$@" >> osd.log 2>&1 &
    osd=$!
    until grep -q "device by" osd.log; do kill -0 $osd 2> /dev/null || fail "the OSD on $1 does not start"; sleep 0.1; done
    grep -q "device by $kind" osd.log || fail "the OSD on $1 does not use $kind"
}

# ended CODE TEXT: waits for the end of the OSD.
ended() {
    wait $osd
    [ $? = "$1" ] && grep -q "$2" osd.log || fail "the OSD has not ended with '$2' and exit code $1"
}

new_image() {
    until fastblock pool create vol --replicas 1 --pgs 4 --failure-domain osd > out 2>&1; do sleep 0.2; done
    expect 0 "" image create vol/a --size 32M
}

writes() { wget -q -O - http://127.0.0.1:9700/metrics | awk '/^fastblock_osd_writes_total/ { n += $2 } END { print n + 0 }'; }

# load BYTES: returns while a client writes. The client outlasts an OSD that is away, and in the end reads back all that was acknowledged.
load() {
    local enough=$(($(writes) + 60))
    fastblock bench rw vol/a --rw randwrite --bs "$1" --qd 8 --time 5 --verify --json --timeout 200 > load.log 2>&1 &
    client=$!
    while [ "$(writes)" -lt $enough ] && kill -0 $client 2> /dev/null; do sleep 0.1; done
}

verified() { wait $client && grep -q '"verified_blocks": [1-9]' load.log && say "$1" || fail "$1"; }

# ---------- a whole disk, without an IOMMU ----------
disk=0000:01:00.0
unsafe=--unsafe-no-iommu
bind $disk nvme
new_cluster
expect 0 "osd.0 of cluster" osd mkfs --device $node
expect 5 "belongs to the kernel's driver nvme" inspect spdk:$disk
expect 3 "there is no PCI device" inspect spdk:0000:7f:00.0
expect 2 "is no NVMe disk" inspect spdk:00:00.0
bind $disk uio_pci_generic
expect 8 "give --unsafe-no-iommu" inspect spdk:$disk
expect 1 "raise vm.nr_hugepages by 18" inspect spdk:$disk $unsafe
echo 32 > /proc/sys/vm/nr_hugepages
expect 3 "has no namespace 2" inspect spdk:$disk/2 $unsafe
expect 5 "is not empty: a fastblock device" osd mkfs --device spdk:$disk/blob=a --size 300M $unsafe
expect 0 "randread 4K QD32" bench device --device spdk:$disk --read-only --time 0.2 --qd 1,32 $unsafe
say "missing steps are named"

start "SPDK without an IOMMU" spdk:$disk $unsafe
new_image
load 4k
expect 5 "in use by another process" bench device --device spdk:$disk --read-only $unsafe
kill -9 $osd; wait $osd
start "SPDK without an IOMMU" spdk:$disk $unsafe
verified "made by the kernel, served by SPDK, killed, served again"
load 256k
kill $osd; ended 0 stopping
expect 0 "" fsck spdk:$disk $unsafe
bind $disk nvme
expect 0 "" fsck $node
start O_DIRECT $node
verified "written by SPDK, checked and served by the kernel"
kill $osd; ended 0 stopping
bind $disk uio_pci_generic
start "SPDK without an IOMMU" spdk:$disk $unsafe
load 4k
echo "qemu: device_del disk1"
ended 1 "the disk was removed"
kill -9 $client; wait $client
say "removed under load"

# ---------- blobs, behind the IOMMU and without huge pages ----------
disk=0000:02:00.0
echo 0 > /proc/sys/vm/nr_hugepages
bind $disk vfio-pci
new_cluster
expect 3 "has no blobstore" osd --device spdk:$disk/blob=a
expect 5 "has room for a blob of 1016 MiB" osd mkfs --device spdk:$disk/blob=a --size 2G
expect 4 "give --overwrite" bench device --device spdk:$disk
expect 0 "write 4K QD32" bench device --device spdk:$disk --overwrite --rw write --time 0.2 --qd 32
expect 5 "is not empty: data that is not zero" osd mkfs --device spdk:$disk/blob=a --size 400M
expect 0 "osd.0 of cluster" osd mkfs --device spdk:$disk/blob=a --size 400M --force
expect 3 "has no blob b" fsck spdk:$disk/blob=b
expect 5 "a blobstore of SPDK" osd mkfs --device spdk:$disk
start "SPDK with an IOMMU" spdk:$disk/blob=a --core-mask 3
new_image
load 4k
expect 5 "in use by another process" bench device --device spdk:$disk --read-only
kill -9 $osd; wait $osd
start "SPDK with an IOMMU" spdk:$disk/blob=a --core-mask 3
verified "a blob is served, killed, served again"
load 256k
kill $osd; ended 0 stopping
expect 0 "osd.1 of cluster" osd mkfs --device spdk:$disk/blob=b --size 400M
expect 0 "randread 4K QD32" bench device --device spdk:$disk/blob=a --read-only --time 0.2 --qd 1,32
expect 0 "^use \(SPDK\|io_uring\) (SPDK has" bench compare --device /bin/fastblock --spdk spdk:$disk/blob=a --time 0.1 --rounds 1
expect 0 "" fsck spdk:$disk/blob=a
bind $disk nvme
# The first blob of a new store follows its 8 MiB of metadata.
dmsetup create blob --noudevrules --noudevsync --table "0 $((400 * 2048)) linear $node $((8 * 2048))"
expect 0 "" fsck /dev/dm-0
start O_DIRECT /dev/dm-0
verified "a blob is checked and served by the kernel"
kill $osd; ended 0 stopping
until dmsetup remove blob --noudevsync; do sleep 0.1; done
# As a killed program leaves the store: its flag "clean" is 0. That changes the same bits of every superblock's CRC.
crc=$(($(dd if=$node bs=4 skip=1023 count=1 2> /dev/null | od -An -tu4) ^ 0x78369db2))
printf '\0' | dd of=$node bs=1 seek=16 conv=fsync 2> /dev/null
printf "$(for bits in 0 8 16 24; do printf '\\%03o' $((crc >> bits & 255)); done)" | dd of=$node bs=1 seek=4092 conv=fsync 2> /dev/null
bind $disk vfio-pci
start "SPDK with an IOMMU" spdk:$disk/blob=b
echo "qemu: device_del disk2"
ended 1 "the disk was removed"
while [ -e /sys/bus/pci/devices/$disk ]; do sleep 0.1; done
say "removed while idle"

say "all passed"
poweroff -f
