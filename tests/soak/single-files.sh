#!/bin/bash
# Runs `fastblock backup get` with the real guestfish, on backups whose journals are not replayed.
#
#   tests/soak/single-files.sh [FOLDER]
#
# Needs guestfish, a kernel in /boot, e2fsprogs, xfsprogs and fdisk. Each case boots an emulated appliance.
# A FOLDER stays, and a second run reuses its disks and backups.
set -euo pipefail
binary=$(realpath "${FASTBLOCK_BINARY:-$(dirname "$0")/../../out/fastblock}")
top=$(realpath "${1:-$(mktemp -d)}")
mkdir -p "$top"
cd "$top"
export LIBGUESTFS_BACKEND=direct LIBGUESTFS_BACKEND_SETTINGS=force_tcg
odd=$'a "b" \\ ; $(touch ran) | é\n!touch ran'

fastblock() { "$binary" "$@"; }

# An ext4 without partitions. The file /synced exists only in its journal.
make_data() {
    mkdir -p tree/d/sub "tree/d/$odd"
    head -c 3000000 /dev/urandom > tree/d/random
    echo text > "tree/d/$odd/$odd"
    echo long > "tree/d/sub/$(printf 'n%.0s' {1..200})"
    truncate -s 8M tree/d/sparse
    ln tree/d/random tree/d/sub/same
    ln -s "$top/outside" tree/d/away
    ln -s /d tree/link
    chmod 4755 tree/d/random
    mkfs.ext4 -q -b 4096 -d tree data.raw 64M
    echo 'only in the journal' > synced
    cp data.raw later.raw
    debugfs -w -R 'write synced synced' later.raw
    local blocks block
    blocks=$({ cmp -l data.raw later.raw || :; } | awk '{ print int(($1 - 1) / 4096) }' | uniq)
    for block in $blocks; do dd if=later.raw bs=4096 skip="$block" count=1 status=none; done > changed
    printf '%s\n' jo "jw -b $(paste -sd, <<< "$blocks") changed" jc | debugfs -w -f - data.raw
    debugfs -R 'stat synced' data.raw 2>&1 | grep 'not found'
}

# A system with its root on LVM, and /srv on XFS. It is copied while it is mounted, so /srv/synced is only in the log.
make_system() {
    truncate -s 512M live.raw
    truncate -s 320M srv.raw
    printf '%s\n' 'label: gpt' 1M,96M 98M,320M | sfdisk -q live.raw
    mkfs.xfs -q -L srv srv.raw
    dd if=srv.raw of=live.raw bs=1M seek=98 conv=notrunc,sparse status=none
    guestfish --format=raw -a live.raw <<'END'
run
pvcreate /dev/sda1
vgcreate vg /dev/sda1
lvcreate root vg 64
mkfs ext4 /dev/vg/root
mount /dev/vg/root /
mkdir /bin
mkdir /etc
mkdir /srv
mkdir /data
write /etc/fstab "/dev/vg/root / ext4 defaults 0 1\nLABEL=srv /srv xfs defaults 0 2\nLABEL=other /data ext4 defaults 0 2\n"
sync
mount /dev/sda2 /srv
write /srv/synced "only in the journal\n"
debug sh "sync /sysroot/srv/synced"
!cp --sparse=always live.raw system.raw
END
    dd if=system.raw of=srv.raw bs=1M skip=98 conv=sparse status=none
    if xfs_db -r -c 'ls /' srv.raw 2>&1 | grep synced; then exit 1; fi
}

# Two file systems and no system, on a disk with sectors of 4 KiB.
make_pair() {
    truncate -s 160M pair.raw
    printf '%s\n' g n '' 256 +64M n '' 16640 +64M w | fdisk -b 4096 pair.raw
    mkfs.ext4 -q -b 4096 -L first -E offset=$((1 << 20)) pair.raw 64M
    dd if=data.raw of=pair.raw bs=1M seek=65 conv=notrunc,sparse status=none
}

make_backups() (
    fastblock vstart --dir cluster --osds 1 --size 2G --pgs 4 --detach --no-bench --nbd-port 0
    trap 'fastblock vstart stop --dir cluster' EXIT
    export FASTBLOCK_CONFIG=$top/cluster/fastblock.toml
    head -c 32 /dev/urandom | base64 > image.key
    fastblock image import data.raw vol/data
    fastblock image import system.raw vol/system
    fastblock image import pair.raw vol/pair --sector-size 4096 --encrypt --image-key image.key
    fastblock group create vol/both vol/pair vol/system
    fastblock repo add nas "$top/nas" --out nas.repo --plain
    fastblock backup now vol/data
    fastblock backup now vol/both --group
)

if [ ! -e ready ]; then
    { make_data; make_system; make_pair; make_backups; } > /dev/null
    touch ready
fi

rm -rf out damaged
mkdir -p out/tmp outside
cd out
export TMPDIR=$PWD/tmp LIBGUESTFS_CACHEDIR=${LIBGUESTFS_CACHEDIR:-/var/tmp}
repo=../nas.repo

get() {
    echo "$SECONDS s: backup get ${*@Q}" >&2
    fastblock backup get "$@" --repo "$repo"
}

# refused CODE WORDS ARGUMENT...
refused() {
    local code=0
    get "${@:3}" 2> ../said || code=$?
    cat ../said
    test "$code" = "$1"
    grep -q -- "$2" ../said
}

get vol/data /synced
cmp synced ../synced
get vol/system /srv/synced from-xfs
cmp from-xfs ../synced
get vol/pair "/d/$odd/$odd" odd --filesystem /dev/sda2 --image-key <(cat ../image.key)
test "$(cat odd)" = text

get vol/data /link folder
diff -r --no-dereference folder ../tree/d
test "$(stat -c '%a %h' folder/random)" = '755 2'
test "$(stat -c %b folder/sparse)" = 0
get vol/data /d --tar
tar -tvf d.tar ./random ./sub/same | grep -c rwsr-xr-x
tar -xOf d.tar ./sparse | cmp - ../tree/d/sparse

refused 2 '/dev/sda1  ext4, 64 MiB, label first' vol/pair /synced no --image-key ../image.key
refused 3 'mounts a file system at /data' vol/system /data no
refused 3 'has no /none' vol/data /none no

# The middle of the pack of vol/data lies within /d/random.
cp -r ../nas ../damaged
sed "s|$top/nas|$top/damaged|" ../nas.repo > ../damaged.repo
repo=../damaged.repo
for pack in ../damaged/series/*/pack-*; do
    size=$(stat -c %s "$pack")
    echo rot | dd of="$pack" bs=1 seek=$((size / 2)) conv=notrunc status=none
done
refused 1 'nothing is saved' vol/data /d/random no

test "$(echo * tmp/* ../outside/*)" = 'd.tar folder from-xfs odd synced tmp tmp/* ../outside/*'
if [ $# = 0 ]; then rm -rf "$top"; fi
echo "passed in $SECONDS s"
