#!/bin/sh
# pack.sh EXECUTABLE VERSION FOLDER [deb] [rpm] [tar] [chart] [image] - lays out the files of an installation, and packs them into FOLDER.
# Without a list of formats it makes all whose tools are installed. "dotnet msbuild -t:Packages" builds the executable and calls this.
# The container image downloads Debian's packages, from $DEBIAN_MIRROR if that is set. IMAGE=false leaves it out.
# The executable decides the architecture. If it cannot run here, $WRITER names another build, which writes the man pages.
# The same inputs give the same bytes: all files have the time $SOURCE_DATE_EPOCH, by default that of the last commit.
set -eu
umask 022
export LC_ALL=C
fail() { echo "pack.sh: $*" >&2; exit 2; }
[ $# -ge 3 ] || fail "usage: pack.sh EXECUTABLE VERSION FOLDER [deb] [rpm] [tar] [chart] [image]"
[ -f "$1" ] || fail "$1 does not exist"
command -v readelf > /dev/null || fail "readelf is missing (Debian: apt install binutils)"
executable=$(realpath "$1")
writer=$(realpath "${WRITER:-$1}")
# dpkg and rpm sort 0.2.0~rc1 before 0.2.0, as 0.2.0-rc1 is meant.
version=$(printf %s "$2" | tr - '~')
case $version in
    '' | [!0-9]* | *[!0-9A-Za-z.~+]*) fail "'$2' is no version such as 0.2.0 or 0.2.0-rc1" ;;
esac
case $(readelf --file-header "$executable" 2> /dev/null) in
    *X86-64*) debian=amd64 machine=x86_64 ;;
    *AArch64*) debian=arm64 machine=aarch64 ;;
    *) fail "$1 is no executable for x86-64 or arm64" ;;
esac
glibc=$(readelf --version-info "$executable" | sed -n 's/.*Name: GLIBC_\([0-9.]*\) .*/\1/p' | sort -V | tail -n 1)
# The runtime's pack has its licence. An SDK that has not restored it has the same text.
runtime=$(printf '%s\n' "${NUGET_PACKAGES:-$HOME/.nuget/packages}"/microsoft.netcore.app.runtime.nativeaot.linux-*/* |
    sort -V | tail -n 1)
licence=$runtime/LICENSE.TXT notices=$runtime/THIRD-PARTY-NOTICES.TXT
if [ ! -f "$notices" ]; then
    runtime=$(dirname "$(realpath "$(command -v dotnet || echo .)")")
    licence=$runtime/LICENSE.txt notices=$runtime/ThirdPartyNotices.txt
fi
[ -f "$licence" ] && [ -f "$notices" ] || fail "the licence of the .NET runtime is missing: run 'dotnet restore'"
kestrel=$(printf '%s\n' "${NUGET_PACKAGES:-$HOME/.nuget/packages}"/microsoft.aspnetcore.app.runtime.linux-*/* |
    sort -V | tail -n 1)/THIRD-PARTY-NOTICES.TXT
[ -f "$kestrel" ] || kestrel=$notices
mkdir -p "$3"
out=$(realpath "$3")
shift 3
here=$(dirname "$(realpath "$0")")
files=$here/../files
top=$here/../../..
: "${SOURCE_DATE_EPOCH:=$(git -C "$top" log -1 --format=%ct 2> /dev/null || date +%s)}"
export SOURCE_DATE_EPOCH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM

# What the container image needs besides the package.
tools="systemd-standalone-sysusers ca-certificates e2fsprogs xfsprogs kmod mount"

put() { install -D -m 644 "$1" "$root/usr/$2"; }
copy() { mkdir -p "$root/usr/$2" && cp -R --no-preserve=mode "$1/." "$root/usr/$2"; }
stamp() { find "$1" -exec touch --no-dereference --date="@$SOURCE_DATE_EPOCH" {} +; }
fill() {
    sed -e "s/@VERSION@/$version/; s/@ARCHITECTURE@/$debian/; s/@GLIBC@/$glibc/; s/@KIB@/${kib:-}/" \
        -e "s/@TOOLS@/$tools/; s/@DATE@/$(date -u -R --date="@$SOURCE_DATE_EPOCH")/" "$1"
}
# A package that was cut short never has the name of a whole one.
deliver() { cp "$1" "$out/.$2.part" && mv "$out/.$2.part" "$out/$2" && echo "made $out/$2"; }

