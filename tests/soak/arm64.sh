#!/bin/bash
# Whether fastblock is the same program on arm64. Builds it and its tests for arm64 on this x86-64 machine, and runs
# both in an emulated one. A cluster that was made here continues there, loses an OSD under verified writes, and comes
# back here. Emulation keeps the memory order of x86-64: docs/internals/arm64.md covers that by reading.
#
#   arm64.sh [4k|16k] [PART...]
#
# 4k (default): Linux 6.1 of Debian 12 on a Cortex-A72, which has ARMv8.0 only. 16k: the kernel of Debian 13 with pages
# of 16 KiB on a Neoverse N1. A PART is "cluster", or the beginning of names of test classes, such as Unit.Vhost; a
# minus before it excludes them. FASTBLOCK_BINARY names the executable for x86-64 (default out/fastblock).
#
# Needs gcc-aarch64-linux-gnu, qemu-system-arm, libnbd-bin, cpio, e2fsprogs, xz-utils and iproute2. Debian's packages
# for the guest are downloaded once (about 100 MB) into $XDG_CACHE_HOME/fastblock-guest, and not installed.
# The default parts take about 10 minutes of processor time, without the builds.
# Exit codes: 0 passed; 1 failed; 2 wrong usage, or a program is missing.
set -euo pipefail
PATH=$PATH:/sbin:/usr/sbin
repository=$(cd "$(dirname "$0")/../.." && pwd)
native=$(realpath -m "${FASTBLOCK_BINARY:-$repository/out/fastblock}")
wrong() { echo "arm64.sh: $*" >&2; exit 2; }

pages=4k
case ${1:-} in 4k | 16k) pages=$1; shift ;; esac
case $pages in
    4k) suite=bookworm image=linux-image-cloud-arm64 processor=cortex-a72 ;;
    16k) suite=trixie image=linux-image-arm64-16k processor=neoverse-n1 ;;
esac
# Without four classes that would take most of the time.
[ $# -gt 0 ] || set -- cluster Unit.{Base,Native,Codec,Net,Cluster,Storage,Vhost,Rdma,ImageKeys,Nvmf.Wire} \
    Integration.{Kernel,UringDevice,TcpStream,Vhost.VhostSession}Tests Sim.FixtureTests \
    -Unit.Storage.{Objects.Fsck,Objects.LoggedObject,Log.LogCrash}Tests -Unit.Vhost.HostileRingTests
cluster='' tests=''
for part in "$@"; do
    case ${part#-} in
        cluster) cluster=yes ;;
        Unit* | Integration* | Sim*) tests="$tests $part" ;;
        *) wrong "'$part' is no part; usage: arm64.sh [4k|16k] [cluster] [Unit.FOLDER...]" ;;
    esac
done
for program in aarch64-linux-gnu-gcc qemu-system-aarch64 nbdcopy cpio mkfs.ext4 debugfs xz ip apt-get dotnet; do
    command -v $program > /dev/null || wrong "$program is not installed"
done
[ -z "$cluster" ] || [ -x "$native" ] || wrong "$native is not there: run 'sh build.ps1' first"

work=$(mktemp -d /tmp/fastblock-arm64.XXXXXX)
finish() { if [ $? = 0 ]; then rm -rf "$work"; else echo "arm64.sh: failed; see $work" >&2; fi; }
trap finish EXIT

# ---------- the guest's kernel and programs, by package lists of their own ----------
system=${XDG_CACHE_HOME:-$HOME/.cache}/fastblock-guest/arm64-$pages
add_module() {
    local file needed
    file=$(find "$work/kernel" -name "${1//[-_]/[-_]}.ko*" -print -quit)
    [ -n "$file" ] && [ ! -e "$system.new/tree/modules/$1.ko" ] || return 0 # built in, or added
    xz -dcf "$file" > "$system.new/tree/modules/$1.ko"
    for needed in $(tr '\0' '\n' < "$system.new/tree/modules/$1.ko" | sed -n 's/^depends=//p' | tr , ' '); do
        add_module "$needed"
    done
    echo "$1" >> "$system.new/tree/modules/order"
}
fetch() {
    local archive package apt=(-qq -o APT::Sandbox::User= -o APT::Architecture=arm64 -o APT::Architectures=arm64
        -o "Dir::State::Lists=$work/apt/lists" -o Dir::State::Status=/dev/null -o "Dir::Cache=$work/apt"
        -o "Dir::Etc::SourceList=$work/apt/sources" -o Dir::Etc::SourceParts=/dev/null -o Acquire::Languages=none)
    # shellcheck disable=SC2016 # a variable of apt
    archive=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -E '/debian/?$' | sed -n 1p) ||
        wrong "the system's sources name no archive of Debian"
    rm -rf "$system.new"
    mkdir -p "$work"/apt/{lists,archives}/partial "$system.new"/tree/{modules,dev,proc,sys,tmp}
    echo "deb [arch=arm64 signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive $suite main" \
        > "$work/apt/sources"
    apt-get "${apt[@]}" update
    apt-get "${apt[@]}" install --download-only --no-install-recommends busybox-static libssl3 libstdc++6 libnbd-bin
    for package in "$work"/apt/archives/*.deb; do dpkg-deb --extract "$package" "$system.new/tree"; done
    rm -rf "$system.new"/tree/usr/{share,lib/*/gconv}
    # Debian 13 has everything below /usr.
    for folder in bin lib; do [ -e "$system.new/tree/$folder" ] || ln -s usr/$folder "$system.new/tree/$folder"; done
    package=$(apt-cache "${apt[@]:1}" depends $image | sed -n 's/^ *Depends: \(linux-image-\)/\1/p')
    (cd "$work/apt" && apt-get "${apt[@]}" download "$package")
    dpkg-deb --extract "$work"/apt/linux-image-*.deb "$work/kernel"
    cp "$work"/kernel/boot/vmlinuz-* "$system.new/vmlinuz"
    for module in virtio_pci virtio_blk crc32c_generic ext4; do add_module $module; done
    mv "$system.new" "$system"
}
[ -e "$system" ] || fetch

