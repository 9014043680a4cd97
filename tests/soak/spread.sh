#!/bin/sh
# Whether the work for one busy image spreads over the cores. Three OSDs with four shards each and an NBD server on four
# cores serve eight NBD connections, which first write and then read. Prints what each core and shard did, as a multiple
# of its server's mean. Exit codes: 0 even; 1 something is above 1.5 times the mean, or failed; 2 wrong usage.
#
#   spread.sh [SECONDS]                 on this machine; each phase lasts SECONDS (default 10)
#   GUEST=PROGRAM spread.sh [SECONDS]   in a guest with 8 processors, which may be more than the machine has
#
# PROGRAM boots a Linux guest, runs one script there, and ends with its exit code. Options that it gets: -c PROCESSORS,
# -M MEMORY, -t SECONDS (time limit), -v (show the console), -b FILE (a program to copy, with its libraries),
# -e NAME=VALUE, -s SCRIPT, -a ARGUMENT.
#
# Needs qemu-img and wget. FASTBLOCK_BINARY is the executable, by default out/fastblock.
set -u
limit=1.5 shards=4 connections=8
seconds=${1:-10}
case $seconds in '' | *[!0-9]*) echo "usage: spread.sh [SECONDS]" >&2; exit 2 ;; esac
here=$(cd "$(dirname "$0")" && pwd)
binary=${FASTBLOCK_BINARY:-$here/../../out/fastblock}
if [ -n "${GUEST:-}" ]; then
    exec "$GUEST" -c 8 -M 4G -t $((120 + 10 * seconds)) -v -b "$binary" -b qemu-img \
        -e "FASTBLOCK_BINARY=/usr/bin/$(basename "$binary")" -s "$here/spread.sh" -a "$seconds"
fi
for program in "$binary" qemu-img wget; do
    command -v "$program" > /dev/null || { echo "spread.sh: there is no $program" >&2; exit 1; }
done
[ "$(nproc)" -gt 1 ] || { echo "spread.sh: one core has nothing to spread over" >&2; exit 1; }

folder=$(mktemp -d) || exit 1
servers= load=
finish() {
    code=$?
    trap - EXIT
    kill -9 $load $servers 2> /dev/null
    wait 2> /dev/null
    if [ $code = 0 ]; then rm -rf "$folder"; else echo "logs are in $folder" >&2; fi
    exit $code
}
trap finish EXIT
trap 'exit 1' INT TERM
fail() {
    echo "spread.sh: $*" >&2
    tail -n 5 "$folder"/*.log >&2
    exit 1
}

# mask SERVER: as many cores as there are shards, if the machine has them; the next server gets the next ones.
mask() {
    bits=0 i=0
    while [ $i -lt $shards ]; do
        bits=$((bits | 1 << (($1 * shards + i) % $(nproc))))
        i=$((i + 1))
    done
    printf '0x%x' $bits
}

# until_so WHAT COMMAND...: waits a minute until the command succeeds.
until_so() {
    what=$1 tries=0
    shift
    until "$@"; do
        tries=$((tries + 1))
        [ $tries -lt 600 ] || fail "waited in vain for $what"
        sleep 0.1
    done
}

# serve NAME TEXT ARGUMENT...: starts a server, and waits until its log has the text.
serve() {
    name=$1 text=$2
    shift 2
    "$binary" "$@" --config "$folder/fastblock.toml" --metrics 127.0.0.1:0 < /dev/null > "$folder/$name.log" 2>&1 &
    pid=$!
    servers="$servers $pid"
    until_so "$name" grep -q "$text" "$folder/$name.log"
    echo "$name $pid $(sed -n 's/.*metrics at //p' "$folder/$name.log")" >> "$folder/servers"
}

ask() {
    "$binary" "$@" --config "$folder/fastblock.toml" --timeout 60 > "$folder/answer.log" 2>&1 || fail "fastblock $*"
}

# sample: rows of server, quantity, core or shard, value. A reactor's messages count for each of its shards.
sample() {
    while read -r name pid url; do
        wget -q -O - "$url" | awk -v name="$name" '
            /^fastblock_(nbd|osd)_(clients|(reads|writes|net_frames_received|device_written_bytes)_total)\{/ {
                match($0, /(core|shard)="[0-9]+/)
                place = substr($0, RSTART, RLENGTH)
                sub(/.*"/, "", place)
                sub(/(_total)?\{.*/, "", $1)
                sub(/^fastblock_..._/, "", $1)
                print name, $1, place, $NF
            }'
        for task in /proc/"$pid"/task/*; do
            thread=$(cat "$task/comm" 2> /dev/null)
            case $thread in
                osd-[0-9]* | nbd-[0-9]*) thread=${thread#*-} ;;
                *) [ "$name ${task##*/}" = "nbd $pid" ] && thread=0 || continue ;; # the NBD server's first core
            esac
            read -r nanos _ < "$task/schedstat"
            echo "$name cpu_ms $thread $((nanos / 1000000))"
        done
    done < "$folder/servers"
}