root=$work/common
install -D -m 755 "$executable" "$root/usr/bin/fastblock"
copy "$files/units" lib/systemd/system
put "$files/sysusers.conf" lib/sysusers.d/fastblock.conf
for rule in "$files"/*.rules; do put "$rule" "lib/udev/rules.d/${rule##*/}"; done
put "$files/completion/fastblock.bash" share/bash-completion/completions/fastblock
put "$files/completion/fastblock.zsh" share/zsh/site-functions/_fastblock
put "$files/completion/fastblock.fish" share/fish/vendor_completions.d/fastblock.fish
mkdir -p "$root/usr/share/fastblock"
[ ! -d "$files/monitoring" ] || copy "$files/monitoring" share/fastblock/monitoring
put "$files/libvirt.apparmor" share/fastblock/libvirt.apparmor
put "$files/map-guard.sh" share/fastblock/map-guard.sh
put "$here/../../Cinder/fastblock_cinder.py" share/fastblock/cinder/fastblock_cinder.py
copy "$top/docs" share/doc/fastblock/docs
put "$top/README.md" share/doc/fastblock/README.md
put "$top/fastblock.toml" share/doc/fastblock/fastblock.toml
put "$top/LICENSE" share/doc/fastblock/LICENSE
put "$notices" share/fastblock/dotnet-notices.txt
put "$kestrel" share/fastblock/aspnetcore-notices.txt
# Slim images keep only the file of this name.
cat "$here/copyright" "$licence" > "$root/usr/share/doc/fastblock/copyright"
"$writer" manual "$root/usr/share/man" > /dev/null
gzip -9nr "$root/usr/share/man"
mkdir -p "$root/etc/fastblock" "$root/var/lib/fastblock"
stamp "$root"

make_tar() {
    name=fastblock-$version-linux-$debian
    tar --create --gzip --file "$work/tar" --directory "$work/common" --sort=name --owner=0 --group=0 --numeric-owner \
        --transform "s/^usr/$name/" usr
    deliver "$work/tar" "$name.tar.gz"
}

make_rpm() {
    fill "$here/fastblock.spec" > "$work/fastblock.spec"
    rpmbuild --quiet -bb --target "$machine-linux" --define "_topdir $work/rpm" --define "_tmppath $work" \
        --define "_dbpath $work/rpmdb" --define "tree $work/common" "$work/fastblock.spec" > /dev/null
    deliver "$work"/rpm/RPMS/*/*.rpm "fastblock-$version-1.$machine.rpm"
}

make_deb() {
    root=$work/deb
    cp -a "$work/common" "$root"
    # Debian has its own folder for zsh, and the text of the licence.
    mv "$root/usr/share/zsh/site-functions" "$root/usr/share/zsh/vendor-completions"
    rm "$root/usr/share/doc/fastblock/LICENSE"
    fill "$here/debian/changelog" | gzip -9n > "$root/usr/share/doc/fastblock/changelog.gz"
    put "$here/debian/lintian-overrides" share/lintian/overrides/fastblock
    put "$here/../../Proxmox/FastblockPlugin.pm" share/perl5/PVE/Storage/Custom/FastblockPlugin.pm
    # Only Debian has one folder for all versions of Python.
    mkdir -p "$root/usr/lib/python3/dist-packages"
    ln -s ../../../share/fastblock/cinder/fastblock_cinder.py "$root/usr/lib/python3/dist-packages"
    rule=/etc/apparmor.d/abstractions/libvirt-qemu.d/fastblock
    install -D -m 644 "$files/libvirt.apparmor" "$root$rule"
    kib=$(du -sk --apparent-size "$root" | cut -f 1)
    mkdir "$root/DEBIAN"
    echo "$rule" > "$root/DEBIAN/conffiles"
    fill "$here/debian/control" > "$root/DEBIAN/control"
    install -m 644 "$here/debian/triggers" "$root/DEBIAN"
    install -m 755 "$here/debian/postinst" "$here/debian/prerm" "$here/debian/postrm" "$root/DEBIAN"
    (cd "$root" && find usr -type f -print0 | sort -z | xargs -0 md5sum) > "$root/DEBIAN/md5sums"
    stamp "$root"
    dpkg-deb --root-owner-group ${DPKG_DEB_OPTIONS:--Zxz} --build "$root" "$work/package.deb" > /dev/null
    deliver "$work/package.deb" "fastblock_${version}_$debian.deb"
}

make_chart() {
    "$writer" csi chart "$work/chart/fastblock" > /dev/null
    stamp "$work/chart"
    tar --create --gzip --file "$work/tgz" --directory "$work/chart" --sort=name --owner=0 --group=0 --numeric-owner fastblock
    deliver "$work/tgz" "fastblock-chart-$version.tgz"
}

make_image() {
    [ -f "$work/package.deb" ] || make_deb
    sh "$here/image.sh" "$work/package.deb" "localhost/fastblock:$(printf %s "$version" | tr '+~' '_-')" "$tools" "$work/image.tar"
    deliver "$work/image.tar" "fastblock-image-$version-$debian.tar"
}

usual="deb rpm tar chart"
# The packages of an image are installed by their own programs, which must be able to run here.
[ "${IMAGE:-}" = false ] || [ "$machine" != "$(uname -m)" ] || usual="$usual image"
for format in ${*:-$usual}; do
    case $format in
        deb) tool=dpkg-deb ;;
        rpm) tool=rpmbuild ;;
        tar | chart) tool=tar ;;
        image) tool=mmdebstrap ;;
        *) fail "'$format' is none of deb, rpm, tar, chart and image" ;;
    esac
    if command -v $tool > /dev/null; then
        "make_$format"
    elif [ $# = 0 ]; then
        echo "no $format is made: $tool is not installed"
    else
        fail "$tool is not installed"
    fi
done
fill "$here/Containerfile" > "$work/Containerfile"
deliver "$work/Containerfile" Containerfile
