#!/usr/bin/perl -T
# perl -T -I THIS_FOLDER plugin.t PLUGIN FASTBLOCK ADMIN_KEY SOCKET_A LINKS_A SOCKET_B LINKS_B [REAL_MODULES]
#
# Uses the plug-in as Proxmox VE does. The cluster has a pool 'vol', and map services for the hosts 'a' and 'b'.

use v5.36;

use Fcntl qw(SEEK_END);
use File::Temp qw(tempdir tempfile);
use POSIX ();
use Scalar::Util ();
use Test::More;

use Rig qw(admin pve on refuses open_volume put get hosts volumes killed_after guest);

local %ENV = (PATH => '/usr/sbin:/usr/bin');
local $SIG{__WARN__} = sub ($warning) { fail("a warning: $warning") };

my $PLUGIN = 'PVE::Storage::Custom::FastblockPlugin';
my $storages = Rig::start(@ARGV);
my $cluster = Rig::cluster();
my $key = Rig::new_key('pve', '--manage', 'vol');
$PLUGIN->on_add_hook($_, $storages->{$_}, keyring => $key) for qw(fb lab);

sub new_volume ($vmid, $kib = 1024, $name = undef) { return pve(vdisk_alloc => 'fb', $vmid, 'raw', $name, $kib) }

sub is_mapped (@volume) { return -b scalar pve(path => @volume) ? 1 : 0 }

sub in_trash ($name) {
    return grep { $_->{image} eq "vol/$name" } admin(qw(trash ls vol))->@*;
}

sub storage () {
    ok(${^TAINT}, 'taint checks are on');
    is($PLUGIN->api, PVE::Storage->APIVER, 'the version of the API');
    for my $version (11, 15, 17, 18, PVE::Storage->APIVER) {
        StandIns::define('PVE::Storage', APIVER => sub (@) { $version });
        is($PLUGIN->api, $version == 18 ? 17 : $version, "the claim under version $version");
    }
    ok($storages->{fb}{shared}, 'the storage is shared');
    my ($total, $free, $used, $active) = $PLUGIN->status('fb', $storages->{fb});
    ok($active && $free > 0 && $total == $free + $used, 'status');
    is($PLUGIN->get_identity($storages->{lab}, 'lab'), admin('status')->{cluster} . '/vol/lab.', 'identity');
    refuses(qr/no pool 'none'/, sub { $PLUGIN->activate_storage('fb', { pool => 'none' }) });

    my $volid = pve(vdisk_alloc => 'lab', 100, 'raw', undef, 4);
    refuses(qr/key/, sub { $PLUGIN->on_update_hook('lab', {}, keyring => 'rubbish') });
    $PLUGIN->on_update_hook('lab', { disable => 0 });
    is(volumes('lab'), 'lab:vm-100-disk-0', 'the old key has stayed');
    is(volumes('fb'), '', 'other images of the pool are no volumes');

    my @volume = ($storages->{lab}, 'vm-100-disk-0');
    $PLUGIN->on_update_hook('lab', {}, keyring => Rig::new_key('blind'));
    refuses(qr/auth rights/, sub { $PLUGIN->free_image('lab', @volume) });
    refuses(qr/auth rights/, volume_snapshot_delete => $volid, 'one');
    $PLUGIN->on_update_hook('lab', {}, keyring => $key);
    pve(vdisk_free => $volid);

    my $file = PVE::Storage::Custom::FastblockPlugin::key_file('lab');
    is((stat $file)[2] & oct 777, oct 600, 'the key is private');
    $PLUGIN->on_delete_hook('lab', $storages->{lab});
    return is_deeply([glob "$file*"], [], 'and goes with its storage');
}