are_connected() { [ "$(sample | awk '$2 == "clients" { sum += $4 } END { print sum + 0 }')" = "$1" ]; }

# table QUANTITY...: what grew between the two samples; fails when a value is too far above its server's mean.
table() {
    awk -v limit=$limit -v wanted="$*" '
        BEGIN { names = split(wanted, name); for (i = 1; i <= names; i++) is_wanted[name[i]] = 1 }
        !($2 in is_wanted) { next }
        { row = $1 " " $2 }
        FNR == NR { before[row, $3] = $4; next }
        !(row in count) { rows[++n] = row; seen[$2] = 1 }
        { value[row, $3] = $4 - before[row, $3]; sum[row] += value[row, $3]; if ($3 >= count[row]) count[row] = $3 + 1 }
        END {
            printf "%-27s %10s  %s\n", "", "mean", "each core or shard / mean"
            for (i = 1; i <= n; i++) {
                row = rows[i]
                mean = sum[row] / count[row]
                printf "%-27s %10d ", row, mean
                if (mean <= 0 || count[row] < 2) { printf " no work, or one core"; bad = 1 }
                for (c = 0; c < count[row] && mean > 0; c++) {
                    part = value[row, c] / mean
                    printf " %.2f%s", part, (part > limit ? "!" : " ")
                    if (part > limit) bad = 1
                }
                print ""
            }
            for (i = 1; i <= names; i++) if (!(name[i] in seen)) { print "no server has " name[i]; bad = 1 }
            exit bad
        }' "$folder/before" "$folder/after"
}

port=$((20000 + $$ % 10000))
# Reactors that wait asleep: the time of those that spin would look like work.
printf '[cluster]\nmons = ["127.0.0.1:%s"]\n[osd]\npoll = "sleep"\n' $port > "$folder/fastblock.toml"
ask mon mkfs --device "$folder/mon" --mons 127.0.0.1:$port --shards $shards --auth optional
serve mon "metrics at" mon --device "$folder/mon"
for i in 0 1 2; do serve osd.$i "is up at" osd --device mem:8G --core-mask "$(mask $i)"; done
ask pool create vol --failure-domain osd
ask image create vol/busy --size 4G
serve nbd "metrics at" nbd vol/busy --listen "$folder/nbd" --writing-connections "$connections" --core-mask "$(mask 3)"

uneven=
for phase in write read; do
    until_so "the last clients to leave" are_connected 0
    load= i=0
    while [ $i -lt $connections ]; do
        # Each step leads to the next object.
        qemu-img bench -f raw -t none -c 100000000 -d 8 -s 4096 -S $(((4 << 20) + 4096)) -o $((i * 300 << 20)) \
            $([ $phase = read ] || echo -w) "nbd+unix:///?socket=$folder/nbd" > "$folder/load$i.log" 2>&1 &
        load="$load $!"
        i=$((i + 1))
    done
    until_so "$connections clients" are_connected $connections
    sample > "$folder/before"
    sleep "$seconds"
    sample > "$folder/after"
    kill $load || fail "a client has ended"
    wait $load 2> /dev/null
    load=
    echo "$phase, $seconds s"
    # shellcheck disable=SC2046
    table ${phase}s $([ $phase = read ] || echo device_written_bytes) net_frames_received cpu_ms || uneven=yes
done
[ -z "$uneven" ] || { echo "spread.sh: uneven, see what is marked with '!'" >&2; exit 1; }
