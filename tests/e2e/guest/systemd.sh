#!/bin/bash
# systemd.sh SOCKET CONSOLE NETWORK NUMBER DISKS [FILE...] - a guest with Debian 12 and a real systemd, on one processor.
# Tests use it through tests/e2e/Packages/DebianGuest.cs:
#
#     using DebianGuest guest = new(disks: 1, TestPackages.Deb);
#     guest.Install(TestPackages.Deb);
#     guest.Run("fastblock init ...");
#     (DebianGuest one, DebianGuest two) = DebianGuest.Pair(disks: 1, TestPackages.Deb);    // boots both at once; dispose both
#
# - It obeys at the unix socket SOCKET: for each line it runs a command of bash as root, then sends the output and a line "<exit CODE>".
#   It sends "ready" after every boot. What the kernel says goes to the file CONSOLE. 'systemctl reboot' keeps all disks.
# - NUMBER is 1 or 2: the guest is called hostNUMBER, and has the address 192.0.2.NUMBER/24. Guests 1 and 2 with the same folder NETWORK
#   are connected by unix sockets in it. They reach nothing else.
#   If NETWORK is an address such as 127.0.0.77, the guest reaches that address of this machine instead.
# - It has Linux 6.1, or 6.12 if $GUEST_LINUX says so, and 2,048 MiB of memory, or $GUEST_MIB.
# - It has DISKS empty disks of 1 GiB: /dev/vdb, /dev/vdc and so on. The FILEs are in /opt.
# - Its programs: those of debian.sh (coreutils, util-linux, dpkg, nvme, mkfs.ext4, nbdinfo), busybox, and steady (steady.c), a light
#   load of verified writes. The kernel has nvme-tcp.
#
# Exit codes: 0 the guest was switched off; 2 wrong usage; 3 it was not within 40 minutes; 77 not possible here, the reason is on stderr.
set -u
[ $# -ge 5 ] || { echo "usage: systemd.sh SOCKET CONSOLE NETWORK NUMBER DISKS [FILE...]" >&2; exit 2; }
socket=$1 console=$2 network=$3 number=$4 disks=$5
shift 5
image=$(bash "$(dirname "$0")/debian.sh") || exit
. "$(dirname "$0")/common.sh"
for program in debugfs tune2fs gcc; do command -v $program > /dev/null || skip "$program is not installed"; done

cp --sparse=always "$image" "$work/disk0" || exit 1
# On this Linux, servers refuse files on ext4 without a journal.
tune2fs -J size=16 "$work/disk0" > /dev/null || exit 1
gcc -O2 -static -Wall -o "$work/steady" "$(dirname "$0")/steady.c" || exit 1
echo "host$number" > "$work/hostname"
printf '%032x\n' "$number" > "$work/machine-id"
echo "nqn.2014-08.org.nvmexpress:uuid:00000000-0000-4000-8000-00000000000$number" > "$work/hostnqn"
echo "00000000-0000-4000-8000-00000000000$number" > "$work/hostid"
# put FOLDER FILE...: into the image, which costs the guest nothing.
put() { echo "cd $1"; for file in "${@:2}"; do echo "write \"$file\" \"$(basename "$file")\""; done; }
{ put /opt "$@"; put /usr/bin "$work/steady"; put /etc "$work"/{hostname,machine-id}; put /etc/nvme "$work"/host{nqn,id}; } |
    debugfs -w -f - "$work/disk0" > /dev/null 2>&1 || exit 1

if [ "${GUEST_LINUX:-}" = 6.12 ]; then
    kernel=$(bash "$(dirname "$0")/debian13.sh") || exit
    modules=
    rm "$root"/modules/*
fi
add_modules virtio_blk virtio_net nvme-tcp tcp_diag
link=dgram,local.type=unix,local.path=$network/net$number,remote.type=unix,remote.path=$network/net$((3 - number))
route=
if [[ $network = 127.* ]]; then
    link=user,ipv6=off,net=192.0.2.0/24,host=192.0.2.254
    route="busybox mount -t proc proc /proc; echo 1 > /proc/sys/net/ipv4/conf/all/route_localnet; busybox umount /proc
        busybox ip route add $network via 192.0.2.254 src 192.0.2.$number table 255"
fi
cat > "$root/init" <<INIT
#!/bin/busybox sh
busybox() { /bin/busybox "\$@"; }
busybox mount -t devtmpfs dev /dev
for name in MODULES; do busybox insmod /modules/\$name.ko; done
busybox ip address add 192.0.2.$number/24 dev eth0
busybox ip link set eth0 up
$route
busybox mount -t ext4 -o noatime,noinit_itable /dev/vda /data
busybox umount /dev
exec /bin/busybox switch_root /data /lib/systemd/systemd
INIT
pack

drives=()
for disk in $(seq 0 "$disks"); do
    [ "$disk" = 0 ] || truncate --size 1G "$work/disk$disk"
    drives+=(-drive "if=none,id=disk$disk,file=$work/disk$disk,format=raw,cache=unsafe,discard=unmap" -device "virtio-blk-pci,drive=disk$disk,serial=disk$disk")
done
kernel_options="no5lvl nokaslr ipv6.disable=1 apparmor=0 init_on_alloc=0 nowatchdog reboot=t"
boot "$console" -smp 1 -m "${GUEST_MIB:-2048}" "${drives[@]}" -chardev "socket,id=orders,path=$socket,server=on,wait=on" -serial chardev:orders \
    -netdev "$link,id=net" \
    -device "virtio-net-pci,netdev=net,romfile=,mac=52:54:00:00:00:0$number"
until_end $((SECONDS + 2400))
[ -z "$late" ] || exit 3
