#!/bin/bash
# fio.sh DISK ORDERS CONSOLE [SECONDS] - a guest with fio, whose /dev/vda is the vhost-user-blk device at DISK.
# It runs each line that arrives at the unix socket ORDERS, and answers with the output and a line "<exit CODE>".
# It ends with the order "poweroff -f", or after SECONDS (default 1800). Exit code 77: not possible here.
# shellcheck disable=SC2154 # common.sh sets root
set -u
console=${3:?usage: fio.sh DISK ORDERS CONSOLE [SECONDS]}
# shellcheck source=/dev/null
. "$(dirname "$0")/common.sh"
command -v fio > /dev/null || skip "fio is not installed"
add_program "$(command -v fio)"
cat > "$root/init" <<'INIT'
#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin
mount -t devtmpfs dev /dev
mount -t proc proc /proc
mount -t sysfs sys /sys
for name in MODULES; do insmod /modules/$name.ko; done
echo 2 > /sys/block/vda/queue/nomerges
stty -F /dev/ttyS1 raw -echo
exec <> /dev/ttyS1 >&0 2>&0
cd /tmp
echo "<exit 0>"
while read -r line; do
    sh -c "$line" < /dev/null
    echo "<exit $?>"
done
INIT
pack
run "$console" "${4:-1800}" -m 768 -no-reboot \
    -object memory-backend-memfd,id=memory,size=768M,share=on -numa node,memdev=memory \
    -chardev "socket,id=disk,path=$1,reconnect=1" -device vhost-user-blk-pci,chardev=disk,num-queues=2 \
    -chardev "socket,id=orders,path=$2" -serial chardev:orders