# ---------- its disk, which it mounts under the same path ----------
disk=$work/disk
mkdir -p "$disk/bin"
cp "$repository/tests/soak/arm64-steps.sh" "$disk/"
build() { dotnet publish "$@" -p:RuntimeIdentifier=linux-arm64 -p:RunAnalyzers=false --nologo -v quiet; }
if [ -n "$tests" ]; then
    # Compiled ahead of time where possible: the emulated machine is slow at that.
    build "$repository/tests" -c Debug -o "$disk/tests/bin" -p:SelfContained=true -p:PublishReadyToRun=true
    (cd "$repository" && git ls-files | cpio --pass-through --make-directories --quiet "$disk") # some tests read them
fi
# here STEP: in a network namespace, where the cluster's ports are still free when it comes back
here() { PATH=$work/bin:$PATH unshare --map-root-user --net sh "$disk/arm64-steps.sh" "$1"; }
if [ -n "$cluster" ]; then
    build "$repository/fastblock.csproj" -c Release -o "$work/built"
    cp "$work/built/fastblock" "$disk/bin/"
    mkdir "$work/bin"
    ln -s "$native" "$work/bin/fastblock"
    here begin
fi
mkfs.ext4 -q -d "$disk" "$work/disk.img" 4G > /dev/null

cp -a "$system/tree" "$work/tree"
cat > "$work/tree/init" <<INIT
#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin:/usr/bin:$disk/bin HOME=/tmp TMPDIR=$disk/tmp DOTNET_EnableWriteXorExecute=0 DOTNET_TieredPGO=0
mount -t devtmpfs dev /dev
exec < /dev/console > /dev/console 2>&1
mount -t proc proc /proc
mount -t sysfs sys /sys
mkdir -p /dev/shm $disk
for name in \$(cat /modules/order); do insmod /modules/\$name.ko; done
mount -t ext4 /dev/vda $disk && mkdir $disk/tmp
ip link set lo up
ulimit -n 65536
echo "guest: \$(uname -rm), pages of \$(awk '/KernelPageSize/ { print \$2; exit }' /proc/self/smaps) KiB"
failed=
[ -z "$tests" ] || $disk/tests/bin/Fastblock.Tests --tests $tests || failed=yes
[ -z "$cluster" ] || sh $disk/arm64-steps.sh go_on || failed=yes
[ -n "\$failed" ] || echo "guest: all passed"
umount $disk
poweroff -f
INIT
chmod 755 "$work/tree/init"
(cd "$work/tree" && find . | cpio --create --format=newc --quiet --owner=0:0) > "$work/initrd"
timeout --foreground 3600 qemu-system-aarch64 -machine virt -accel tcg -cpu $processor -m 3072 -nodefaults \
    -display none -no-reboot -serial stdio -kernel "$system/vmlinuz" -initrd "$work/initrd" \
    -append "quiet panic=-1 mitigations=off cryptomgr.notests audit=0" -device virtio-blk-pci,drive=disk \
    -drive "file=$work/disk.img,format=raw,if=none,id=disk,cache=unsafe" < /dev/null | tee "$work/console"
grep -q '^guest: all passed' "$work/console"

if [ -n "$cluster" ]; then
    rm -r "$disk/cluster"
    debugfs -R "rdump /cluster $disk" "$work/disk.img" 2> /dev/null
    here end
fi
echo "arm64.sh: passed"
