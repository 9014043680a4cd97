#!/bin/bash
# root.sh SOCKET CONSOLE DISK - a guest whose root file system is the vhost-user-blk disk at DISK, with the contents of
# debian.sh. QEMU loads the kernel. The guest obeys at the unix socket SOCKET, as that of systemd.sh does.
# Exit codes: 0 the guest was switched off; 3 it was not within 30 minutes; 77 not possible here.
# shellcheck disable=SC2034,SC2154 # variables of common.sh
set -u
disk=${3:?usage: root.sh SOCKET CONSOLE DISK}
. "$(dirname "$0")/common.sh"
cat > "$root/init" <<'INIT'
#!/bin/busybox sh
/bin/busybox mount -t devtmpfs dev /dev
for name in MODULES; do /bin/busybox insmod /modules/$name.ko; done
/bin/busybox mount -t ext4 -o noatime,noinit_itable /dev/vda /data
/bin/busybox umount /dev
echo 00000000000000000000000000000001 > /data/etc/machine-id
exec /bin/busybox switch_root /data /lib/systemd/systemd
INIT
pack
kernel_options="no5lvl nokaslr ipv6.disable=1 apparmor=0 init_on_alloc=0 nowatchdog"
run "$2" 1800 -smp 1 -m 160 -no-reboot -object memory-backend-memfd,id=memory,size=160M,share=on \
    -numa node,memdev=memory -chardev "socket,id=disk,path=$disk" -device vhost-user-blk-pci,chardev=disk \
    -chardev "socket,id=orders,path=$1,server=on,wait=on" -serial chardev:orders
[ -z "$late" ] || exit 3
