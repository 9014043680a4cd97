#!/bin/bash
# boot.sh SOCKET [SECONDS [MEMORY]] - starts a virtual machine from the vhost-user-blk disk at SOCKET: its BIOS, which is another driver than Linux's, reads the first sector and runs it.
# MEMORY is the object of QEMU that holds the memory; by default a file in /dev/shm.
# What that prints on the serial line goes to stdout. Exit codes: that of QEMU, which the boot sector may choose by a write to port 0xf4 (twice the value and one); 3 it did not end in SECONDS (default 120).
set -u
socket=${1:?usage: boot.sh SOCKET [SECONDS [MEMORY]]}
console=$(mktemp) || exit 1
trap 'rm -f "$console"' EXIT
timeout -s KILL "${2:-120}" qemu-system-x86_64 -machine q35 -accel tcg -m 64 -nodefaults -no-user-config -display none -no-reboot \
    -object "${3:-memory-backend-file,mem-path=/dev/shm},id=memory,size=64M,share=on" -numa node,memdev=memory \
    -chardev "socket,id=disk,path=$socket" -device vhost-user-blk-pci,chardev=disk,bootindex=1 \
    -chardev "file,id=console,path=$console" -serial chardev:console -device isa-debug-exit,iobase=0xf4,iosize=4 >&2
code=$?
cat "$console"
[ $code = 137 ] && exit 3
exit $code
