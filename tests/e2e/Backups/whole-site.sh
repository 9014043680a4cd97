#!/bin/bash
# Switches a site with three pools to a mirror and back, destroys it, and restores it into a new cluster.
# After each step the listings and the contents are the former ones, and the guests' old keys work.
#
#   tests/e2e/Backups/whole-site.sh [VOLUMES]        at least 12, by default 200
set -euo pipefail
binary=$(realpath "${FASTBLOCK_BINARY:-$(dirname "$0")/../../../out/fastblock}")
volumes=${1:-200}
top=$(mktemp -d)
cd "$top"
trap 'for site in a b c; do "$binary" vstart stop --dir $site >/dev/null 2>&1 || :; done; rm -r "$top"' EXIT
pools=(vol fast acme)

fastblock() { "$binary" "$@"; }

at() { export FASTBLOCK_CONFIG=$top/$1/fastblock.toml; }

step() { echo "$SECONDS s: $*" >&2; }

start() {
    unset FASTBLOCK_CONFIG
    fastblock vstart --dir "$1" --osds 1 --pgs 4 --size 4G --nbd-port 0 --no-bench --detach 2>&1
    at "$1"
    kill "$(cut -d' ' -f1 "$1/pids/nbd.pid")"
    await fastblock image rm vol/demo
}

await() {
    local end=$((SECONDS + 300))
    until "$@" 2> await.log; do
        if ((SECONDS > end)); then echo "in vain: $*" | cat - await.log >&2; return 1; fi
        sleep 1
    done
}

write() { fastblock bench rw "$1" --qd 4 --fill --range 256K --time 0.1 --image-key keys; }

build() {
    local i pool name
    mkdir keys
    for pool in fast acme; do fastblock pool create $pool --replicas 1 --pgs 2 --failure-domain osd; done
    fastblock pool limit fast --iops 9000
    fastblock pool set acme --tenant 30% --max-used 1G
    for ((i = 0; i < volumes; i++)); do
        pool=${pools[i % 3]} name=${pools[i % 3]}/v$i
        case $((i / 3 % 4)) in
            0) head -c 1M /dev/urandom > data.raw && fastblock image import data.raw "$name" ;;
            1) fastblock image clone "$pool/v$((i - 3))@gold" "$name" ;;
            2) fastblock image clone "$pool/v$((i - 6))@gold" "$name" --encrypt --image-key keys ;;
            3) fastblock image create "$name" --size 1M --encrypt --image-key keys ;;
        esac
        if ((i / 3 % 4 == 0)); then
            fastblock snap create "$name@gold"
        else
            write "$name"
        fi
    done
    fastblock group create vol/db vol/v0 vol/v3
    fastblock group create fast/loose fast/v1 fast/v4
    fastblock image limit vol/v0 --iops 2000
    fastblock image label acme/v2 team=web
    fastblock snap schedule add vol/db --group --every 7d --keep last=2
    fastblock snap schedule pause vol/db --group
    fastblock auth add guest --write vol/v6 --read fast --out guest.key
    fastblock auth add tenant --manage acme --out tenant.key
    fastblock subsystem create web --allow nqn.2014-08.com.example:web1
    fastblock repo add nas "$top/nas" --out nas.repo
    fastblock backup plan add vol/db --group --every 20s --keep last=4
    for pool in "${pools[@]}"; do fastblock backup plan add "$pool" --every 20s --keep last=3; done
}

# Ids, dates and the use of space belong to one cluster. Snapshots are in no backup, so clones lose their parents.
listings() {
    local list i
    for list in 'pool ls' 'image ls' 'group ls' 'snap schedule ls' 'backup plan ls' 'pool limit fast' \
        'image limit vol/v0' 'image label acme/v2' 'subsystem ls web'; do
        # shellcheck disable=SC2086
        fastblock $list --json | python3 -c '
import json, sys
OWN = {"id", "image_id", "nqn", "uuid", "created_ms", "owner_generation", "late", "late_series", "snapshots", "parent"}
def plain(value):
    if isinstance(value, list):
        return sorted(map(plain, value), key=json.dumps)
    return {k: plain(v) for k, v in value.items() if k not in OWN} if isinstance(value, dict) else value
print(json.dumps(plain(json.load(sys.stdin)), indent=1))'
    done
    fastblock auth ls | grep '^guest\|^tenant' | sed -E 's/ +/ /g; s/( [0-9a-f]{8}) .*/\1/'
    for ((i = 0; i < volumes; i++)); do
        fastblock image export "${pools[i % 3]}/v$i" - --image-key keys --plain | sha256sum
    done
}

# check SITE
check() {
    local key
    listings > found
    diff expected found >&2
    for key in guest tenant; do
        cp $key.key "$1-$key.key"
        # shellcheck disable=SC2046
        fastblock auth refresh "$1-$key.key" --key none $(sed -n 's/.*auth refresh FILE\([^"]*\).*/\1/p' "$1.said")
    done
    fastblock bench rw vol/v6 --rw read --time 0.1 --key "$1-guest.key" --image-key keys
    fastblock image export acme/v2 - --key "$1-tenant.key" | sha256sum
    ! fastblock image info acme/v2 --key "$1-guest.key" 2> /dev/null
}

are_followed() {
    fastblock mirror ls > mirrors
    test "$(grep -c 'primary .*ok, followed' mirrors)" = $((volumes - 1))
}

are_protected() { test "$(fastblock backup status | grep -c ' ok$')" = $((volumes - 1)); }

is_applied() { fastblock mirror ls "$1" | grep ' ok$'; }

# Its standby stays. That must stop neither the switch nor the tenant's key.
remove_a_volume() {
    at a
    fastblock image create acme/gone --size 1M
    at b
    await is_applied acme/gone
    at a
    fastblock image rm acme/gone
}

# switch FROM TO QUOTA
switch() {
    at "$1"
    await are_followed
    write vol/v6
    fastblock pool set acme --max-used "$3"
    listings > expected
    step "demoting $1"
    fastblock mirror demote --all --site "$1"
    at "$2"
    step "promoting $2"
    fastblock mirror promote --all --yes > "$2.said"
    step "$2 is the primary"
    if fastblock mirror rm acme/gone 2> /dev/null; then await fastblock image rm acme/gone; fi
    check "$2"
}

exec > log
start a
build
await are_protected
step "$volumes volumes are protected"
start b
fastblock repo add nas --from nas.repo
sleep 6 # the description follows within 5 s
fastblock mirror add --all --from nas --site b
remove_a_volume
switch a b 900M
switch b a 800M

await are_protected
cluster=$(fastblock status --json | sed -n 's/^  "\(cluster\|uuid\)": "\(.*\)",$/\2/p')
sleep 6
for site in a b; do
    fastblock vstart stop --dir $site
    rm -r $site
done
start c
step restoring
fastblock backup restore --all --repo nas.repo --yes --cluster "$cluster" > c.said
step 'c is restored'
check c
step ok
