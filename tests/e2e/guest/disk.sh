#!/bin/bash
# disk.sh SOCKET CONSOLE [on|off] [FILES] [NEXT] [SECONDS] - a guest with one disk, the vhost-user-blk device at SOCKET, over a packed ring or a split one.
#
# It makes an ext4 file system, writes FILES files with checksums (default 60) and flushes each, deletes nine, waits until the disk has grown, discards what is free, mounts again and verifies, restarts, and
# verifies once more; then the disk is unplugged, comes back as another device, and is verified again. With NEXT, another socket, it is not unplugged, but moves to another QEMU that finds its disk there, while it writes, when a fourth of its files is written and the caller has made the file NEXT.move. What it prints is in the file CONSOLE while it runs; the lines that start with "guest:" are for the caller, who may kill servers meanwhile.
#
# Exit codes: 0 all of it succeeded; 1 something failed in the guest; 2 wrong usage; 3 the guest did not end in SECONDS (default 480); 77 not possible here, the reason is on stderr.
set -u
usage="usage: disk.sh SOCKET CONSOLE [on|off] [FILES] [NEXT] [SECONDS]"
socket=${1:?$usage}
console=${2:?$usage}
packed=${3:-off}
files=${4:-60}
next=${5:-}
limit=${6:-480}
. "$(dirname "$0")/common.sh"
add_program "$(command -v mkfs.ext4)"
cat > "$root/init" <<'INIT'
#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin HOME=/tmp
mount -t devtmpfs dev /dev
exec < /dev/console > /dev/console 2>&1
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t tmpfs tmp /tmp
for name in MODULES; do insmod /modules/$name.ko; done
say() { echo "guest: $*"; }
fail() { say "FAILED: $*"; dmesg | tail -n 20; poweroff -f; }
sectors() { cat /sys/block/vda/size; }
verify() { (cd /data && sha256sum -c sums > /tmp/result 2>&1) || { grep -v OK /tmp/result; fail "$1: files are not as they were written"; }; }

if mount -t ext4 /dev/vda /data 2> /dev/null; then
    verify "after the restart"
    umount /data
    if [ -z "MOVES" ]; then
        say "waits for its disk to go"
        while [ -e /sys/block/vda ] || [ -e /dev/vda ]; do sleep 0.1; done
        say "waits for its disk to come back"
        until [ -e /dev/vda ] && mount -t ext4 /dev/vda /data 2> /dev/null; do sleep 0.1; done # its name is there before it can be opened
        verify "after the disk came back"
        umount /data
    fi
    say "all passed"
    poweroff -f
fi
say "disk of $(sectors) sectors, $(ls /sys/block/vda/mq | wc -l) queues"
mkfs.ext4 -q -F -E lazy_itable_init=1,lazy_journal_init=1 /dev/vda || fail "mkfs"
mount -t ext4 /dev/vda /data || fail "mount"
[ "$(awk '{ print $16 }' /sys/block/vda/stat)" = 0 ] || fail "the disk was flushed, although it has no write cache"
# From here on like a guest of an older server: the next server, and the next host, know nothing of this cache.
echo "write back" > /sys/block/vda/cache_type || fail "the write cache cannot be switched on"
i=0
while [ $i -lt FILES ]; do
    i=$((i + 1))
    head -c 500000 /dev/urandom > /data/f$i || fail "write $i"
    (cd /data && sha256sum f$i >> sums)
    sync
    say "wrote $i"
done
rm /data/f?
grep -v -E ' f.$' /data/sums > /tmp/sums && cp /tmp/sums /data/sums
sync
before=$(sectors)
say "waits for a larger disk"
while [ "$(sectors)" = "$before" ]; do sleep 0.1; done
say "the disk has $(sectors) sectors"
fstrim /data || fail "trim"
umount /data
echo 3 > /proc/sys/vm/drop_caches
mount -t ext4 /dev/vda /data || fail "mount again"
verify "after mounting again"
umount /data
dmesg | grep -i 'I/O error' && fail "I/O errors"
say "restarts"
reboot -f
INIT
sed -i "s/FILES/$files/; s/MOVES/${next:+yes}/" "$root/init"
pack
end=$((SECONDS + limit))
device="vhost-user-blk-pci,id=disk,bus=bay,chardev=disk,num-queues=2,packed=$packed"
mkfifo "$work/monitor.in" "$work/monitor.out"
cat "$work/monitor.out" >> "$work/qemu" &
exec 8<> "$work/monitor.in" # else who writes to it waits for ever when QEMU has ended
# until_text FILE TEXT: or the guest has ended, or the time is over.
until_text() { until grep -q "$2" "$1" || ! kill -0 "$qemu" 2> /dev/null || [ $SECONDS -ge $end ]; do sleep 0.1; done; }
# machine SOCKET [QEMU OPTION...]
machine() {
    boot "$console" -m 256 -object memory-backend-memfd,id=memory,size=256M,share=on -numa node,memdev=memory \
        -chardev "socket,id=disk,path=$1,reconnect=1" -device pcie-root-port,id=bay -device "$device" "${@:2}"
}
monitor=(-chardev "pipe,id=monitor,path=$work/monitor" -mon)
if [ -n "$next" ]; then
    machine "$socket" "${monitor[@]}" chardev=monitor
    until_text "$console" "^guest: wrote $((files / 4))"
    until [ -e "$next.move" ] || ! kill -0 "$qemu" 2> /dev/null || [ $SECONDS -ge $end ]; do sleep 0.1; done
    machine "$next" -incoming "unix:$work/move"
    until [ -S "$work/move" ] || ! kill -0 "$qemu" 2> /dev/null; do sleep 0.1; done
    # An emulated CPU may write to a page in the moment in which it is copied, and nobody notices: so nearly all of the memory is copied when the guest stands still already.
    printf '%s\n' stop cont 'migrate_set_parameter max-bandwidth 1M' 'migrate_set_parameter downtime-limit 1000000' "migrate unix:$work/move" 'info migrate' quit >&8
else
    machine "$socket" "${monitor[@]}" chardev=monitor,mode=control
    until_text "$console" '^guest: waits for its disk to go'
    printf '%s\n' '{"execute": "qmp_capabilities"}' '{"execute": "device_del", "arguments": {"id": "disk"}}' >&8
    until_text "$work/qemu" 'DEVICE_DELETED.*"device": "disk"'
    until_text "$console" '^guest: waits for its disk to come back'
    for line in 'chardev-remove disk' "chardev-add socket,id=again,path=$socket,reconnect=1" "device_add ${device/chardev=disk/chardev=again}"; do
        echo "{\"execute\": \"human-monitor-command\", \"arguments\": {\"command-line\": \"$line\"}}"
    done >&8
fi
until_end $end
tr -d '\r' < "$console"
if grep -q '^guest: all passed' "$console"; then exit 0; fi
if [ -n "$late" ]; then echo "disk.sh: the guest did not end in $limit s" >&2; exit 3; fi
echo "disk.sh: the guest ended without success" >&2
exit 1
