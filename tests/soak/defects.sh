#!/bin/bash
# defects.sh [KIND...] - searches the simulator's seeds for the deliberate defects that few seeds notice, or those named.
# Every change of timing moves these seeds, and a search takes minutes. Prints the first seed that fails with each defect
# and holds without it. Ends with 1 if a defect was not noticed. Needs a build of the tests.
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 2
log=$(mktemp) || exit 2
trap 'rm -f "$log"' EXIT
simulate() { dotnet run --no-build --project tests -- --log "$log" "$@" < /dev/null; }

status=0
while read -r scenario kind; do
    kind=${kind#SabotageKind.}
    [ $# = 0 ] || [[ " $* " == *" $kind "* ]] || continue
    seed=
    for ((first = 1; first < 3000 && ${#seed} == 0; first += 50)); do
        seed=$(simulate --scenario "$scenario" --sabotage "$kind" --seeds "$first..$((first + 49))" |
            sed -n "s/^failed: $scenario \([0-9]*\).*/\1/p")
    done
    if [ -n "$seed" ] && simulate --scenario "$scenario" --seeds "$seed" > /dev/null; then
        echo "$kind: $scenario $seed"
    else
        echo "$kind: NOT noticed by $scenario${seed:+, whose seed $seed fails without it, too}"
        status=1
    fi
done <<'DEFECTS'
cluster SabotageKind.NoLogReserve
damage SabotageKind.RepairFromAnotherVersion
images SabotageKind.CutsForgotten
latemaps SabotageKind.StaleMapTaken
lostmajority SabotageKind.RemovedTakesPart
lostmajority SabotageKind.RefoundedWithoutLog
snapshots SabotageKind.BrokenHoldCounted
slowdisks SabotageKind.FollowersAheadOfLeader
slowdisks SabotageKind.EarlyWriteMoved
gateways SabotageKind.SessionsHalfOpen
gateways SabotageKind.HostsUnproven
DEFECTS
exit $status
