#!/bin/sh
# The life of the cluster of arm64.sh: "begin" on x86-64, "go_on" on arm64, "end" on x86-64 again. Each machine reads
# what the one before has written, as a client and with fsck. The cluster lies beside this file.
set -eu
cd "$(dirname "$0")"
ip link set lo up
export FASTBLOCK_CONFIG="$PWD/cluster/fastblock.toml"
image="nbd+unix:///vol/demo?socket=$PWD/cluster/nbd.sock"
patient="--timeout 180"
say() { echo "$(uname -m): $*"; }

start() { fastblock vstart --dir cluster --size 256M --pgs 8 --no-bench --detach $patient > /dev/null; }
stop() { fastblock vstart stop --dir cluster $patient > /dev/null; }
trap '[ $? = 0 ] || { tail -n 15 cluster/logs/*.log; stop; }' EXIT

check_devices() {
    for device in cluster/osd.*.img; do fastblock fsck "$device" > fsck.txt || { cat fsck.txt; exit 1; }; done
    say "fsck finds the devices sound"
}

# More than one object, and no whole number of blocks.
write() {
    head -c 9000448 /dev/urandom > cluster/written
    nbdcopy --flush cluster/written "$image"
}

compare() {
    nbdcopy "$image" read
    head -c 9000448 read | cmp - cluster/written
    rm read
    say "the image has what the other machine wrote"
}

# Leaders still move for some seconds after a start.
scrub() {
    tries=0
    until fastblock pg scrub --all --wait $patient 2> scrub.txt; do
        grep -q 'does not lead' scrub.txt && [ $((tries += 1)) -lt 20 ] || { cat scrub.txt; exit 1; }
        sleep 2
    done
    ! grep ' ERROR ' cluster/logs/*.log || exit 1
}

load() { fastblock bench rw "$@" --rw randrw --qd 4 --verify $patient > bench.txt 2>&1 || { cat bench.txt; exit 1; }; }

begin() {
    start
    write
    head -c 32 /dev/urandom | od -An -tx1 | tr -d ' \n' > secret.key
    chmod 600 secret.key
    fastblock image create vol/load --size 16M
    fastblock image create vol/secret --size 8M --encrypt --image-key secret.key
    stop
}

go_on() {
    check_devices
    start
    grep -q 'device by O_DIRECT' cluster/logs/osd.0.log
    compare
    write
    load vol/secret --image-key secret.key --time 2
    say "verified I/O on an encrypted image"
    rm bench.txt
    load vol/load --time 20 &
    until grep -qs ' IOPS' bench.txt; do kill -0 $!; sleep 1; done
    kill -9 "$(sed 's/[^0-9].*//' cluster/pids/osd.1.pid)"
    wait $!
    tail -n 12 bench.txt
    say "verified I/O while osd.1 was killed"
    start
    scrub
    stop
}

end() {
    check_devices
    start
    compare
    scrub
    stop
}

"$1"
