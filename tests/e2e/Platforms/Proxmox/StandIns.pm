package StandIns;

# Loads the plug-in into PVE::Storage: into the real one of a folder, or else into a stand-in.

use v5.36;

use IPC::Open3 qw(open3);
use List::Util qw(first);
use Sub::Util qw(set_subname);
use Symbol qw(qualify_to_ref);

my $PLUGIN = 'PVE::Storage::Custom::FastblockPlugin';

# For each function of PVE::Storage: the plug-in's method, and the order of its first arguments.
my %CALLS = (
    vdisk_clone => [qw(clone_image scfg storeid volname)],
    vdisk_create_base => [qw(create_base storeid scfg volname)],
    vdisk_free => [qw(free_image storeid scfg volname)],
    activate_volumes => [qw(activate_volume storeid scfg volname)],
    deactivate_volumes => [qw(deactivate_volume storeid scfg volname)],
    map_volume => [qw(map_volume storeid scfg volname)],
    path => [qw(path scfg volname storeid)],
    map { $_ => [$_, qw(scfg storeid volname)] }
        qw(rename_volume volume_resize volume_size_info volume_snapshot volume_snapshot_delete volume_snapshot_info
        volume_snapshot_rollback volume_rollback_is_possible volume_export_formats),
);

sub define ($package, %functions) {
    $INC{ $package =~ s{::}{/}gr . '.pm' } //= __FILE__;
    for my $name (keys %functions) {
        my $symbol = qualify_to_ref($name, $package);
        undef *$symbol;
        *$symbol = $functions{$name};
    }
    return;
}

sub run_command ($command, %options) {
    my ($input, $output) = @options{qw(input output)};
    open my $errors, '+>', undef or die "no temporary file: $!\n";
    my $pid = open3($input, $output, '>&' . fileno $errors, @$command);
    $options{outfunc}->(s/\n//r) for ref $output ? <$output> : ();
    waitpid $pid, 0;
    seek $errors, 0, 0;
    $options{errfunc}->(s/\n//r) for $options{errfunc} ? <$errors> : ();
    close $errors;
    die "'@$command' has ended with status $?\n" if $?;
    return 0;
}

sub file_set_contents ($path, $text, $mode) {
    open my $file, '>', $path or die "$path: $!\n";
    chmod $mode, $file;
    print {$file} $text;
    return close $file;
}

sub find_free_diskname ($class, $storeid, $scfg, $vmid, @) {
    my $taken = join '', map { "$_->{volid} " } $class->list_images($storeid, $scfg, $vmid)->@*;
    return "vm-$vmid-disk-" . first { $taken !~ /-$vmid-disk-$_ / } 0 .. 99;
}

sub parse_config ($class, $path, $text) {
    my %storages;
    for my $section (split /\n\n/, $text) {
        my ($type, $storeid, %scfg) = split /:?\s+/, $section;
        $PLUGIN->options->{$_} or die "there is no option $_\n" for keys %scfg;
        $storages{$storeid} = { %scfg, shared => scalar grep { $_ eq $type } @PVE::Storage::Plugin::SHARED_STORAGE };
    }
    return { ids => \%storages };
}

sub pick ($cfg, $volid, @names) {
    my ($storeid, $volname) = split /:/, ref $volid ? $volid->[0] : $volid;
    return { scfg => $cfg->{ids}{$storeid}, storeid => $storeid, volname => $volname }->@{@names};
}

sub forward ($function) {
    my ($method, @order) = $CALLS{$function}->@*;
    return sub ($cfg, $volid, @more) {
        my @arguments = (pick($cfg, $volid, @order), @more);
        $PLUGIN->volume_rollback_is_possible(@arguments) if $method eq 'volume_snapshot_rollback';
        return $PLUGIN->$method(@arguments) if $method !~ /clone|base/;
        return join ':', pick($cfg, $volid, 'storeid'), $PLUGIN->$method(@arguments);
    };
}

sub forward_stream ($method) {
    return sub ($cfg, $stream, $volid, @more) {
        return $PLUGIN->$method(pick($cfg, $volid, qw(scfg storeid)), $stream, pick($cfg, $volid, 'volname'), @more);
    };
}

sub load_own ($plugin_file) {
    define('PVE::Tools', run_command => \&run_command, file_set_contents => \&file_set_contents);
    define('PVE::Storage::Plugin', find_free_diskname => \&find_free_diskname, parse_config => \&parse_config);
    define(
        'PVE::Storage',
        (map { $_ => set_subname("PVE::Storage::$_", forward($_)) } keys %CALLS),
        (map { $_ => forward_stream($_) } qw(volume_export volume_import)),
        APIVER => sub { 17 },
        APIAGE => sub { 8 },
        vdisk_alloc => sub ($cfg, $id, @more) { "$id:" . $PLUGIN->alloc_image($id, $cfg->{ids}{$id}, @more) },
        vdisk_list => sub ($cfg, $id, @more) { return { $id => $PLUGIN->list_images($id, $cfg->{ids}{$id}, @more) } },
        volume_has_feature => sub ($cfg, $feature, $volid, @more) {
            my ($scfg, @names) = pick($cfg, $volid, qw(scfg storeid volname));
            return $PLUGIN->volume_has_feature($scfg, $feature, @names, @more);
        },
    );
    return require $plugin_file;
}

# The folder has the PVE/ of pve-storage and of pve-common. Only the modules of other packages are stand-ins.
sub load_real ($plugin_file, $folder) {
    unshift @INC, $folder;
    define("PVE::$_", import => sub { }) for qw(APIClient::LWP DataCenterConfig RADOS RPCEnvironment SSHInfo);
    define(
        'PVE::Cluster',
        import => sub ($class, @names) { define(scalar caller, map { $_ => sub { } } @names) },
        cfs_lock_storage => sub ($storeid, $timeout, $code, @more) { my $result = eval { $code->(@more) }; $result },
        get_vmlist => sub { return { ids => {} } },
    );
    require PVE::Storage::Plugin;
    # Proxmox looks for plug-ins in one fixed folder, just before it calls this.
    my $init = PVE::Storage::Plugin->can('init');
    define('PVE::Storage::Plugin', init => sub (@all) {
        $PLUGIN->register if !$INC{$plugin_file} && require $plugin_file;
        return $init->(@all);
    });
    require PVE::Storage;
    local $SIG{__WARN__} = sub { };    # about the new definition, which keeps the test away from this machine's udev
    *{ qualify_to_ref('uevent_seqnum', 'PVE::Storage') } = sub { 1 };
    return;
}

1;
