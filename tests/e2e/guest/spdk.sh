#!/bin/bash
# spdk.sh FASTBLOCK [SECONDS] - OSDs on emulated NVMe disks through SPDK, whose libraries and DPDK's are in the folder $FASTBLOCK_SPDK.
#
# The guest has an IOMMU and three disks. The first is for uio_pci_generic, the others for vfio-pci: the second with blobs, the third as a whole.
# The second has sectors of 4096 bytes, the others of 512 bytes.
# Each pool has one replica, so whatever a client reads back has come from that disk. spdk-steps.sh is what the guest does.
# What the guest prints goes to stdout; the lines that start with "guest:" are for the caller, those with "qemu:" go to QEMU's monitor.
#
# Exit codes: 0 all of it succeeded; 1 something failed in the guest; 2 wrong usage; 3 the guest did not end in SECONDS (default 900); 77 not possible here,
# the reason is on stderr.
set -u
binary=${1:?usage: spdk.sh FASTBLOCK [SECONDS]}
limit=${2:-900}
[ -x "$binary" ] || { echo "spdk.sh: $binary is not there" >&2; exit 2; }
if [ -z "${FASTBLOCK_SPDK:-}" ]; then echo "spdk.sh: FASTBLOCK_SPDK does not name a folder with the libraries of SPDK" >&2; exit 77; fi
. "$(dirname "$0")/common.sh"
add_modules nvme uio_pci_generic vfio-pci vfio_iommu_type1 dm-mod
add_program "$binary"
[ -e "$root/bin/fastblock" ] || mv "$root/bin/$(basename "$binary")" "$root/bin/fastblock"
add_program "$(command -v dmsetup)"
mkdir -p "$root"/{spdk,var/tmp,var/run}
for name in "$FASTBLOCK_SPDK"/{libspdk_{nvme,blob,env_dpdk}.so.*.*,librte_{mempool_ring,bus_pci}.so.??} /usr/lib/x86_64-linux-gnu/libssl.so.3; do
    [ -e "$name" ] || { echo "spdk.sh: $name is not there" >&2; exit 2; }
    for library in "$name" $(LD_LIBRARY_PATH=$FASTBLOCK_SPDK ldd "$name" | grep -oE '/[^ ]+'); do cp -L "$library" "$root/spdk/"; done
done
cp "$(dirname "$0")/spdk-steps.sh" "$root/init"
pack

disks=(-device intel-iommu,aw-bits=48,intremap=off)
slot=1
for sector in 512 4096 512; do
    truncate -s 1G "$work/disk$slot"
    disks+=(-device "pcie-root-port,id=port$slot,chassis=$slot" -drive "file=$work/disk$slot,format=raw,if=none,id=drive$slot,cache=unsafe,discard=unmap"
        -device "nvme,id=disk$slot,bus=port$slot,serial=disk$slot,drive=drive$slot,logical_block_size=$sector,physical_block_size=$sector")
    slot=$((slot + 1))
done
mkfifo "$work/monitor.in"
touch "$work/monitor.out" "$work/console"
kernel_options="intel_iommu=on iommu=pt patience=$((limit * 9 / 10))"
boot "$work/console" -m 2048 -no-reboot -monitor "pipe:$work/monitor" "${disks[@]}"
tail -f --pid="$qemu" -s 0.2 -n +1 "$work/console" | sed -un 's/\r//; s/^qemu: //p' 1<> "$work/monitor.in" &
until_end $((SECONDS + limit))
tr -d '\r' < "$work/console"
if grep -q '^guest: all passed' "$work/console"; then exit 0; fi
if [ -n "$late" ]; then echo "spdk.sh: the guest did not end in $limit s" >&2; exit 3; fi
echo "spdk.sh: the guest ended without success" >&2
exit 1
