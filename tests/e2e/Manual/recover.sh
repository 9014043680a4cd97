# shellcheck shell=bash
# shellcheck disable=SC2154 # servers.sh sets data
# Hidden steps of docs/operate/recover.md: one cluster suffers each failure in turn.
# shellcheck source=tests/e2e/Manual/servers.sh
. "$TESTS/e2e/Manual/servers.sh"

start() {
    fastblock vstart --detach --no-bench --pgs 1 --mons 3 --size 256M
    end_servers TERM nbd worker
    write_blocks
    fastblock image create vol/db --size 1G
    fastblock snap create vol/db@monday
    fastblock trash mv vol/db --grace 7d
}

lose_two_osds() {
    end_servers KILL osd.1 osd.2
    await '2 OSDs are down' fastblock health
    await 'is down and may come back' fastblock pg recover --all
}

until_recoverable() { await 'would continue' fastblock pg recover --all; }

# Erases ten batches near the end of the log: more than their echoes can replace.
damage_the_log() {
    local block
    write_blocks
    end_servers TERM osd.0
    for block in $(fastblock inspect --log "$data/osd.0.img" | awk '
        { for (i = 2; i <= NF; i++) { split($i, pair, "="); v[pair[1]] = pair[2] } }
        /^batch/ { print (v["first_part"] + v["log_offset"] + v["offset"]) / 4096 }
        ' | tail -n 25 | head -n 10); do
        dd if=/dev/zero of="$data/osd.0.img" bs=4K seek="$block" count=1 conv=notrunc status=none
    done
    start_server osd.0
    await 'would continue from the DAMAGED' fastblock pg recover --all --damaged
}

salvage() {
    fastblock pg recover --all --damaged --accept-data-loss --yes
    await '"leader": 0' fastblock pg ls --json
}

lose_two_monitors() {
    { cat "$data/fastblock.toml"; printf '[mon]\ndevice = "%s"\n' "$data/mon.0.img"; } > fastblock.toml
    end_servers KILL mon.1 mon.2
    await 'No quorum' busybox wget -q -O - http://127.0.0.1:9700/
}

lose_the_last_monitor() {
    fastblock mon recover --force --timeout 300 || true
    fastblock mon backup monitors.backup --timeout 300
    fastblock image create vol/new --size 1G
    fastblock bench rw vol/new --rw write --range 64K --qd 1 --time 1 --poll sleep --timeout 300
    end_servers KILL mon.0
    rm "$data/mon.0.img"
}

start_the_monitor() {
    start_server mon.0
    await vol/new fastblock mon recover --force --check
}

lose_the_backup() {
    await '1 up' fastblock status
    end_servers TERM osd.0
    end_servers KILL mon.0
    rm "$data/mon.0.img"
    fastblock mon mkfs --device "$data/mon.0.img" --replaces "$data/fastblock.key" --mons 127.0.0.1:7300 \
        --out rescue.key
    start_server mon.0
    start_server osd.0 --new-monitors --key none
    await vol/new fastblock mon recover --key rescue.key --force --check
}
