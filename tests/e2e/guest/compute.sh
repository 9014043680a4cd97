#!/bin/bash
# compute.sh SOCKET CONSOLE FOLDER - a compute host of OpenStack. It runs the programs of this machine's /usr, which
# it can only read, and sees FOLDER as /data. It obeys and reaches 127.0.0.0/8 as the guest of nvmf.sh does.
# Exit codes: 0 the guest was switched off; 3 it was not within 30 minutes; 77 not possible here.
# shellcheck disable=SC2034,SC2154 # variables of common.sh
set -u
folder=${3:?usage: compute.sh SOCKET CONSOLE FOLDER}
more_modules="fs/9p fs/fscache fs/netfs net/9p"
. "$(dirname "$0")/common.sh"
command -v nvme > /dev/null || skip "nvme is not installed"
add_modules virtio_net nvme-tcp 9pnet_virtio 9p
mkdir -p "$root"/{usr,run,etc/nvme}
rm -rf "${root:?}"/{lib,lib64}
ln -s usr/lib usr/lib64 "$root/"
echo "root:x:0:0::/tmp:/bin/sh" > "$root/etc/passwd"
cat > "$root/init" <<'INIT'
#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/usr/sbin:/usr/bin:/bin HOME=/tmp
mount -t devtmpfs dev /dev
exec < /dev/console > /dev/console 2>&1
set -e
mount -t proc proc /proc
mount -t sysfs sys /sys
for name in MODULES; do insmod /modules/$name.ko; done
sysctl -q -w net.ipv4.conf.all.route_localnet=1
ip address add 10.0.2.15/24 dev eth0
ip link set eth0 up
ip route add 127.0.0.0/8 via 10.0.2.2 dev eth0 src 10.0.2.15
stty -F /dev/ttyS1 raw -echo
for name in data usr; do mount -t 9p -o ro,trans=virtio,cache=loose,msize=262144 $name /$name; done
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
share=local,security_model=none,readonly=on,multidevs=remap
run "$2" 1800 -smp 1 -m 512 -no-reboot -uuid "$(cat /proc/sys/kernel/random/uuid)" \
    -virtfs "$share,path=/usr,mount_tag=usr" -virtfs "$share,path=$folder,mount_tag=data" \
    -chardev "socket,id=orders,path=$1,server=on,wait=on" -serial chardev:orders \
    -netdev user,id=net,ipv6=off -device virtio-net-pci,netdev=net,romfile=
[ -z "$late" ] || exit 3
