#!/bin/bash
# debian.sh - prints the path of a disk image with Debian 12 and systemd, for systemd.sh. It also fetches the guests' kernel.
# The packages (50 MB) are downloaded once, and the image is kept in $XDG_CACHE_HOME/fastblock-guest. They are unpacked without their
# scripts, which needs no root and takes seconds. dpkg in the guest knows them as installed.
# Exit code 77: not possible here, the reason is on stderr.
set -u -o pipefail
. "$(dirname "$0")/common.sh"
packages="base-files base-passwd bash coreutils dash diffutils dpkg findutils grep init-system-helpers libc-bin perl-base sed tar util-linux
    systemd systemd-sysv udev mount libssl3 e2fsprogs nvme-cli libnbd-bin"
image=$cache/debian-$(cksum < "$0" | cut -d " " -f 1).img

download_packages() {
    local archive options
    archive=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Created-By: Packages' 2> /dev/null | grep -E '/debian/?$' | sed -n 1p)
    [ -n "$archive" ] || skip "the system's sources name no archive of Debian"
    mkdir -p "$work"/apt/{lists,archives}/partial
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive bookworm main" > "$work/apt/sources"
    : > "$work/apt/status"
    options=(-qq -o APT::Sandbox::User= -o Debug::NoLocking=1 -o Acquire::Languages=none -o Acquire::Retries=3 -o "Dir::State=$work/apt" -o "Dir::Cache=$work/apt"
        -o "Dir::State::Status=$work/apt/status" -o "Dir::Etc::SourceList=$work/apt/sources" -o Dir::Etc::SourceParts=/dev/null)
    apt-get "${options[@]}" update >&2 && apt-get "${options[@]}" install --download-only --no-install-recommends $packages usr-is-merged >&2 ||
        skip "the packages of Debian 12 could not be downloaded"
}

unpack() {
    local name package
    for name in bin sbin lib lib64; do mkdir -p "usr/$name" && ln -s "usr/$name" $name; done
    mkdir -p var/lib/dpkg/{info,updates,triggers} opt srv
    for package in "$work"/apt/archives/*.deb; do
        dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink --exclude='./usr/share/doc/*' --exclude='./usr/share/locale/*' \
            --exclude='./usr/share/man/*' --exclude='./usr/lib/*/gconv/*' || exit 1
        dpkg-deb --field "$package" > "$work/fields"
        { cat "$work/fields"; printf 'Status: install ok installed\n\n'; } >> var/lib/dpkg/status
        name=$(sed -n 's/^Package: //p' "$work/fields")
        ! grep -q '^Multi-Arch: same' "$work/fields" || name=$name:amd64
        : > "var/lib/dpkg/info/$name.list"
    done
    chmod 1777 tmp var/tmp # tar keeps these rights only for root
    echo 1 > var/lib/dpkg/info/format
    find . -mindepth 1 -maxdepth 4 -type d -printf '/%P\n' > var/lib/dpkg/info/base-files.list # so that no removal takes them
    rm -r var/run etc/selinux 2> /dev/null
    ln -s ../run var/run
    cp usr/share/base-passwd/passwd.master etc/passwd
    cp usr/share/base-passwd/group.master etc/group
    cp usr/share/libc-bin/nsswitch.conf etc/
    printf '%s\n' systemd-journal:x:999: input:x:998: sgx:x:997: kvm:x:996: render:x:995: >> etc/group
    echo '127.0.0.1 localhost' > etc/hosts
    cp "$(command -v busybox)" usr/bin/busybox
    for name in awk ip ps pgrep; do ln -s busybox usr/bin/$name; done
    ln -sf ../bin/true usr/sbin/modprobe # the initial memory disk has loaded all modules
}

# Under emulation every process of the boot costs a tenth of a second or more. The journal, udev for disks, and fstab are left.
trim() {
    find lib/systemd/system/{sysinit,multi-user,sockets,timers,local-fs,getty,graphical}.target.wants -type l 2> /dev/null |
        grep -v -E 'systemd-(journald(-dev-log)?\.s|udev)' | xargs rm
    find lib/systemd/system-generators -type f ! -name systemd-fstab-generator -delete
    find lib/udev/rules.d -type f ! -name '50-udev-default*' ! -name '60-block*' ! -name '60-persistent-storage.*' ! -name '99-systemd*' -delete
    ln -s /dev/null etc/systemd/system/systemd-remount-fs.service
    ln -s /lib/systemd/system/multi-user.target etc/systemd/system/default.target
    mkdir -p etc/systemd/system/{systemd-udev-trigger.service.d,sysinit.target.wants}
    printf '[Service]\nExecStart=\nExecStart=udevadm trigger --action=add --subsystem-match=block\n' > etc/systemd/system/systemd-udev-trigger.service.d/disks.conf
    printf '[Journal]\nStorage=volatile\nCompress=no\nReadKMsg=no\nAudit=no\nRuntimeMaxUse=32M\n' > etc/systemd/journald.conf
    # A slow machine must not make systemd give up.
    printf '[Manager]\nDefaultTimeoutStartSec=10min\nDefaultDeviceTimeoutSec=10min\nShowStatus=no\n' > etc/systemd/system.conf
}

add_orders() {
    cat > usr/bin/orders <<'ORDERS'
#!/bin/bash
export HOME=~root
cd || exit
stty -F /dev/ttyS1 raw -echo
exec 3<> /dev/ttyS1
echo ready >&3
while read -r line <&3; do
    (eval "$line") < /dev/null > /run/output 2>&1 3>&-
    code=$?
    printf '%s\n<exit %s>\n' "$(< /run/output)" $code >&3
done
ORDERS
    chmod 755 usr/bin/orders
    printf '[Service]\nExecStart=/usr/bin/orders\nKillSignal=SIGKILL\n' > etc/systemd/system/orders.service
    ln -s ../orders.service lib/systemd/system/multi-user.target.wants/
}

exec 9> "$cache/debian.lock"
flock 9
if [ ! -e "$image" ]; then
    download_packages
    mkdir "$work/debian"
    (cd "$work/debian" && umask 022 && unpack && trim && add_orders) >&2 || exit 1
    find "$cache" -name "debian-*.img" -mtime +1 -delete # those of other versions of this script
    mkfs.ext4 -q -F -O ^has_journal,^metadata_csum -d "$work/debian" "$cache/debian.new" 4G >&2 && mv "$cache/debian.new" "$image" || exit 1
fi
echo "$image"
