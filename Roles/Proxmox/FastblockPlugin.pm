package PVE::Storage::Custom::FastblockPlugin;

# The storage type 'fastblock' of Proxmox VE. Each volume is an image, and a device of 'fastblock map'.
# Manual: docs/operate/proxmox.md. Reasons: docs/design/platforms.md, "Proxmox VE".

use v5.36;

use Fcntl qw(LOCK_EX LOCK_NB LOCK_SH O_CREAT O_EXCL O_WRONLY);
use JSON ();
use List::Util qw(any first max min);
use Time::HiRes ();

use PVE::Tools ();

use parent 'PVE::Storage::Plugin';

our %SETTINGS = (
    program => '/usr/bin/fastblock',
    links => '/dev/fastblock/images',
    keys => '/etc/pve/priv/storage',
    nodes => '/etc/pve/nodes',
    holds => '/run/fastblock-proxmox',
    status_seconds => 5,    # pvestatd asks all storages of a node in turn
    seconds => 25,          # Proxmox gives a locked storage 60 s
);

my $NEWEST_API = 17;
my $BASE_SNAPSHOT = 'pve.base';    # no snapshot of Proxmox has a dot
my $ANY_BASE_SNAPSHOT = qr/\A\Q$BASE_SNAPSHOT\E(?:\.\d+)?\z/a;    # earlier ones end in their id
my $MOST_HOLDS = 256;      # one backup task may activate more volumes than it may have open files
my $COPY_SECONDS = 300;    # a copy waits for two locks before it asks for its source's path
my $CLAIM_LABEL = 'proxmox.storage';
my $STREAM = 'raw+size';
my $NAME = qr/[[:alnum:]][\w.-]*/a;
my $VOLUME = qr/(vm|base)-(\d+)-[\w.-]+/a;
my %FEATURES = (
    snapshot => { current => 1, snapshot => 1 },
    clone => { base => 1, snapshot => 1 },
    template => { current => 1 },
    copy => { current => 1, base => 1, snapshot => 1 },
    sparseinit => { current => 1, base => 1 },
    rename => { current => 1 },
);

# Shared file locks on the volumes that this process has activated, the oldest first: pairs of path and file.
my @holds;

# The volume that Proxmox is about to copy: its image, its storage, and the time when Proxmox said so.
my %copied;

# The storages that are active without a claim, since their pools are over a quota.
my %unclaimed;

push @PVE::Storage::Plugin::SHARED_STORAGE, 'fastblock';

# ---- Names

