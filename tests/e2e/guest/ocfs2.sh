#!/bin/bash
# ocfs2.sh SOCKET CONSOLE DISK NETWORK NUMBER - node 1 or 2 of an OCFS2 cluster, with the vhost-user-blk disk at DISK.
# The nodes reach only each other, by unix sockets in the folder NETWORK. Each obeys at its SOCKET, as the guest of
# nvmf.sh does. It has mkfs.ocfs2, mount.ocfs2 and fsck.ocfs2 of this machine (Debian's ocfs2-tools, which may be
# only unpacked, with PATH and LD_LIBRARY_PATH set).
# Exit codes: 0 the guest was switched off, or has reset itself; 3 it was not within 30 minutes; 77 not possible here.
# shellcheck disable=SC2034,SC2154 # variables of common.sh
set -u
number=${5:?usage: ocfs2.sh SOCKET CONSOLE DISK NETWORK NUMBER}
more_modules="fs/ocfs2 fs/quota"
. "$(dirname "$0")/common.sh"
for program in mkfs.ocfs2 mount.ocfs2 fsck.ocfs2 ocfs2_hb_ctl o2cb; do
    command -v $program > /dev/null || skip "$program is not installed"
    add_program "$(command -v $program)"
done
add_modules virtio_net ocfs2 ocfs2_stack_o2cb ocfs2_dlmfs
mkdir -p "$root"/{dlm,etc/ocfs2}
ln -s bin "$root/sbin"
ln -s /proc/mounts "$root/etc/mtab"
sed "s/NUMBER/$number/; s|LIBRARIES|${LD_LIBRARY_PATH:-}|" > "$root/init" <<'INIT'
#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin LD_LIBRARY_PATH="LIBRARIES"
mount -t devtmpfs dev /dev
exec < /dev/console > /dev/console 2>&1
set -e
mount -t proc proc /proc
mount -t sysfs sys /sys
for name in MODULES; do insmod /modules/$name.ko; done
mount -t configfs config /sys/kernel/config
mount -t ocfs2_dlmfs dlm /dlm
hostname nodeNUMBER
ip address add 192.0.2.NUMBER/24 dev eth0
ip link set eth0 up
o2cb add-cluster pair
for node in 1 2; do o2cb add-node --ip 192.0.2.$node pair node$node; done
o2cb register-cluster pair
stty -F /dev/ttyS1 raw -echo
set +e
exec 3<> /dev/ttyS1
echo ready >&3
# BusyBox drops the part of a line that it has read when a child ends. A subshell has no children.
while line=$(read -r text <&3 && printf %s "$text"); do
    (eval "$line") < /dev/null > /tmp/output 2>&1 3>&-
    code=$?
    printf '%s\n<exit %s>\n' "$(cat /tmp/output)" $code >&3
done
INIT
pack
ends="local.type=unix,local.path=$4/net$number,remote.type=unix,remote.path=$4/net$((3 - number))"
run "$2" 1800 -smp 1 -m 384 -no-reboot -object memory-backend-memfd,id=memory,size=384M,share=on \
    -numa node,memdev=memory -chardev "socket,id=disk,path=$3" -device vhost-user-blk-pci,chardev=disk \
    -chardev "socket,id=orders,path=$1,server=on,wait=on" -serial chardev:orders \
    -netdev "dgram,id=net,$ends" -device "virtio-net-pci,netdev=net,romfile=,mac=52:54:00:00:00:0$number"
[ -z "$late" ] || exit 3
