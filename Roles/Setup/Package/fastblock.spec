# Packs the files that pack.sh has laid out, as they are.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _buildhost fastblock
%global _binary_payload w6.gzdio
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

Name: fastblock
Version: @VERSION@
Release: 1
Summary: Replicated block storage for virtual machines
License: Apache-2.0 AND MIT AND BSD-2-Clause AND BSD-3-Clause AND Zlib
AutoReqProv: no
Requires: libc.so.6(GLIBC_@GLIBC@)(64bit), libssl.so.3()(64bit)
Requires(post): /usr/bin/systemd-sysusers
Recommends: qemu-img, gzip, xz, zstd, bzip2, tzdata
Suggests: nvme-cli, libguestfs

%description
fastblock keeps disk images on the flash of several machines, and serves them
over vhost-user, NVMe over Fabrics and NBD. One executable is the monitor, the
storage server, the front ends and the command line.

Installing or upgrading this package starts and restarts no server.

%install
cp -a %{tree}/. %{buildroot}

%post
systemd-sysusers fastblock.conf
if [ -d /run/systemd/system ]; then systemctl daemon-reload || :; fi
if [ -S /run/udev/control ]; then
    udevadm control --reload || :
    # The first installation names the disks that have a label already.
    [ "$1" != 1 ] || udevadm trigger --subsystem-match=block --action=change || :
    # An upgrade applies the new rules to the disks that have a name.
    [ "$1" = 1 ] || [ ! -d /dev/fastblock ] || udevadm trigger --action=change /dev/fastblock/*-* 2> /dev/null || :
fi

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    # Mapped devices would wait for their server for ever.
    [ ! -d /run/fastblock-map ] || fastblock map shutdown || :
    systemctl stop fastblock-vhost.service fastblock-nvmf.service 'fastblock-osd@*.service' \
        fastblock-osd-shared.socket fastblock-worker.service fastblock-mon.service \
        fastblock-connect.service fastblock-map.service || :
fi

%postun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    # udev may have started the OSDs again when their disks were closed.
    systemctl stop 'fastblock-osd*' || :
    systemctl daemon-reload || :
    systemctl reset-failed 'fastblock-osd*' || :
fi

%files
%defattr(-,root,root,-)
%dir /etc/fastblock
%dir /var/lib/fastblock
/usr/bin/fastblock
/usr/lib/systemd/system/*
/usr/lib/sysusers.d/*
/usr/lib/udev/rules.d/*
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
/usr/share/fastblock
%dir /usr/share/doc/fastblock
%license /usr/share/doc/fastblock/LICENSE
%license /usr/share/doc/fastblock/copyright
%doc /usr/share/doc/fastblock/README.md
%doc /usr/share/doc/fastblock/fastblock.toml
%doc /usr/share/doc/fastblock/docs
%doc /usr/share/man/man?/*
