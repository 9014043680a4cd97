package Rig;

# Two nodes of Proxmox VE in one process, and the steps that the tests take on them.

use v5.36;

use Exporter 'import';
use Fcntl qw(O_RDONLY O_RDWR O_SYNC);
use File::Path qw(make_path);
use File::Temp qw(tempdir);
use IPC::Open3 qw(open3);
use POSIX ();
use Test::More;
use Time::HiRes ();

use StandIns;

our @EXPORT_OK = qw(admin pve on refuses tainted open_volume put get hosts volumes killed_after guest);

my (%nodes, %cluster, $cfg, $folder, $admin_key);
my $settings = \%PVE::Storage::Custom::FastblockPlugin::SETTINGS;

sub tainted ($value) { return $value . substr $^X, 0, 0 }

# Returns the storages, by name. All arguments are those of plugin.t.
sub start (@arguments) {
    (my ($plugin, $program), $admin_key, my @more) = map { /(.*)/ } @arguments;
    $nodes{$_} = [splice @more, 0, 2] for qw(a b);
    @more ? StandIns::load_real($plugin, @more) : StandIns::load_own($plugin);
    $folder = tempdir(CLEANUP => 1);
    $settings->@{qw(program keys status_seconds seconds)} = ($program, "$folder/keys", 120, 120);
    $settings->{nodes} = "$folder/nodes";
    play_cluster();
    $cfg = PVE::Storage::Plugin->parse_config('storage.cfg', tainted(join "\n",
        "fastblock: fb\n\tpool vol\n", "fastblock: lab\n\tpool vol\n\tfastblock-prefix lab\n"));
    return $cfg->{ids};
}

# Returns the state of Proxmox's cluster, which tests change.
sub cluster () { return \%cluster }

