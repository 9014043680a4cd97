# shellcheck shell=bash
# Hidden steps for all pages: see pages.py.

# Runs a hidden step. Its first command that fails ends the page's run.
hidden() {
    set -e
    "$@"
    set +e
}

# cluster [OPTION...]: starts a small cluster with pool vol and image vol/demo in ./fastblock-data.
# shellcheck disable=SC2120 # the pages give options
cluster() {
    fastblock vstart --detach --no-bench --pgs 4 "$@"
    await '^0$' unsettled_pgs
}

# Counts the PGs that are not clean, or not led by their first member. Another member may win the first election. It
# soon hands over, and the PG then shows as inactive until the new leader has reported.
unsettled_pgs() { fastblock pg ls | grep -Evc '^PG | clean +[0-9]+ +osd\.([0-9]+) +\[\1,'; }

# A page's own file may replace this.
start() { cluster; }

# await PATTERN COMMAND...: repeats the command until its output matches, for five minutes at most.
await() {
    local pattern=$1 end=$((SECONDS + 300))
    shift
    until [[ $("$@" 2>&1) =~ $pattern ]]; do
        if ((SECONDS > end)); then
            "$@" || true
            echo "'$*' never showed '$pattern'"
            return 1
        fi
        sleep 0.2
    done
}
