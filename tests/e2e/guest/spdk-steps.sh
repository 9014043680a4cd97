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
printf '%s\n' root:x:0:0::/tmp:/bin/sh fastblock:x:1000:1000::/tmp:/bin/sh > /etc/passwd
chmod 755 /
chmod 1777 /var/tmp
cd /tmp

say() { echo "guest: $* (after $(cut -d. -f1 /proc/uptime) s)"; }

# step TEXT: notes what begins now. Only a failure prints the notes.
step() { echo "$(cut -d ' ' -f 1 /proc/uptime) $*" >> steps; }

fail() {
    say "failed: $*"
    dmesg > kernel.log
    ps -o pid,stat,args | grep -v ' \[' > processes
    grep -E '^(MemAvailable|HugePages_)' /proc/meminfo > memory
    tail -n 25 steps out osd.old.log osd.log load.log mon.log kernel.log processes memory 2> /dev/null
    poweroff -f
}

# A step that hangs is reported before spdk.sh kills the guest. $patience comes from the kernel's command line.
{ sleep "${patience:?}"; fail "no end after $patience s"; } &

# expect CODE TEXT ARGUMENT...: runs fastblock, which must exit with CODE and print TEXT.
expect() {
    local code=$1 text=$2
    shift 2
    step "fastblock $*"
    fastblock "$@" --timeout 100 > out 2>&1
    local got=$?
    [ $got = "$code" ] || fail "fastblock $*: exit code $got instead of $code"
    [ -z "$text" ] || grep -q -e "$text" out || fail "fastblock $*: no '$text'"
}

