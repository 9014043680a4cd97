# shellcheck shell=bash
# shellcheck disable=SC2154 # servers.sh sets data
# Hidden steps of docs/operate/old-copies.md.
# shellcheck source=tests/e2e/Manual/servers.sh
. "$TESTS/e2e/Manual/servers.sh"

start() {
    fastblock vstart --detach --no-bench --pgs 1 --size 256M
    end_servers TERM nbd worker # a client that knows a newer map would reveal the old monitor
}

until_clean() { await '3 up.*1 clean of 1' fastblock status; }

# roll_back SERVER...: copies their devices, writes, and starts them on the copies. osd.2 stays down.
roll_back() {
    local server
    until_clean
    end_servers KILL "$@"
    for server; do cp --sparse=always "$data/$server.img" "$server.copy"; done
    for server; do start_server "$server"; done
    write_blocks
    until_clean
    fastblock fsck --compare --timeout 300
    end_servers KILL "$@" osd.2
    for server; do
        mv "$server.copy" "$data/$server.img"
        start_server "$server"
    done
}

restore_two_osds() {
    roll_back osd.0 osd.1
    await OSD_RESTORED fastblock health
    start_server osd.2
    await 'restored.*restored.*would continue from osd.2' fastblock pg recover --all
}

recover_monitor() {
    # It is refused until the OSD with the newer map has come.
    fastblock mon recover --without-last-changes || [ $? = 5 ] || return
    fastblock pg recover --all
}

diverge() {
    fastblock osd clear-mark 0 1
    roll_back mon.0 osd.0 osd.1
    write_blocks
    await '2 up.*1 active' fastblock status
    start_server osd.2
    await 'writes that are kept on osd.2' recover_monitor
}