sub two_clusters () {
    my $scfg = { pool => 'vol', 'fastblock-prefix' => 'two' };
    my $other = tempdir(CLEANUP => 1);
    my $elsewhere = sub ($method, @more) {
        local $PVE::Storage::Custom::FastblockPlugin::SETTINGS{keys} = $other;
        return $PLUGIN->$method('two', $scfg, @more);
    };
    my $add_elsewhere = sub { $elsewhere->('on_add_hook', keyring => $key) };
    $PLUGIN->on_add_hook('two', $scfg, keyring => $key);
    refuses(qr/--fastblock-prefix/, $add_elsewhere);
    ok(!-e "$other/two.fastblock", 'a refused storage leaves no key');
    refuses(qr/--fastblock-prefix/, sub { $PLUGIN->on_add_hook('twin', $scfg, keyring => $key) });

    $PLUGIN->alloc_image('two', $scfg, 100, 'raw', undef, 4);
    admin(qw(image rm vol/two.proxmox-storage));    # as with an older plug-in
    refuses(qr/may belong to another Proxmox cluster/, $add_elsewhere);
    admin(qw(pool set vol --max-provisioned 1M));    # the disk of the dead writer has that size
    ok($PLUGIN->activate_storage('two', $scfg), 'a storage whose pool has no room for a claim is active');
    refuses(qr/raise the pool's quota/, sub { $PLUGIN->free_image('two', $scfg, 'vm-100-disk-0') });
    admin(qw(pool set vol --max-provisioned 0));
    ok($PLUGIN->activate_storage('two', $scfg), 'a storage that exists claims its disks');
    $elsewhere->('on_update_hook', keyring => $key);
    my ($remedy) = eval { $elsewhere->('activate_storage') } ? () : $@ =~ /'fastblock (image label .*)'/;
    ok($remedy, 'the storage of a second cluster stays inactive');

    $PLUGIN->on_delete_hook('two', $scfg);
    refuses(qr/uses this pool and prefix/, $add_elsewhere);
    admin(split / /, $remedy);
    $add_elsewhere->();
    $elsewhere->('free_image', 'vm-100-disk-0');
    $elsewhere->('on_delete_hook');
    return is_deeply(admin(qw(image ls vol --prefix two)), [], 'an empty storage takes its claim along');
}

sub names_and_sizes () {
    refuses(qr/no valid/, vdisk_alloc => 'fb', 101, 'raw', $_, 4) for 'vm-102-a', 'vm-101-a@b', 'vm-101-a/vm-101-b';
    refuses(qr/no valid/, path => "fb:$_") for '../vm-101-a', 'vm-101-a/vm-101-b', '--help';
    refuses(qr/format raw/, vdisk_alloc => 'fb', 101, 'qcow2', undef, 4);
    my @volids = (new_volume(101, 529), new_volume(101, 102.4), new_volume(101, 4, 'vm-101-state-' . 'x' x 40));
    refuses(qr/already/, vdisk_alloc => 'fb', 101, 'raw', 'vm-101-disk-0', 529);
    is(volumes('fb', 101), "@volids", 'the list of a guest');
    is(volumes('fb', 10), '', 'of another one');
    is(volumes('fb', undef, [$volids[1]]), 'fb:vm-101-disk-1', 'of named volumes');
    my $size = pve(volume_size_info => $volids[1], 5);
    ok($size == 205 * 512 && !Scalar::Util::tainted($size), 'a size has whole sectors, and no taint');

    ok(-b pve(map_volume => $volids[0]), 'the state of a TPM is mapped without activation');
    my $disk = open_volume($volids[0]);
    is(sysseek($disk, 0, SEEK_END), 529 * 1024, 'the device has the exact size');
    put($disk, 'little');
    my $used = (pve(volume_size_info => $volids[0]))[2];
    ok($used > 0 && $used <= 65_536, 'only written room counts as used');
    pve(volume_resize => $volids[0], 2051 * 1024, 1);
    is(sysseek($disk, 0, SEEK_END), 2051 * 1024, 'and has grown when the resize returns');
    refuses(qr/shrink/, volume_resize => $volids[0], 1024, 1);
    refuses(qr/snapshot/, sub { $PLUGIN->volume_resize($storages->{fb}, 'fb', 'vm-101-disk-0', 1 << 30, 0, 'one') });
    if (PVE::Storage->can('qemu_blockdev_options')) {
        is(pve(qemu_blockdev_options => $volids[0], '10.0', {})->{driver}, 'host_device', 'the driver of QEMU');
    }
    close $disk;

    refuses(qr/already/, rename_volume => $volids[1], 101, 'vm-101-disk-0');
    is(pve(rename_volume => $volids[0], 102), 'fb:vm-102-disk-0', 'another guest gets a disk');
    ok(!is_mapped($volids[0]), 'its old name has no device');
    refuses(qr/no image/, volume_size_info => $volids[0]);    # cloud-init then makes its volume
    pve(vdisk_free => $_) for @volids, 'fb:vm-102-disk-0';
    return;
}

sub snapshots () {
    my $volid = new_volume(103);
    my $disk = open_volume($volid);
    for my $name (qw(one two)) {
        put($disk, $name);
        pve(volume_snapshot => $volid, $name);
    }
    refuses(qr/already/, volume_snapshot => $volid, 'one');
    ok(pve(volume_rollback_is_possible => $volid, 'one'), 'the own guest does not forbid a rollback');
    refuses(qr/no snapshot/, volume_rollback_is_possible => $volid, 'none');
    for my $call ([volume_snapshot_rollback => $volid, 'one'], [vdisk_free => $volid]) {
        refuses(qr/in use/, @$call);
        on(b => sub { refuses(qr/attached to node a/, @$call) });
    }
    ok(put($disk, 'three'), 'no refusal has cut the guest off');
    close $disk;
    ok(killed_after($_, volume_snapshot_rollback => $volid, 'one'), 'a rollback is killed') for 1, 2;
    pve(volume_snapshot_rollback => $volid, 'one');
    is(get(open_volume($volid)), 'one', 'the volume is rolled back');

    $PLUGIN->rename_snapshot($storages->{fb}, 'fb', 'vm-103-disk-0', 'two', 'vzdump');
    is(get(open_volume($volid, 'vzdump')), 'two', 'a later snapshot has stayed');
    my $clone = pve(vdisk_clone => $volid, 104, 'vzdump');
    pve(volume_snapshot_delete => $volid, 'vzdump') for 1, 2;
    is_deeply([keys pve(volume_snapshot_info => $volid)->%*], ['one'], 'a mapped snapshot is removed');
    pve(activate_volumes => [$volid], 'one');
    pve(deactivate_volumes => [$volid]);
    ok(!is_mapped($volid, 'one'), 'a guest leaves no mapped snapshot behind');

    admin(qw(pool set vol --grace 1d));
    pve(vdisk_free => $volid);
    my ($kept) = in_trash('vm-103-disk-0');
    is_deeply([$kept->{snapshots}, $kept->{kept_until_ms} - $kept->{moved_ms}], [1, 86_400_000], 'the grace time');
    admin(qw(pool set vol --grace 0));
    admin(qw(trash rm vol/vm-103-disk-0 --force));
    is(get(open_volume($clone)), 'two', 'a clone outlives its parent');
    return pve(vdisk_free => $clone);
}

sub two_nodes () {
    my ($volid, $image) = (new_volume(105), 'vm-105-disk-0');
    my $source = open_volume($volid);
    put($source, 'first');
    is(on(b => sub { get(open_volume($volid)) }), 'first', 'a second node reads');
    pve(activate_volumes => [$volid]);
    on(b => sub { pve(deactivate_volumes => [$volid]) });
    ok(put($source, 'second'), 'and has not taken the image');

    my $target = on(b => sub { open_volume($volid) });
    ok(put($source, 'third'), 'the source of a migration writes');
    is(get($target), 'third', 'the target sees it');
    ok(put($target, 'fourth') && !put($source, 'late'), 'and its first write ends the source');
    close $_ for $source, $target;

    # Both nodes have an idle device now. The guest starts on a, and writes first during its migration to b.
    $source = open_volume($volid);
    is(get($source), 'fourth', 'an ended device is replaced');
    $target = on(b => sub { open_volume($volid) });
    ok(put($source, 'fifth') && put($target, 'sixth'), 'a device that was left over serves a migration');
    close $_ for $source, $target;
    pve(deactivate_volumes => [$volid]);
    is(hosts($image), 'b', 'only the target stays attached');
    return pve(vdisk_free => $volid);
}

sub left_devices () {
    my ($volid, $image) = (new_volume(130), 'vm-130-disk-0');
    my @rollback = (volume_snapshot_rollback => $volid, 'one');
    my $advice = qr/'fastblock image detach \S+ --host b'/;
    pve(volume_snapshot => $volid, $_) for qw(one two);
    on(b => sub { pve(activate_volumes => [$volid], $_) for undef, 'two' });
    {
        local $cluster->{has_ssh} = 0;
        refuses($advice, @rollback);
    }
    pve(@rollback);
    pve(volume_snapshot_delete => $volid, 'two');
    is_deeply(on(b => sub { admin(qw(map ls))->{devices} }), [], 'an online node gives up its idle devices');

    my $disk = on(b => sub { open_volume($volid) });
    for my $members (undef, { a => { online => 1 } }) {    # the host is no member
        local $cluster->{members} = $members;
        refuses($advice, @rollback);
    }
    local $cluster->{members}{b}{online} = 0;
    guest(130, 'b');
    refuses($advice, @$_) for \@rollback, [vdisk_free => $volid], [vdisk_create_base => $volid];
    guest(130, 'a');
    guest(135, 'b', 'lock: migrate', "scsi1: $volid,size=1M");
    refuses($advice, @$_) for \@rollback, [vdisk_free => $volid];
    guest(135, 'b', "scsi1: ${volid}1");
    {
        local $cluster->{has_quorum} = 0;
        refuses($advice, @rollback);
    }
    ok(put($disk, 'kept'), 'no refusal has cut the node off');
    pve(@rollback);
    ok(!put($disk, 'late'), 'an offline node loses the disk of a guest that has moved');
    close $disk;
    on(b => sub { pve(deactivate_volumes => [$volid]) });

    delete $cluster->{guests}{130};
    admin('image', 'attach', "vol/$image", '--host', 'B.example.org');
    return pve(vdisk_free => $volid);
}

sub two_guests () {
    my ($volid, $image) = (new_volume(131), 'vm-131-disk-0');
    guest(131, 'a', "scsi1: $volid,size=1M");
    my $disk = open_volume($volid);
    on(b => sub { refuses(qr/guest 131 on node a.*--writers/, activate_volumes => [$volid]) });
    pve(deactivate_volumes => [$volid]);    # as a second guest of the same node
    ok(put($disk, 'first'), 'the first guest keeps its disk');
    guest(131, 'a', 'lock: migrate', "scsi1: $volid,size=1M");
    guest(133, 'b', "scsi0: $volid");
    on(b => sub { refuses(qr/guest 131 on node a/, activate_volumes => [$volid]) });
    guest(133, 'b', "scsi0: ${volid}1", '[PENDING]', "scsi1: $volid");
    on(b => sub { refuses(qr/guest 131 on node a/, activate_volumes => [$volid]) });
    guest(133, 'a', 'lock: migrate', "scsi0: $volid");
    on(b => sub { refuses(qr/guest 131 on node a/, activate_volumes => [$volid]) });
    guest(133, 'a', "scsi0: ${volid}1", "unused0: $volid", '[old]', "scsi1: $volid");
    is(on(b => sub { get(open_volume($volid)) }), 'first', 'its own migration is let through');
    close $disk;
    guest(131, 'a', "scsi1: $volid");
    on(b => sub { pve(activate_volumes => [$volid]) });
    is(hosts($image), 'b', 'a stopped guest is not in the way');
    on(b => sub { pve(deactivate_volumes => [$volid]) });

    admin('image', 'set', "vol/$image", '--writers', 16);
    my @disks = map { on($_ => sub { open_volume($volid) }) } qw(a b);
    ok(put($_, 'both'), 'guests of two nodes write to a shared disk') for @disks, $disks[0];
    close $_ for @disks;
    return pve(vdisk_free => $volid);
}

sub other_writers () {
    my $volid = pve(vdisk_create_base => new_volume(138));
    guest(138, 'a', "scsi0: $volid");
    my $disk = open_volume($volid);
    ok(put($disk, 'first'), 'a guest writes to the disk of a former template');
    on(b => sub { refuses(qr/guest 138 on node a/, activate_volumes => [$volid]) });
    guest(138, 'a', 'template: 1', "scsi0: $volid");
    {
        local $cluster->{members} = { b => { online => 1 } };
        on(b => sub { refuses(qr/host a writes to .* no node/, activate_volumes => [$volid]) });
    }
    ok(put($disk, 'kept'), 'and no refusal has cut it off');
    is(on(b => sub { get(open_volume($volid)) }), 'kept', 'a template is read on two nodes');
    close $disk;
    return pve(vdisk_free => $volid);
}

sub two_starts () {
    my ($volid, $image) = (new_volume(136), 'vm-136-disk-0');
    guest(@$_, "scsi1: $volid") for [136, 'a'], [137, 'b'];
    my $disk;
    $cluster->{after}{image} = sub { $disk = on(a => sub { open_volume($volid) }) };
    on(b => sub { refuses(qr/guest 136 on node a/, activate_volumes => [$volid]) });
    is(hosts($image), 'a', 'the newer attachment has gone');
    ok(put($disk, 'first'), 'and the older one writes');
    close $disk;
    pve(deactivate_volumes => [$volid]);

    $cluster->{after}{map} = sub { on(b => sub { admin('map', "vol/$image", '--guest', '--incoming') }) };
    pve(activate_volumes => [$volid]);
    my %numbers = map { $_->{host} => $_->{number} } admin('image', 'info', "vol/$image")->{attachments}->@*;
    cmp_ok($numbers{a}, '<', $numbers{b}, 'the older one keeps its place');
    return pve(vdisk_free => $volid);
}

sub large_sectors () {
    my ($volid, $spec) = ('fb:vm-139-disk-7', 'vol/vm-139-disk-7');
    admin('image', 'create', $spec, '--size', '1M', '--sector-size', '4096');
    my $arguments = 'args: -set device.scsi1.logical_block_size=4096 -set device.scsi1.physical_block_size=4096';
    guest(139, 'a', $arguments, "scsi2: $volid,size=1M");
    refuses(qr/device\.scsi2\.logical_block_size=4096/, activate_volumes => [$volid]);
    my %admitted = (
        'a guest with the arguments' => [$arguments, "scsi1: $volid,size=1M"],
        'a container' => ["mp0: $volid,mp=/data"],
        'a backup' => ['lock: backup', "scsi1: $volid"],
        'an unused disk' => ["unused0: $volid"],
    );
    for my $user (sort keys %admitted) {
        guest(139, 'a', $admitted{$user}->@*);
        pve(activate_volumes => [$volid]);
        ok(is_mapped($volid), "$user gets it");
        pve(deactivate_volumes => [$volid]);
    }
    guest(139, 'a');
    return pve(vdisk_free => $volid);
}

package PVE::API2::Qemu {
    sub source_of_live_import ($config, $volid) { return scalar PVE::Storage::path($config, $volid) }
}

sub copies () {
    my $volid = new_volume(134);
    ok(!is_mapped($volid), 'a path alone activates nothing');
    pve(volume_has_feature => 'copy', $volid);
    ok(is_mapped($volid), 'import-from finds an EFI disk at its path');
    pve(deactivate_volumes => [$volid]);
    ok(-b PVE::API2::Qemu::source_of_live_import({ ids => $storages }, $volid), 'a live import finds its source');
    pve(deactivate_volumes => [$volid]);
    local $cluster->{is_daemon} = 1;
    parallel_clones($volid);
    return pve(vdisk_free => $volid);
}

# Another task has activated the source, and has not opened it yet.
sub parallel_clones ($volid, $snapshot = undef, $stays = !$cluster->{is_daemon}) {
    pipe my $ready, my $tells or die "pipe: $!\n";
    pipe my $waits, my $ends or die "pipe: $!\n";
    my $pid = fork // die "fork: $!\n";
    if (!$pid) {
        pve(activate_volumes => [$volid], $snapshot);
        close $_ for $tells, $ends;
        POSIX::_exit(sysread $waits, my $byte, 1);
    }
    close $tells;
    sysread $ready, my $byte, 1;
    pve($_ => [$volid], $snapshot) for qw(activate_volumes deactivate_volumes);
    is(is_mapped($volid, $snapshot), $stays ? 1 : 0, 'the device stays only for another task');
    close $ends;
    waitpid $pid, 0;
    pve(deactivate_volumes => [$volid], $snapshot);
    return ok(!is_mapped($volid, $snapshot), 'and goes after its end');
}

sub templates () {
    my $volid = new_volume(106);
    put(open_volume($volid), 'golden');
    refuses(qr/needs a template/, vdisk_clone => $volid, 107);
    my $base = pve(vdisk_create_base => $volid);
    is_deeply([map { !!pve(volume_has_feature => 'clone', $_) } $volid, $base], [!1, !0], 'a template has clones');
    pve(volume_resize => $base, 2 << 20, 0);
    my $clone = pve(vdisk_clone => $base, 107);
    is($clone, 'fb:base-106-disk-0/vm-107-disk-0', 'a linked clone names its template');
    is(volumes('fb', 107), $clone, 'also in lists');
    is(scalar pve(volume_size_info => $clone), 2 << 20, 'it has the present size');
    is(get(open_volume($clone)), 'golden', 'and the contents');
    refuses(qr/linked clones/, vdisk_free => $base) if PVE::Storage->can('volume_is_base_and_used');
    pve(volume_snapshot => $clone, 'one');
    parallel_clones(@$_) for [$base], [$clone, 'one'], [$clone];
    guest(107, 'a', 'lock: backup');
    parallel_clones($clone, undef, 0);
    guest(107, 'a');
    my $count = admin(qw(image info vol/base-106-disk-0))->{snapshots};
    pve(vdisk_free => pve(vdisk_clone => $base, 108));
    is(admin(qw(image info vol/base-106-disk-0))->{snapshots}, $count, 'an unchanged template keeps its snapshot');

    put(open_volume($base), 'newer');    # its guest was no template for a while
    my $later = pve(vdisk_clone => $base, 108);
    is(get(open_volume($later)), 'newer', 'a later clone has the later contents');
    is(volumes('fb', 107), $clone, 'the earlier one still names its template');
    pve(vdisk_free => $_) for $clone, $later;
    $volid = pve(rename_volume => $base, 109);
    put(open_volume($volid), 'newest');
    $base = pve(vdisk_create_base => $volid);
    $clone = pve(vdisk_clone => $base, 107);
    is(get(open_volume($clone)), 'newest', 'also after a second conversion');
    pve(vdisk_free => $_) for $clone, $base;
    return;
}

sub kills () {
    for my $count (1 .. 4) {
        my $vmid = 110 + $count;
        my ($volid, $name) = (new_volume($vmid), "base-$vmid-disk-0");
        is(killed_after($count, vdisk_create_base => $volid), $count <= 3, "create_base after $count commands");
        is(pve(vdisk_create_base => $volid), "fb:$name", 'is repeated');
        is(admin('image', 'info', "vol/$name")->{snapshots}, 1, 'and leaves one snapshot');
        is(killed_after($count, vdisk_free => "fb:$name"), $count <= 2, "free_image after $count commands");
        pve(vdisk_free => "fb:$name");
        is_deeply([grep { $_->{kept_until_ms} != $_->{moved_ms} + 1000 } in_trash($name)], [], 'leaves nothing');
    }
    return;
}

sub import_stream ($bytes, $volid, $may_rename = 0) {
    my $file = tempfile();
    syswrite $file, $bytes;
    sysseek $file, 0, 0;
    return pve(volume_import => $file, $volid, 'raw+size', undef, undef, 0, $may_rename);
}

sub export_stream ($volid, $snapshot = undef) {
    my $file = tempfile();
    pve(volume_export => $file, $volid, 'raw+size', $snapshot, undef, 0);
    sysseek $file, 0, 0;
    sysread $file, my $bytes, 1 << 24;
    return $bytes;
}

sub streams () {
    my ($volid, $stream) = ('fb:vm-120-disk-0', pack 'Q</a', pack 'N*', 1 .. 128 * 1027);
    is_deeply([map { [pve(volume_export_formats => $volid, undef, undef, $_)] } 0, 1], [['raw+size'], []], 'formats');
    refuses(qr/no size/, sub { import_stream('abc', $volid) });
    refuses(qr/size/, sub { import_stream(substr($stream, 0, 8200), $volid) });
    is(volumes('fb'), '', 'half a stream leaves no volume');
    is(import_stream($stream, $volid), $volid, 'an import');
    refuses(qr/already/, sub { import_stream($stream, $volid) });
    refuses(qr/multiple of 512/, sub { import_stream(pack('Q</a', 'odd'), $volid, 1) });
    my $other = import_stream(pack('Q<a512', 512, 'other'), $volid, 1);
    is(export_stream($other), pack('Q<a512', 512, 'other'), 'an import takes another name');
    ok(!is_mapped($other), 'an export leaves no device');
    pve(volume_snapshot => $volid, 'one');
    pve(activate_volumes => [$volid]);
    ok(export_stream($volid) eq $stream && is_mapped($volid), 'an active volume is exported, and stays active');
    pve(volume_resize => $volid, 1 << 20, 0);
    ok(export_stream($volid, 'one') eq $stream, 'a snapshot has its own size');
    pve(vdisk_free => $_) for $volid, $other;
    return;
}

sub without_cluster () {
    local $cluster->{members} = undef;
    Rig::until_true(sub { !grep { $_->{alive} && $_->{image} =~ /dead/ } admin(qw(session ls))->@* });
    $PLUGIN->free_image('fb', { pool => 'vol', 'fastblock-prefix' => 'dead' }, 'vm-140-disk-0');
    return is_deeply(admin(qw(image ls vol --prefix dead)), [], 'the disk of a dead writer is removed');
}

Rig::leave_dead_writer('vol/dead.vm-140-disk-0');    # its time runs out during the other tests
for my $test (
    qw(storage two_clusters names_and_sizes snapshots two_nodes left_devices two_guests other_writers two_starts),
    qw(copies templates kills streams large_sectors)
) {
    subtest $test => sub { on(a => main->can($test)) };
}
on(a => \&without_cluster);
is(volumes('fb'), '', 'no volume is left');
is_deeply(on($_ => sub { admin(qw(map ls))->{devices} }), [], "no device is left on $_") for qw(a b);
$PLUGIN->on_delete_hook('fb', $storages->{fb});    # the next run is another Proxmox cluster
done_testing();