# bind ADDRESS DRIVER. For the kernel's driver, $node is the block device.
bind() {
    local disk=/sys/bus/pci/devices/$1
    step "bind $*"
    echo "$2" > $disk/driver_override
    [ ! -e $disk/driver ] || echo "$1" > $disk/driver/unbind
    echo "$1" > /sys/bus/pci/drivers_probe
    [ "$(basename "$(readlink $disk/driver)")" = "$2" ] || fail "$2 has not taken $1"
    [ "$2" = nvme ] || return 0
    # The file of a block device appears before the device can be opened.
    until node=/dev/$(ls $disk/nvme/*/ 2> /dev/null | grep '^nvme.*n1$'); [ -b "$node" ] && head -c 1 "$node" > out 2>&1; do
        sleep 0.1
    done
}

new_cluster() {
    [ -z "$mon" ] || { kill $mon; wait $mon; rm mon.img; }
    expect 0 "" mon mkfs --device mon.img --mons 127.0.0.1:7300 --auth optional
    fastblock mon --device mon.img > mon.log 2>&1 &
    mon=$!
}

# start KIND DEVICE [OPTION...]: starts the OSD, which must say that it reaches its device by KIND. $user runs it.
user=root
start() {
    kind=$1
    shift
    device=$*
    step "start $device"
    [ ! -e osd.log ] || mv osd.log osd.old.log
    : > osd.log
    su $user -c "exec fastblock osd --public-address 127.0.0.1:7400 --metrics 127.0.0.1:9700 --device $device" >> osd.log 2>&1 &
    osd=$!
    until grep -q "device by" osd.log; do
        kill -0 $osd 2> /dev/null || { wait $osd; fail "the OSD on $1 does not start: exit code $?"; }
        sleep 0.1
    done
    grep -q "device by $kind" osd.log || fail "the OSD on $1 does not use $kind"
}

# ended CODE TEXT: waits for the end of the OSD.
ended() {
    step "wait for the end of the OSD"
    wait $osd
    local got=$?
    [ $got = "$1" ] || fail "the OSD has ended with exit code $got instead of $1"
    grep -q "$2" osd.log || fail "the OSD has ended without '$2'"
}

stop() { kill $osd; ended 0 stopping; }
crash() { kill -9 $osd; ended 137 ""; }

new_image() {
    step "wait for the OSD to be up"
    until fastblock pool create vol --replicas 1 --pgs 4 --failure-domain osd --timeout 100 > out 2>&1; do sleep 0.2; done
    expect 0 "" image create vol/a --size 32M
}

writes() { wget -q -O - http://127.0.0.1:9700/metrics | awk '/^fastblock_osd_writes_total/ { n += $2 } END { print n + 0 }'; }

# load BYTES SECONDS: starts a client, and returns after 60 of its writes or at its end.
# The client outlasts an OSD that is away, and in the end reads back all that was acknowledged.
load() {
    local enough=$(($(writes) + 60))
    step "load $*"
    : > load.log
    fastblock bench rw vol/a --rw randwrite --bs "$1" --qd 8 --time "$2" --verify --json --timeout "$patience" >> load.log 2>&1 &
    client=$!
    while [ "$(writes)" -lt $enough ] && kill -0 $client 2> /dev/null; do
        kill -0 $osd 2> /dev/null || { wait $osd; fail "the OSD has ended under load: exit code $?"; }
        sleep 0.1
    done
}

# True if the client still writes. The client prints its phase every second, and the OSD's end has frozen that phase.
is_writing() {
    local lines
    lines=$(wc -l < load.log)
    step "wait for the client's phase"
    while kill -0 $client 2> /dev/null && [ "$(wc -l < load.log)" = "$lines" ]; do sleep 0.1; done
    kill -0 $client 2> /dev/null && tail -n 1 load.log | grep -q '^running:'
}

verified() {
    step "wait for the end of the client"
    wait $client || fail "$1: the client has ended with exit code $?"
    grep -q '"verified_blocks": [1-9]' load.log || fail "$1: the client has verified nothing"
    say "$1"
}

# interrupt stop|crash BYTES: ends the OSD while a client writes. On a slow machine the client's time may run out first.
# Then another client gets twice the time.
seconds=5
interrupt() {
    while load "$2" $seconds; $1; ! is_writing; do
        start "$kind" $device
        verified "the client's $seconds s were over too early"
        seconds=$((seconds * 2))
    done
}

# The first half of every removal: the kernel lets go of the disk, whose registers still answer.
forget() { echo 1 > /sys/bus/pci/devices/$disk/remove; }

# unplug NAME: returns when the disk is gone. Behind vfio-pci, the kernel first waits for the end of the OSD.
unplug() {
    step "unplug $1"
    echo "qemu: device_del $1"
    while [ -e /sys/bus/pci/devices/$disk ]; do sleep 0.1; done
    echo 1 > /sys/bus/pci/rescan # waits for the lock that the kernel holds until the slot is empty
}

# QEMU 7.2 may crash if a disk is in use at the moment of its removal. uio_pci_generic does not prevent that use.
unplug_paused() { kill -STOP $osd; unplug "$1"; kill -CONT $osd; }

# remove COMMAND...: the command takes the OSD's disk away while a client writes.
remove() {
    load 4k 3600
    "$@"
    ended 1 "the disk was removed"
    is_writing || fail "the client has ended before the removal"
    kill -9 $client; wait $client
}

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
expect 5 "in use by another process" bench device --device spdk:$disk --read-only $unsafe
interrupt crash 4k
start "SPDK without an IOMMU" spdk:$disk $unsafe
verified "made by the kernel, served by SPDK, killed, served again"
interrupt stop 256k
expect 0 "" fsck spdk:$disk $unsafe
bind $disk nvme
expect 0 "" fsck $node
start O_DIRECT $node
verified "written by SPDK, checked and served by the kernel"
stop
bind $disk uio_pci_generic
start "SPDK without an IOMMU" spdk:$disk $unsafe
remove forget
echo 1 > /sys/bus/pci/rescan
bind $disk nvme # waits until the kernel has taken the disk, which it does by itself
bind $disk uio_pci_generic
start "SPDK without an IOMMU" spdk:$disk $unsafe
remove unplug_paused disk1
say "removed under load"

# ---------- a whole disk behind the IOMMU, without huge pages and without root: the way of the manual ----------
disk=0000:03:00.0
echo 0 > /proc/sys/vm/nr_hugepages
bind $disk vfio-pci
new_cluster
expect 0 "osd.0 of cluster" osd mkfs --device spdk:$disk
chown fastblock "/dev/vfio/$(basename "$(readlink /sys/bus/pci/devices/$disk/iommu_group)")"
ulimit -l unlimited
user=fastblock
start "SPDK with an IOMMU" spdk:$disk --core-mask 0x3
! grep -q -e '\*ERROR\*' -e EAL: osd.log || fail "SPDK complains without root"
new_image
interrupt crash 4k
start "SPDK with an IOMMU" spdk:$disk --core-mask 0x3
verified "a whole disk is served behind vfio-pci, killed, served again"
interrupt stop 256k
user=root
expect 0 "" fsck spdk:$disk
bind $disk nvme
start O_DIRECT $node
verified "written behind vfio-pci, served by the kernel"
stop
bind $disk vfio-pci
start "SPDK with an IOMMU" spdk:$disk --core-mask 0x3
remove unplug disk3
say "removed from vfio-pci under load"

# ---------- blobs, behind the IOMMU and without huge pages ----------
disk=0000:02:00.0
bind $disk vfio-pci
new_cluster
expect 3 "has no blobstore" osd --device spdk:$disk/blob=a
expect 5 "has free space for a blob of 1016 MiB" osd mkfs --device spdk:$disk/blob=a --size 2G
expect 4 "give --overwrite" bench device --device spdk:$disk
expect 0 "write 4K QD32" bench device --device spdk:$disk --overwrite --rw write --time 0.2 --qd 32
expect 5 "is not empty: data that is not zero" osd mkfs --device spdk:$disk/blob=a --size 400M
expect 0 "osd.0 of cluster" osd mkfs --device spdk:$disk/blob=a --size 400M --force
expect 3 "has no blob b" fsck spdk:$disk/blob=b
expect 5 "a blobstore of SPDK" osd mkfs --device spdk:$disk
start "SPDK with an IOMMU" spdk:$disk/blob=a --core-mask 3
new_image
expect 5 "in use by another process" bench device --device spdk:$disk --read-only
interrupt crash 4k
start "SPDK with an IOMMU" spdk:$disk/blob=a --core-mask 3
verified "a blob is served, killed, served again"
interrupt stop 256k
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
stop
step "dmsetup remove"
until dmsetup remove blob --noudevsync; do sleep 0.1; done
# As a killed program leaves the store: its flag "clean" is 0. That changes the same bits of every superblock's CRC.
crc=$(($(dd if=$node bs=4 skip=1023 count=1 2> /dev/null | od -An -tu4) ^ 0x78369db2))
printf '\0' | dd of=$node bs=1 seek=16 conv=fsync 2> /dev/null
printf "$(for bits in 0 8 16 24; do printf '\\%03o' $((crc >> bits & 255)); done)" | dd of=$node bs=1 seek=4092 conv=fsync 2> /dev/null
bind $disk vfio-pci
start "SPDK with an IOMMU" spdk:$disk/blob=b
unplug disk2
ended 1 "the disk was removed"
say "removed while idle"

say "all passed"
poweroff -f
