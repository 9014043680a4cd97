# shellcheck shell=sh
# Deletes the controllers of mapped images whose I/O stands still, for fastblock-map-guard.service. It needs neither
# the server nor the cluster. A device that is idle, or only slow, stays.
patience=25

# Sets $moved to the sectors that a controller has moved. Succeeds if it has no connection, or requests in flight.
waits() {
    moved=0 flying=0
    for counters in "$1"/nvme*/stat; do
        read -r _ _ got _ _ _ put _ flying _ _ _ _ freed _ < "$counters" && moved=$((got + put + freed))
    done
    read -r state < "$1/state" && { [ "$state" != live ] || [ "$flying" != 0 ]; }
} 2> /dev/null

while sleep 1; do
    for controller in /sys/class/nvme/nvme*; do
        read -r nqn 2> /dev/null < "$controller/subsysnqn" || continue
        case $nqn in nqn.2026-01.io.fastblock:map:*) ;; *) continue ;; esac
        name=${controller##*/} before=0 seconds=0
        eval "before=\${moved_$name:-0} seconds=\${seconds_$name:-0}"
        ! waits "$controller" || seconds=$((seconds + 1))
        [ "$moved" = "$before" ] || seconds=0
        if [ $seconds -ge $patience ]; then
            echo "$nqn has stood still for $seconds s: $name is deleted, and its unwritten data are lost"
            fastblock map shutdown --timeout 1 --nqn "$nqn" &
            # File systems may be unmounted one after the other, and the next has the same cluster.
            patience=5 seconds=0
        fi
        eval "moved_$name=$moved seconds_$name=$seconds"
    done
done