# A command for SSH runs in this process, on the other node. A step in 'after' runs once, after the next command
# with that first word.
sub play_cluster () {
    %cluster = (members => { map { $_ => { online => 1 } } qw(a b) }, guests => {}, has_quorum => 1, has_ssh => 1);
    StandIns::define(
        'PVE::Cluster',
        cfs_update => sub (@) { },
        get_members => sub () { $cluster{members} },
        get_vmlist => sub () { return { ids => $cluster{guests} } },
        check_cfs_quorum => sub (@) { $cluster{has_quorum} },
    );
    StandIns::define('PVE::INotify', nodename => sub () { $cluster{node} // 'a' });
    StandIns::define('PVE::RESTEnvironment', is_worker => sub (@) { !$cluster{is_daemon} });
    StandIns::define(
        'PVE::SSHInfo',
        get_ssh_info => sub ($node) { return { name => $node } },
        ssh_info_to_command => sub ($info, @) { return ['played-ssh', $info->{name}] },
    );
    my $run = \&PVE::Tools::run_command;
    StandIns::define('PVE::Tools', run_command => sub ($command, @options) {
        if ($command->[0] ne 'played-ssh') {
            my $result = $run->($command, @options);
            my $step = delete $cluster{after}{ $command->[1] // '' };
            $step->() if $step;
            return $result;
        }
        my (undef, $node, $line) = @$command;
        die "no route to host\n" if !$cluster{has_ssh} || !$cluster{members}{$node}{online};
        my ($package, $function, @arguments) = $line =~ /'(.*)::(\w+)\(\@ARGV\)' (\S+) (\S+)\z/;
        return on($node => sub { $package->can($function)->(@arguments) });
    });
    return;
}

# Gives a guest to a node, with the lines of its configuration.
sub guest ($vmid, $node, @lines) {
    unlink "$folder/nodes/$_/qemu-server/$vmid.conf" for keys %nodes;
    make_path(my $place = "$folder/nodes/$node/qemu-server");
    StandIns::file_set_contents("$place/$vmid.conf", join("\n", @lines, ''), oct 600);
    $cluster{guests}{$vmid} = { node => $node };
    return;
}

sub admin (@words) {
    return PVE::Storage::Custom::FastblockPlugin::fastblock('admin', [map { /(.*)/ } @words], key => $admin_key);
}

sub until_true ($condition) {
    for (1 .. 1200) {
        return if $condition->();
        Time::HiRes::sleep(0.1);
    }
    die "waited in vain\n";
}

# Makes an image that is attached to this machine, and whose owner was killed.
sub leave_dead_writer ($image) {
    admin('image', 'create', $image, '--size', '1M');
    admin('image', 'attach', $image, '--host', (POSIX::uname)[1]);
    my @serve = ('nbd', $image, '--key', $admin_key, '--socket', "$folder/nbd", '--metrics', '127.0.0.1:0');
    my $pid = open3(my $input, my $output, undef, $settings->{program}, @serve);
    until_true(sub { admin('image', 'info', $image)->{owned} });
    kill KILL => $pid;
    close $_ for $input, $output;
    return waitpid $pid, 0;
}

# Returns the text of a new key.
sub new_key ($name, @rights) {
    admin('auth', 'add', "$name-$$", '--out', "$folder/$name", '--may', 'see-status', @rights);
    local (@ARGV, $/) = ("$folder/$name");
    return scalar <<>>;
}

sub on ($node, $code) {
    local ($ENV{FASTBLOCK_MAP_SOCKET}, $settings->{links}) = $nodes{$node}->@*;
    local $settings->{holds} = "$folder/$node";
    local $cluster{node} = $node;
    return $code->();
}

# Calls a function of PVE::Storage.
sub pve ($function, @arguments) {
    return PVE::Storage->can($function)->($cfg, map { defined && !ref ? tainted($_) : $_ } @arguments);
}

sub refuses ($pattern, $call, @arguments) {
    local $Test::Builder::Level = $Test::Builder::Level + 1;
    my $said = '';
    local $SIG{__WARN__} = sub ($warning) { $said .= $warning };
    my $succeeded = eval { ref $call ? $call->() : pve($call, @arguments); 1 };
    return like($succeeded ? '' : "$said$@", $pattern, "refused with $pattern");
}

# Activates and opens a volume, as a guest does.
sub open_volume ($volid, $snapshot = undef) {
    pve(activate_volumes => [$volid], $snapshot);
    my $path = pve(path => $volid, $snapshot);
    sysopen my $disk, $path, $snapshot ? O_RDONLY : O_RDWR | O_SYNC or die "$path: $!\n";
    return $disk;
}

# Writes the first sector. Returns false after an I/O error.
sub put ($disk, $text) {
    sysseek $disk, 0, 0;
    return syswrite $disk, pack 'a512', $text;
}

sub get ($disk) {
    sysseek $disk, 0, 0;
    sysread $disk, my $sector, 512 or die "cannot read: $!\n";
    return unpack 'Z*', $sector;
}

sub hosts ($image) {
    return join ' ', sort map { $_->{host} } admin('image', 'info', "vol/$image")->{attachments}->@*;
}

sub volumes ($storeid, @filter) {
    return join ' ', sort map { $_->{volid} } pve(vdisk_list => $storeid, @filter)->{$storeid}->@*;
}

# Makes a call in a process that is killed after a number of changing commands. Returns false if it has fewer.
sub killed_after ($count, @call) {
    my $pid = fork // die "fork: $!\n";
    if (!$pid) {
        my $run = \&PVE::Tools::run_command;
        StandIns::define('PVE::Tools', run_command => sub ($command, @options) {
            $run->($command, @options);
            kill KILL => $$ if "@$command" !~ / (?:df|diff|info|ls) / && !--$count;
        });
        POSIX::_exit(eval { pve(@call); 1 } ? 0 : 1 + diag($@));
    }
    waitpid $pid, 0;
    die "@call has failed\n" if $? && $? != POSIX::SIGKILL;
    return $? != 0;
}

1;