# Returns the value without its taint, or dies.
sub checked ($what, $pattern, $value) {
    my ($clean) = ($value // '') =~ /\A($pattern)\z/;
    return $clean // die "fastblock: '" . ($value // '') . "' is no valid $what\n";
}

sub number ($value) { return 0 + checked('number', qr/\d+/a, $value) }

sub pool_of ($scfg) { return checked('pool', $NAME, $scfg->{pool}) }

sub prefix_of ($scfg) {
    my $prefix = $scfg->{'fastblock-prefix'};
    return '' if !defined $prefix;
    return checked('prefix', $NAME, $prefix) . '.';
}

# A linked clone is called TEMPLATE/NAME.
sub parts_of ($volname) {
    my %parts;
    @parts{qw(template template_kind template_vmid name kind vmid)} = $volname =~ m{\A(?:($VOLUME)/)?($VOLUME)\z};
    die "fastblock: '$volname' is no valid volume name\n" if !$parts{name} || ($parts{template_kind} // '') eq 'vm';
    return \%parts;
}

sub is_template ($volname) { return parts_of($volname)->{kind} eq 'base' }

sub renamed ($volname, $name) { return join '/', parts_of($volname)->{template} // (), $name }

# Returns POOL/IMAGE or POOL/IMAGE@SNAPSHOT.
sub spec_of ($scfg, $volname, $snapshot = undef) {
    my $image = pool_of($scfg) . '/' . prefix_of($scfg) . parts_of($volname)->{name};
    return $image if !length $snapshot;
    return "$image\@" . checked('snapshot name', qr/[\w.:+-]+/a, $snapshot);
}

# Returns the volume name of an image, or undef if the image does not belong to the storage.
sub volume_of ($scfg, $pool, $image) {
    my $prefix = pool_of($scfg) . '/' . prefix_of($scfg);
    my ($name) = (($pool // '') . '/' . ($image // '')) =~ /\A\Q$prefix\E($VOLUME)\z/;
    return $name;
}

sub template_of ($scfg, $image) {
    my $parent = $image->{parent} // {};
    my $is_linked = !$parent->{removed} && ($parent->{snapshot} // '') =~ $ANY_BASE_SNAPSHOT;
    my $name = volume_of($scfg, $parent->@{qw(pool image)});
    return $is_linked && $name && is_template($name) ? $name : undef;
}

sub new_name ($class, $storeid, $scfg, $vmid, $wanted = undef) {
    my $name = $wanted || $class->find_free_diskname($storeid, $scfg, $vmid, 'raw');
    return checked("name: it must be 'vm-$vmid-*'", qr/vm-\Q$vmid\E-[\w.-]+/a, $name);
}

# ---- Commands

sub key_file ($storeid) { return "$SETTINGS{keys}/" . checked('storage', $NAME, $storeid) . '.fastblock' }

# Runs a command and returns its JSON, whose texts are tainted. Returns undef after an error whose code is in 'allow'.
sub fastblock ($storeid, $words, %options) {
    my $key = $options{key} // key_file($storeid);
    my @command = ($SETTINGS{program}, @$words, '--json', '--timeout', $options{seconds} // $SETTINGS{seconds});
    push @command, '--key', $key if -e $key;
    my ($output, $errors) = ('', '');
    my $succeeded = eval {
        PVE::Tools::run_command(
            \@command,
            input => $options{input},
            outfunc => sub ($line) { $output .= "$line\n" },
            errfunc => sub ($line) { $errors .= "$line\n" },
        );
        1;
    };
    chomp(my $failure = $@);
    my $answer = eval { JSON::decode_json($output) };
    return $answer // die "fastblock: '@$words' has printed no JSON\n" if $succeeded;
    my $error = ref $answer eq 'HASH' && $answer->{error} or die "$errors$failure\n";
    return if any { $_ eq $error->{code} } ($options{allow} // [])->@*;
    die "fastblock: $error->{message}\n";
}

sub info ($storeid, $spec, @allowed) { return fastblock($storeid, ['image', 'info', $spec], allow => \@allowed) }

sub row_of_pool ($scfg, $rows) {
    my $pool = pool_of($scfg);
    return (first { $_->{name} eq $pool } @$rows)
        // die "fastblock: there is no pool '$pool', or the key lacks the right '--manage $pool'\n";
}

sub usage ($storeid, $scfg, $cache) {
    return $cache->{fastblock}{$storeid} //=
        row_of_pool($scfg, fastblock($storeid, ['df'], seconds => $SETTINGS{status_seconds})->{pools});
}

# ---- Claims: an empty image names the one storage that may use a pool and prefix

sub read_file ($path) {
    open my $file, '<', $path or die "fastblock: cannot read $path: $!\n";
    my $text = <$file>;
    close $file;
    return $text // '';
}

# Returns a random name that all nodes of this Proxmox cluster share. Its own name may be that of another one, too.
sub cluster_id () {
    my $path = "$SETTINGS{keys}/fastblock.id";
    mkdir $SETTINGS{keys}, oct 700;
    if (!-e $path && sysopen my $file, $path, O_WRONLY | O_CREAT | O_EXCL, oct 600) {
        print {$file} read_file('/proc/sys/kernel/random/uuid');
        close $file or die "fastblock: cannot write $path: $!\n";
    }
    return checked("id: if $path stays so, remove it", $NAME, read_file($path) =~ s/\n//r);
}

sub claim_spec ($scfg) { return pool_of($scfg) . '/' . prefix_of($scfg) . 'proxmox-storage' }

sub claimant ($storeid) { return cluster_id() . '/' . checked('storage', $NAME, $storeid) }

# Returns the storage that the claim names, or undef.
sub holder ($storeid, $scfg) {
    my @ask = ('image', 'info', claim_spec($scfg));
    my $image = fastblock($storeid, \@ask, allow => ['no_image'], seconds => $SETTINGS{status_seconds});
    return $image ? $image->{labels}{$CLAIM_LABEL} : undef;
}

# Dies if another storage has the pool and prefix. Removing a guest there would delete disks with its number here.
sub claim ($storeid, $scfg) {
    my ($spec, $own) = (claim_spec($scfg), claimant($storeid));
    my $holder = holder($storeid, $scfg);
    if (!defined $holder) {
        my @create = ('image', 'create', $spec, '--size', '4K', '--label', "$CLAIM_LABEL=$own");
        fastblock($storeid, \@create, allow => [qw(exists quota_exceeded no_space)]);
        # Guests must start although the pool takes no further image.
        $unclaimed{$storeid} = !info($storeid, $spec, 'no_image');
        return if $unclaimed{$storeid};
        $holder = holder($storeid, $scfg) // 'without a name';
    }
    delete $unclaimed{$storeid};
    return if $holder eq $own;
    die "fastblock: the storage $holder uses this pool and prefix, and removing a guest could delete its disks: add "
        . "this storage with another --pool or --fastblock-prefix. If that storage is gone, take its disks over "
        . "with 'fastblock image label $spec $CLAIM_LABEL=$own'\n";
}

# A storage whose plug-in is older has disks, but no claim.
sub refuse_unclaimed_disks ($class, $storeid, $scfg) {
    return if defined holder($storeid, $scfg);
    my ($volume) = $class->list_images($storeid, $scfg)->@* or return;
    my ($spec, $own) = (claim_spec($scfg), claimant($storeid));
    die "fastblock: $volume->{volid} exists already, and may belong to another Proxmox cluster: choose another --pool "
        . "or --fastblock-prefix. If the disks are this cluster's, first run 'fastblock image create $spec --size 4K "
        . "--label $CLAIM_LABEL=$own'\n";
}

# The claim stays as long as there are disks to protect.
sub release ($class, $storeid, $scfg) {
    return if (holder($storeid, $scfg) // '') ne claimant($storeid) || $class->list_images($storeid, $scfg)->@*;
    return fastblock($storeid, ['image', 'rm', claim_spec($scfg)]);
}

# ---- Devices of this node

sub devices ($storeid) { return fastblock($storeid, ['map', 'ls'])->{devices}->@* }

sub device ($storeid, $spec) {
    return first { $_->{image} eq $spec } devices($storeid);
}

sub mapped_snapshots ($storeid, $spec) {
    return map { $_->{image} =~ /\A(\Q$spec\E@[\w.:+-]+)\z/a } devices($storeid);
}

sub hold_file ($spec) { return "$SETTINGS{holds}/" . $spec =~ tr{/}{:}r }

# Returns the locked file, or undef if another process is in the way.
sub hold ($spec, $mode) {
    my $path = hold_file($spec);
    mkdir $SETTINGS{holds}, oct 700;
    open my $file, '>>', $path or die "fastblock: cannot open $path: $!\n";
    return $file if flock $file, $mode;
    die "fastblock: cannot lock $path: $!\n" if !$!{EWOULDBLOCK};
    close $file;
    return;
}

sub drop_hold ($spec) {
    @holds = grep { $_->[0] ne hold_file($spec) } @holds;
    return;
}

sub keep_hold ($spec) {
    my $file = hold($spec, LOCK_SH);
    drop_hold($spec);
    push @holds, [hold_file($spec), $file];
    shift @holds if @holds > $MOST_HOLDS;
    return;
}

# True in a process of Proxmox that is no task, and so may never end.
sub may_be_daemon () { return PVE::RESTEnvironment->can('is_worker') && !PVE::RESTEnvironment->is_worker }

# Never takes a device that is open or mounted.
sub unmap ($storeid, $spec, @allowed) {
    drop_hold($spec);
    return fastblock($storeid, ['unmap', $spec], allow => \@allowed);
}

# Leaves the device to other tasks that have activated it, even if they have not opened it yet. Other nodes call this
# by its name, also those of other versions.
sub unmap_if_last ($storeid, $spec) {
    drop_hold($spec);
    my $lock = hold($spec, LOCK_EX | LOCK_NB) or return;
    unmap($storeid, $spec, 'in_use');
    close $lock;
    return;
}

# ---- Other nodes

# Returns the nodes of Proxmox's cluster, by name. There are none without a cluster.
sub members () {
    return {} if !PVE::Cluster->can('get_members');
    PVE::Cluster::cfs_update(1);
    return PVE::Cluster::get_members() // {};
}

# Returns the member with a host's short name, unless that is this node.
sub node_of ($host) {
    my $node = first { lc $_ eq lc($host =~ s/\..*//sr) } keys members()->%*;
    return defined $node && $node ne PVE::INotify::nodename() ? checked('node', $NAME, $node) : undef;
}

sub is_outsider ($host) {
    return members()->%* && !any { lc $_ eq lc($host =~ s/\..*//sr) } keys members()->%*;
}

sub sessions ($storeid, $spec) {
    return grep { $_->{image} eq $spec } fastblock($storeid, ['session', 'ls'])->@*;
}

sub machine_of ($session) { return ($session->{owner} =~ / on (\S+), pid /)[0] }

sub other_attachments ($storeid, $spec, $image) {
    my @attachments = $image->{attachments}->@* or return;
    my $own = (device($storeid, $spec) // {})->{attachment} // 0;
    return grep { $_->{number} != $own } @attachments;
}

sub unmap_on ($node, $storeid, $spec) {
    my $call = __PACKAGE__ . '::unmap_if_last(@ARGV)';
    my $line = "perl -MPVE::Storage -e '$call' " . checked('storage', $NAME, $storeid) . " $spec";
    eval {
        my $ssh = PVE::SSHInfo::ssh_info_to_command(PVE::SSHInfo::get_ssh_info($node), '-n', '-o', 'ConnectTimeout=5');
        PVE::Tools::run_command([@$ssh, $line], timeout => $SETTINGS{seconds}, outfunc => sub (@) { });
        1;
    } or warn "fastblock: node $node has not unmapped $spec: $@\n";
    return;
}

# Returns the configurations of a node's guests, by their numbers.
sub configurations ($node) {
    my %texts;
    for my $path (glob "$SETTINGS{nodes}/$node/{qemu-server,lxc}/*.conf") {
        if (open my $file, '<', $path) {
            $texts{ $path =~ s{.*/|\.conf}{}gr } = do { local $/ = undef; <$file> } // '';
            close $file;
        } elsif (!$!{ENOENT}) {    # a guest may just have moved
            die "fastblock: cannot read $path: $!\n";
        }
    }
    return \%texts;
}

# A backup job never deactivates the disks of a running guest, and may go on with other guests for hours.
sub is_in_backup ($volname) {
    return 0 if is_template($volname);
    return (configurations(PVE::INotify::nodename())->{ parts_of($volname)->{vmid} } // '') =~ /^lock: *backup$/m;
}

sub volid_pattern ($storeid, $name) { return qr{\Q$storeid\E:(?:$VOLUME/)?\Q$name\E} }

# A guest that runs on a cut-off node belongs to that node. It may use the volume of another guest.
sub may_cut_off_member ($node, $storeid, $image) {
    my ($name, undef, $vmid) = $image->{name} =~ /(?:\A|\.)($VOLUME)\z/;
    my $volid = volid_pattern($storeid, $name);
    return 0 if any { /[ ,=]$volid(?:,|\s*$)/m } values configurations($node)->%*;
    my $guest = (PVE::Cluster::get_vmlist()->{ids} // {})->{$vmid};
    return PVE::Cluster::check_cfs_quorum(1) && (!$guest || $guest->{node} eq PVE::INotify::nodename());
}

# Without a cluster, all guests belong to this node, and only the monitors know of a host's death.
sub has_died_writing ($storeid, $spec, $image, $host) {
    return lc $image->{owner_host} eq lc $host && !any { $_->{alive} } sessions($storeid, $spec);
}

# Ends an attachment of another node, unless a guest or task may be using it.
sub try_to_end ($storeid, $spec, $image, $attachment) {
    my $host = checked('host', $NAME, $attachment->{host});
    if (defined(my $node = node_of($host))) {
        return unmap_on($node, $storeid, $spec) if members()->{$node}{online};
        return if !may_cut_off_member($node, $storeid, $image);
    } else {
        return if members()->%* || !has_died_writing($storeid, $spec, $image, $host);
    }
    return fastblock($storeid, ['image', 'detach', $spec, '--host', $host, '--force']);    # it may just have left
}

# Returns the attachments that have stayed.
sub try_to_end_all ($storeid, $spec, $image, @attachments) {
    return if !@attachments;
    try_to_end($storeid, $spec, $image, $_) for @attachments;
    my %hosts = map { $_->{host} => 1 } @attachments;
    return grep { $hosts{ $_->{host} } } info($storeid, $spec)->{attachments}->@*;
}

sub refuse_other_nodes ($storeid, $spec, $image) {
    my ($other) = try_to_end_all($storeid, $spec, $image, other_attachments($storeid, $spec, $image)) or return;
    die "fastblock: $spec is attached to node $other->{host}, which may be using it: run 'fastblock unmap $spec' "
        . "there. If that node is dead, run 'fastblock image detach $spec --host $other->{host}'\n";
}

# Returns the current configurations of a node's guests that have a volume as a disk, by their numbers. A disk that
# is being plugged in is pending. A template does not run.
sub users_on ($node, $storeid, $volname) {
    my $volid = volid_pattern($storeid, parts_of($volname)->{name});
    my $texts = configurations($node);
    s/^\[(?!(?:pve:)?PENDING\]).*//ims for values %$texts;    # without their snapshots
    delete $texts->@{ grep { $texts->{$_} =~ /^template: *1$/m } keys %$texts };
    return $texts->%{ grep { $texts->{$_} =~ /^(?!unused)\w+: (?:.*[\ ,=])? $volid (?:,|$)/mx } keys %$texts };
}

# Returns the number of a guest of another node that has a volume as a disk. A migrating one does not count if it is
# the only one on both nodes: Proxmox does not say for which guest it activates a disk.
sub guest_on ($host, $storeid, $volname) {
    my $node = node_of($host) // return;
    my %there = users_on($node, $storeid, $volname);
    my %here = users_on(PVE::INotify::nodename(), $storeid, $volname);
    delete @here{ keys %there };    # a guest may just have moved
    my @guests = sort keys %there;
    my $staying = first { $there{$_} !~ /^lock: *migrate$/m } @guests;
    return $staying // (%here || @guests > 1 ? $guests[0] : undef);
}

sub refuse_second_guest ($spec, $guest, $host) {
    die "fastblock: $spec is a disk of guest $guest on node $host, which would lose it. Detach it from all guests "
        . "but one. To share it with a cluster file system, stop its guests, and run 'fastblock image set $spec "
        . "--writers 16'. If that node is dead, run 'fastblock image detach $spec --host $host'\n";
}

# Dies if a write here would take the disk from a guest of another node, or from a live host outside of the cluster.
sub refuse_other_writers ($storeid, $spec, $volname, $image) {
    for my $other (grep { $_->{mode} ne 'read-only' } other_attachments($storeid, $spec, $image)) {
        my $host = $other->{host};
        if (defined(my $guest = guest_on($host, $storeid, $volname))) {
            refuse_second_guest($spec, $guest, $host) if try_to_end_all($storeid, $spec, $image, $other);
        } elsif ($other->{mode} eq 'write' && $image->{owned} && is_outsider($host)) {
            # A node's map service may have another name than its machine.
            next if !any { $_->{alive} && is_outsider(machine_of($_) // $host) } sessions($storeid, $spec);
            die "fastblock: host $host writes to $spec, and is no node of this cluster: run 'fastblock unmap $spec' "
                . "there, or cut it off with 'fastblock image detach $spec --host $host'\n";
        }
    }
    return;
}

# Of two guests that have mapped a disk at the same time, the one with the newer attachment unmaps it and dies.
# Returns true if another node has a newer attachment that will stay.
sub settle_order ($storeid, $spec, $volname, $own) {
    my $is_old = 0;
    for my $other (grep { $_->{mode} ne 'read-only' } info($storeid, $spec)->{attachments}->@*) {
        next if $other->{number} == $own;
        my $guest = guest_on($other->{host}, $storeid, $volname);
        if ($other->{number} > $own) {
            $is_old ||= !defined $guest;
        } elsif (defined $guest) {
            unmap_if_last($storeid, $spec);
            refuse_second_guest($spec, $guest, $other->{host});
        }
    }
    return $is_old;
}

# QEMU shows its guest 512-byte sectors, and so no partitions, unless its arguments say otherwise. A plug-in cannot set
# those. Containers use the device itself, and a backup only copies its bytes.
sub refuse_wrong_sectors ($storeid, $spec, $volname) {
    my $volid = volid_pattern($storeid, parts_of($volname)->{name});
    my %guests = users_on(PVE::INotify::nodename(), $storeid, $volname);
    for my $vmid (sort keys %guests) {
        my $text = $guests{$vmid};
        my ($disk) = $text =~ /^((?:scsi|virtio|sata|ide)\d+): (?:.*[\ ,=])? $volid (?:,|$)/mx or next;
        next if $text =~ /^lock: *backup$/m || $text =~ /^args:.*\bdevice\.$disk\.logical_block_size=4096\b/mx;
        die "fastblock: $spec has sectors of 4096 bytes, which guest $vmid would not see. It must be a SCSI or VirtIO "
            . "disk, and the guest's 'args' (see 'qm set $vmid --args') must have '-set "
            . "device.$disk.logical_block_size=4096 -set device.$disk.physical_block_size=4096'\n";
    }
    return;
}

# Returns the option of 'map' for a guest's disk. Dies if a write here would take the disk from another guest.
sub way_to_write ($storeid, $spec, $volname) {
    my $image = info($storeid, $spec);
    refuse_wrong_sectors($storeid, $spec, $volname) if ($image->{sector_bytes} // 512) == 4096;
    if ($image->{max_writers} > 1) {
        my @writing = grep { $_->{mode} ne 'read-only' } $image->{attachments}->@*;
        return '--shared' if @writing < $image->{max_writers} && !any { $_->{mode} ne 'shared' } @writing;
        fastblock($storeid, ['unmap', $spec], allow => ['in_use']) if any { $_->{mode} ne 'shared' } @writing;
        try_to_end($storeid, $spec, $image, $_) for @writing;
        $image = info($storeid, $spec);
        return '--shared' if !any { $_->{mode} =~ /write|incoming/ } $image->{attachments}->@*;
    }
    refuse_other_writers($storeid, $spec, $volname, $image);
    return '--incoming';
}

# Removes all devices of an image that is about to lose its name.
sub vacate ($storeid, $spec, $image) {
    refuse_other_nodes($storeid, $spec, $image) if $image;
    unmap($storeid, $_) for $spec, mapped_snapshots($storeid, $spec);
    return;
}

# ---- The storage

sub api ($class) { return min(PVE::Storage->APIVER, $NEWEST_API) }

sub type (@) { return 'fastblock' }

sub plugindata (@) {
    return {
        content => [{ images => 1, rootdir => 1 }, { images => 1, rootdir => 1 }],
        format => [{ raw => 1 }, 'raw'],
        'sensitive-properties' => { keyring => 1 },
        meta => { 'display-name' => 'fastblock' },
    };
}

# Proxmox declares 'pool' and 'keyring'. A second declaration would stop all storages from loading.
sub properties (@) {
    return {
        'fastblock-prefix' => {
            title => 'Image Prefix',
            description => 'Begins the names of all images, so that several storages can share a pool.',
            type => 'string',
            pattern => '[a-z0-9]{1,8}',
        },
    };
}

sub options (@) {
    return {
        pool => { fixed => 1 },
        'fastblock-prefix' => { fixed => 1, optional => 1 },
        map { $_ => { optional => 1 } } qw(keyring content nodes disable bwlimit),
    };
}

# Replaces the storage's key only by one that the cluster accepts. Undef removes it.
sub store_key ($storeid, $text) {
    my $path = key_file($storeid);
    if (!defined $text) {
        unlink $path or $!{ENOENT} or die "fastblock: cannot remove $path: $!\n";
        return;
    }
    mkdir $SETTINGS{keys}, oct 700;
    PVE::Tools::file_set_contents("$path.new", $text, oct 600);
    if (!eval { fastblock($storeid, ['pool', 'ls'], key => "$path.new") }) {
        chomp(my $failure = $@);
        unlink "$path.new";
        die "$failure\n";
    }
    rename "$path.new", $path or die "fastblock: cannot write $path: $!\n";
    return;
}

sub on_add_hook ($class, $storeid, $scfg, %secrets) {
    store_key($storeid, $secrets{keyring});
    my $succeeded = eval {
        refuse_unclaimed_disks($class, $storeid, $scfg);
        claim($storeid, $scfg);
        1;
    };
    return if $succeeded;
    chomp(my $failure = $@);
    store_key($storeid, undef);
    die "$failure\n";
}

sub on_update_hook ($class, $storeid, $changes, %secrets) {
    store_key($storeid, $secrets{keyring}) if exists $secrets{keyring};
    return;
}

# A storage can be removed although its cluster is gone.
sub on_delete_hook ($class, $storeid, $scfg, @) {
    eval { release($class, $storeid, $scfg); 1 } or warn "fastblock: the claim of $storeid stays: $@\n";
    return store_key($storeid, undef);
}

sub activate_storage ($class, $storeid, $scfg, $cache = undef, @) {
    usage($storeid, $scfg, $cache);
    claim($storeid, $scfg);
    return 1;
}

sub status ($class, $storeid, $scfg, $cache = undef, @) {
    my ($used, $free) = map { number($_) } usage($storeid, $scfg, $cache)->@{qw(stored_bytes available_bytes)};
    return ($used + $free, $free, $used, 1);
}

sub get_identity ($class, $scfg, $storeid, @) {
    my $cluster = checked('cluster', $NAME, fastblock($storeid, ['status'])->{cluster});
    return join '/', $cluster, pool_of($scfg), prefix_of($scfg);
}

# ---- Volumes

# Every API takes the type 'images'. The finer ones of API 17 only matter to a storage that offers them as content.
sub parse_volname ($class, $volname, @) {
    return ('images', parts_of($volname)->@{qw(name vmid template template_vmid)}, is_template($volname), 'raw');
}

sub filesystem_path ($class, $scfg, $volname, $snapshot = undef, @) {
    my $path = "$SETTINGS{links}/" . spec_of($scfg, $volname, $snapshot);
    return wantarray ? ($path, parts_of($volname)->{vmid}, 'images') : $path;
}

# True if the API for guests asks for a path itself. It does so only for the source of an import.
sub is_asked_by_import () {
    my ($package, undef, undef, $function) = caller 2 or return 0;
    return $package eq 'PVE::API2::Qemu' && $function eq 'PVE::Storage::path' && !may_be_daemon();
}

# Activates the source of a copy: 'import-from' does not do so for an EFI disk, nor with '--live-restore'.
sub path ($class, $scfg, $volname, $storeid = undef, $snapshot = undef, @) {
    my $spec = spec_of($scfg, $volname, $snapshot);
    if (is_asked_by_import()) {
        $class->map_volume($storeid, $scfg, $volname, $snapshot);
    } elsif (($copied{spec} // '') eq $spec && time - $copied{time} < $COPY_SECONDS && !-e "$SETTINGS{links}/$spec") {
        delete $copied{spec};
        eval { $class->map_volume($copied{storeid}, $scfg, $volname, $snapshot) } or warn "$@\n";
    }
    return $class->filesystem_path($scfg, $volname, $snapshot);
}

sub volume_has_feature ($class, $scfg, $feature, $storeid, $volname, $snapshot = undef, @) {
    %copied = (spec => spec_of($scfg, $volname, $snapshot), storeid => $storeid, time => time) if $feature eq 'copy';
    return ($FEATURES{$feature} // {})->{ $snapshot ? 'snapshot' : is_template($volname) ? 'base' : 'current' };
}

sub list_images ($class, $storeid, $scfg, $vmid = undef, $volids = undef, @) {
    my %wanted = map { $_ => 1 } ($volids // [])->@*;
    my $prefix = prefix_of($scfg);
    my @volumes;
    for my $image (fastblock($storeid, ['image', 'ls', pool_of($scfg), $prefix ? ('--prefix', $prefix) : ()])->@*) {
        my $name = volume_of($scfg, $image->@{qw(pool name)}) // next;
        my ($owner, $template) = (parts_of($name)->{vmid}, template_of($scfg, $image));
        my $volid = "$storeid:" . join '/', $template // (), $name;
        next if $volids ? !$wanted{$volid} : defined $vmid && $vmid ne $owner;
        push @volumes, {
            volid => $volid,
            vmid => $owner,
            format => 'raw',
            size => number($image->{size_bytes}),
            ctime => int(number($image->{created_ms}) / 1000),
            $template ? (parent => $template) : (),
        };
    }
    return \@volumes;
}

# Reports the whole size as used if a PG does not answer.
sub volume_size_info ($class, $scfg, $storeid, $volname, $timeout = undef, @) {
    my $seconds = $timeout ? max(number($timeout), $SETTINGS{status_seconds}) : undef;
    my $image = fastblock($storeid, ['image', 'info', spec_of($scfg, $volname)], seconds => $seconds);
    my $size = number($image->{size_bytes});
    return $size if !wantarray;
    my @measure = ('image', 'du', spec_of($scfg, $volname));
    my $used = eval { fastblock($storeid, \@measure, seconds => $SETTINGS{status_seconds})->{used_bytes} } // $size;
    return ($size, 'raw', min(number($used), $size), template_of($scfg, $image));
}

# Keeps the exact size: QEMU mirrors only between equal disks. Refuses a taken name: Proxmox expects zeros.
sub alloc_image ($class, $storeid, $scfg, $vmid, $format, $wanted, $kib, @) {
    die "fastblock: volumes have the format raw, not $format\n" if $format ne 'raw';
    my $name = new_name($class, $storeid, $scfg, $vmid, $wanted);
    my $sectors = int(2 * $kib) + (2 * $kib > int(2 * $kib));    # a disk of "0.1" GiB has no whole number
    fastblock($storeid, ['image', 'create', spec_of($scfg, $name), '--size', 512 * number($sectors)]);
    return $name;
}

sub free_image ($class, $storeid, $scfg, $volname, @) {
    my $spec = spec_of($scfg, $volname);
    claim($storeid, $scfg) if $unclaimed{$storeid};
    if ($unclaimed{$storeid}) {
        die "fastblock: $spec may belong to another Proxmox cluster, since the pool has no free space for this storage's "
            . "claim: raise the pool's quota, or free space with 'fastblock image rm'\n";
    }
    my $image = info($storeid, $spec, 'no_image');
    vacate($storeid, $spec, $image);
    return if !$image;
    if ($image->{snapshots}) {
        # The trash takes the image with its snapshots in one step, and the monitors empty it.
        my $has_grace = row_of_pool($scfg, fastblock($storeid, ['pool', 'ls']))->{grace_ms};
        fastblock($storeid, ['trash', 'mv', $spec, $has_grace ? () : ('--grace', '1s')]);
    } else {
        fastblock($storeid, ['image', 'rm', $spec, '--id', number($image->{id})], allow => ['no_image']);
    }
    return;
}

sub rename_image ($storeid, $spec, $image, $target) {
    vacate($storeid, $spec, $image);
    return fastblock($storeid, ['image', 'rename', $spec, $target, '--id', number($image->{id})]);
}

sub rename_volume ($class, $scfg, $storeid, $volname, $vmid, $wanted = undef, @) {
    my $name = new_name($class, $storeid, $scfg, $wanted ? parts_of($wanted)->{vmid} : $vmid, $wanted);
    my $spec = spec_of($scfg, $volname);
    rename_image($storeid, $spec, info($storeid, $spec), spec_of($scfg, $name));
    return "$storeid:" . renamed($volname, $name);
}

# Returns when the device has grown: QEMU's block_resize or resize2fs follows at once.
sub volume_resize ($class, $scfg, $storeid, $volname, $bytes, $running = undef, $snapshot = undef, @) {
    die "fastblock: a snapshot cannot be resized\n" if length $snapshot;
    my $spec = spec_of($scfg, $volname);
    $bytes = number(int $bytes);
    fastblock($storeid, ['image', 'resize', $spec, '--size', $bytes]);
    for (1 .. 5 * $SETTINGS{seconds}) {
        my $device = device($storeid, $spec);
        return if !$device || $device->{state} eq 'ended' || $device->{size_bytes} >= $bytes;
        Time::HiRes::sleep(0.2);
    }
    die "fastblock: $spec has grown, but its device has not: see 'fastblock map ls'\n";
}

# ---- Activation

# Only a write takes the image from another node.
sub map_volume ($class, $storeid, $scfg, $volname, $snapshot = undef, @) {
    my $spec = spec_of($scfg, $volname, $snapshot);
    my $is_source = length $snapshot || is_template($volname);
    my $way = length $snapshot ? '--read-only' : way_to_write($storeid, $spec, $volname);
    my @map = ('map', $spec, '--guest', $way);
    keep_hold($spec) if !may_be_daemon() && !is_in_backup($volname);
    my $own = fastblock($storeid, \@map)->{attachment};
    if (!$is_source && $way eq '--incoming') {
        # A first write ends all older attachments. So the target of a migration needs the newest one.
        my $is_old = settle_order($storeid, $spec, $volname, $own);
        if ($is_old && fastblock($storeid, ['unmap', $spec], allow => ['in_use'])) {
            settle_order($storeid, $spec, $volname, fastblock($storeid, \@map)->{attachment});
        }
    }
    return scalar $class->filesystem_path($scfg, $volname, $snapshot);
}

sub unmap_volume ($class, $storeid, $scfg, $volname, $snapshot = undef, @) {
    %copied = ();
    unmap_if_last($storeid, spec_of($scfg, $volname, $snapshot));
    return 1;
}

sub activate_volume ($class, $storeid, $scfg, $volname, $snapshot = undef, @) {
    $class->map_volume($storeid, $scfg, $volname, $snapshot);
    return 1;
}

# Proxmox leaves the source of a clone active. A mapped snapshot could not be removed from the guest's next node.
sub deactivate_volume ($class, $storeid, $scfg, $volname, $snapshot = undef, @) {
    $class->unmap_volume($storeid, $scfg, $volname, $snapshot);
    return 1 if length $snapshot;
    unmap_if_last($storeid, $_) for mapped_snapshots($storeid, spec_of($scfg, $volname));
    return 1;
}

# ---- Snapshots

sub volume_snapshot_needs_fsfreeze (@) { return 1 }

sub volume_snapshot ($class, $scfg, $storeid, $volname, $snapshot, @) {
    fastblock($storeid, ['snap', 'create', spec_of($scfg, $volname, $snapshot)]);
    return;
}

sub volume_snapshot_delete ($class, $scfg, $storeid, $volname, $snapshot, @) {
    my $spec = spec_of($scfg, $volname, $snapshot);
    unmap($storeid, $spec);
    return if fastblock($storeid, ['snap', 'rm', $spec], allow => ['no_snapshot', 'no_image', 'in_use']);
    for my $session (sessions($storeid, $spec)) {
        my $host = machine_of($session) // next;
        my $node = node_of($host) // next;
        unmap_on($node, $storeid, $spec) if members()->{$node}{online};
    }
    fastblock($storeid, ['snap', 'rm', $spec], allow => ['no_snapshot', 'no_image']);
    return;
}

sub rename_snapshot ($class, $scfg, $storeid, $volname, $snapshot, $name, @) {
    my ($spec, $target) = map { spec_of($scfg, $volname, $_) } $snapshot, $name;
    unmap($storeid, $spec);
    fastblock($storeid, ['snap', 'rename', $spec, $target]);
    return;
}

sub volume_snapshot_info ($class, $scfg, $storeid, $volname, @) {
    my $rows = fastblock($storeid, ['snap', 'ls', spec_of($scfg, $volname)], allow => ['no_image']) // [];
    my %snapshots;
    for my $row (grep { !$_->{held} && $_->{name} !~ $ANY_BASE_SNAPSHOT } @$rows) {
        $snapshots{ $row->{name} } = {
            id => number($row->{id}),
            timestamp => int(number($row->{created_ms}) / 1000),
            'virtual-size' => number($row->{size_bytes}),
        };
    }
    return \%snapshots;
}

# Changes no data. Proxmox asks this for all disks before it stops the guest, and again before each rollback.
sub volume_rollback_is_possible ($class, $scfg, $storeid, $volname, $snapshot, @) {
    my $spec = spec_of($scfg, $volname);
    info($storeid, spec_of($scfg, $volname, $snapshot));
    refuse_other_nodes($storeid, $spec, info($storeid, $spec));
    return 1;
}

sub volume_snapshot_rollback ($class, $scfg, $storeid, $volname, $snapshot, @) {
    unmap($storeid, spec_of($scfg, $volname));
    fastblock($storeid, ['snap', 'rollback', spec_of($scfg, $volname, $snapshot), '--no-undo']);
    return;
}

# ---- Templates

# Returns a snapshot of the present contents. A template may have been a guest again, and Proxmox does not say so.
sub base_snapshot ($storeid, $scfg, $volname) {
    my ($image, $spec) = map { spec_of($scfg, $volname, $_) } undef, $BASE_SNAPSHOT;
    if (my $old = info($storeid, $spec, 'no_snapshot')) {
        my @changes = ('image', 'diff', $image, '--from-snap', $BASE_SNAPSHOT);
        return $spec if !$old->{before_recovery} && !fastblock($storeid, \@changes)->@*;
        # Its clones must go on naming their template.
        fastblock($storeid, ['snap', 'rename', $spec, "$spec." . number($old->{id})]);
    }
    fastblock($storeid, ['snap', 'create', $spec], allow => ['exists']);
    return $spec;
}

# Renames first. After an interruption the guest then cannot start, and make the snapshot stale.
sub create_base ($class, $storeid, $scfg, $volname, @) {
    die "fastblock: $volname is a template already\n" if is_template($volname);
    my $name = parts_of($volname)->{name} =~ s/\Avm/base/r;
    my $spec = spec_of($scfg, $volname);
    if (my $image = info($storeid, $spec, 'no_image')) {
        rename_image($storeid, $spec, $image, spec_of($scfg, $name));
    }
    base_snapshot($storeid, $scfg, $name);
    return renamed($volname, $name);
}

sub clone_image ($class, $scfg, $storeid, $volname, $vmid, $snapshot = undef, @) {
    my $name = new_name($class, $storeid, $scfg, $vmid);
    my $clone = spec_of($scfg, $name);
    if (length $snapshot) {
        fastblock($storeid, ['image', 'clone', spec_of($scfg, $volname, $snapshot), $clone]);
        return $name;
    }
    die "fastblock: a linked clone needs a template or a snapshot\n" if !is_template($volname);
    # An imported template has no snapshot yet, and a resized one is larger than its snapshot.
    my $size = $class->volume_size_info($scfg, $storeid, $volname);
    fastblock($storeid, ['image', 'clone', base_snapshot($storeid, $scfg, $volname), $clone, '--size', $size]);
    return parts_of($volname)->{name} . "/$name";
}

# ---- Streams: the size in 8 bytes, little-endian, and then the contents

sub volume_export_formats ($class, $scfg, $storeid, $volname, $snapshot = undef, $since = undef, $history = 0, @) {
    return defined $since || $history ? () : $STREAM;
}

sub volume_import_formats ($class, @arguments) { return $class->volume_export_formats(@arguments) }

sub require_stream ($format, $since, $history) {
    return if $format eq $STREAM && !defined $since && !$history;
    die "fastblock: a stream has the format $STREAM, and holds one whole volume without snapshots\n";
}

# Reads the device, since 'image export' refuses an active volume.
sub volume_export ($class, $scfg, $storeid, $stream, $volname, $format, $snapshot, $since, $history, @) {
    require_stream($format, $since, $history);
    my $spec = spec_of($scfg, $volname, $snapshot);
    my $size = number(info($storeid, $spec)->{size_bytes});
    my $was_active = device($storeid, $spec);
    my $path = $class->map_volume($storeid, $scfg, $volname, $snapshot);
    my $succeeded = eval {
        syswrite $stream, pack 'Q<', $size or die "fastblock: cannot write the stream: $!\n";
        my @copy = ('dd', "if=$path", 'bs=4M', "count=$size", 'iflag=direct,count_bytes', 'status=none');
        PVE::Tools::run_command(\@copy, output => '>&' . fileno $stream);
        1;
    };
    chomp(my $failure = $@);
    unmap_if_last($storeid, $spec) if !$was_active;
    die "$failure\n" if !$succeeded;
    return;
}

sub read_size ($stream) {
    my $header = '';
    while (length $header < 8) {
        sysread $stream, $header, 8 - length $header, length $header or die "fastblock: the stream has no size\n";
    }
    return number(unpack 'Q<', $header);
}

sub is_half_imported ($image) { return $image && ($image->{unfinished} // '') eq 'image import' }

sub volume_import ($class, $scfg, $storeid, $stream, $volname, $format, $snapshot, $since, $history, $may_rename, @) {
    require_stream($format, $since, $history);
    my ($name, $vmid) = parts_of($volname)->@{qw(name vmid)};
    my $size = read_size($stream);
    my $image = info($storeid, spec_of($scfg, $name), 'no_image');
    if ($image && !is_half_imported($image)) {
        die "fastblock: volume $name exists already\n" if !$may_rename;
        my $kind = parts_of($name)->{kind};
        $name = new_name($class, $storeid, $scfg, $vmid) =~ s/\Avm/$kind/r;
    }
    my $spec = spec_of($scfg, $name);
    # QEMU gives guests their sectors, so the contents of a disk must not choose them.
    my @import = ('image', 'import', '-', $spec, '--format', 'raw', '--size', $size, '--sector-size', 512);
    return "$storeid:$name" if eval { fastblock($storeid, \@import, input => '<&' . fileno $stream) };
    chomp(my $failure = $@);
    $image = info($storeid, $spec, 'no_image');
    if (is_half_imported($image)) {
        fastblock($storeid, ['image', 'rm', $spec, '--id', number($image->{id})], allow => ['in_use']);
    }
    die "$failure\n";
}

1;
