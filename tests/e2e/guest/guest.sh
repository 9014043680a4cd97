#!/bin/bash
# guest.sh FASTBLOCK [SECONDS] - starts a whole cluster under Linux 6.1, the oldest kernel that fastblock supports.
#
# Boots Debian's 6.1 kernel in QEMU, software emulation only, with nothing in it but busybox, the given executable and the
# libraries it needs. There: `vstart` on an ext4 disk (so that O_DIRECT is real), a verified `bench`, `vstart stop`.
# With FASTBLOCK_CIPHERTEXT, a file with the contents of an encrypted image, and FASTBLOCK_DATA_KEY, its data key in hex, dm-crypt decrypts that.
# What the guest prints goes to stdout; the lines that start with "guest:" are for the caller.
#
# Exit codes: 0 all of it succeeded; 1 something failed in the guest; 2 wrong usage; 3 the guest did not end in SECONDS
# (default 240: far more than five times what a quiet machine needs); 77 not possible here, the reason is on stderr.
#
# Needs: qemu-system-x86, busybox-static, cpio, e2fsprogs, and what common.sh says.
set -u
binary=${1:?usage: guest.sh FASTBLOCK [SECONDS]}
limit=${2:-240}
[ -x "$binary" ] || { echo "guest.sh: $binary is not there" >&2; exit 2; }
. "$(dirname "$0")/common.sh"
add_program "$binary"
# The cluster's keys need OpenSSL, which the executable loads by name.
openssl=/usr/lib/x86_64-linux-gnu/libssl.so.3
add_program "$openssl"
cp --parents -L "$openssl" "$root"
secret=()
if [ -n "${FASTBLOCK_CIPHERTEXT:-}" ]; then
    add_program "$(command -v dmsetup)"
    echo "${FASTBLOCK_DATA_KEY:-}" > "$root/etc/key"
    add_modules ecb xts dm-crypt
    secret=(-drive "file=$FASTBLOCK_CIPHERTEXT,format=raw,if=none,id=secret,readonly=on" -device virtio-blk-pci,drive=secret)
fi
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
mount -t ext4 /dev/vda /data
ip link set lo up
ulimit -n 65536
cluster=/data/c
say() { echo "guest: $* (after $(cut -d. -f1 /proc/uptime) s)"; }

say "kernel $(uname -r)"
if [ -e /etc/key ]; then
    dmsetup create plain --readonly --noudevrules --noudevsync \
        --table "0 $(blockdev --getsz /dev/vdb) crypt aes-xts-plain64 $(cat /etc/key) 0 /dev/vdb 0"
    say "dm-crypt read $(sha256sum < /dev/dm-0)"
fi
fastblock vstart --dir $cluster --size 512M --pgs 16 --no-bench --detach --nbd-port 0 --timeout 90; started=$?
say "vstart exit $started"
export FASTBLOCK_CONFIG=$cluster/fastblock.toml
fastblock image create vol/guest --size 64M --timeout 90 &&
    fastblock bench rw vol/guest --rw randwrite --bs 4k --qd 4 --time 3 --verify --json --timeout 90; measured=$?
say "bench exit $measured"
grep -h io_uring $cluster/logs/*.log
fastblock vstart stop --dir $cluster; stopped=$?
say "stop exit $stopped"
if [ $started$measured$stopped = 000 ]; then
    say "all passed"
else
    for log in $cluster/logs/*.log; do echo "--- $log"; tail -n 25 $log; done
    dmesg | tail -n 25
fi
sync
poweroff -f
INIT
pack
truncate -s 4G "$work/disk"
mkfs.ext4 -q -F -E lazy_itable_init=1,lazy_journal_init=1 "$work/disk" || exit 1

run "$work/console" "$limit" -m 2048 -no-reboot -drive "file=$work/disk,format=raw,if=none,id=disk,cache=unsafe" -device virtio-blk-pci,drive=disk "${secret[@]}"
tr -d '\r' < "$work/console"
if grep -q '^guest: all passed' "$work/console"; then exit 0; fi
if [ -n "$late" ]; then echo "guest.sh: the guest did not end in $limit s" >&2; exit 3; fi
echo "guest.sh: the guest ended without success" >&2
exit 1
