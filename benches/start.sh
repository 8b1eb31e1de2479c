#!/usr/bin/env bash
# Measures how long a daemon takes from its start until a command works, for a page with few seals and with many.
#
#     benches/start.sh                      about a minute
#     ROUNDS=5 SEALS="200 5000" PAGES=1 benches/start.sh
#
# Each case has a data directory with PAGES pages, of which one has the seals. No daemon has run on it before the first start,
# which therefore replays the whole log and writes a checkpoint. The later starts alternate between the cases, and their median
# is printed. The daemon is killed with SIGKILL each time, so it prepares nothing for its next start. The time includes the
# command, `djdns page show`.
#
# Everything runs in its own network namespace. This needs root, or user namespaces, ip (iproute2) and
# target/release/djdns. PREPARED=DIR keeps the prepared data directories for the next run.
. "$(dirname "$0")/common.sh"

rounds=${ROUNDS:-11}
pages=${PAGES:-10}
read -ra seals <<< "${SEALS:-200 20000}"

need ip awk unshare taskset
need_djdns
need_histories
in_own_namespace "$@"
make_scratch
cores=0-$(($(nproc) - 1))

for count in "${seals[@]}"; do
    prepared=${PREPARED:-$scratch}/prepared-$pages-$count
    [ -d "$prepared" ] || "$CHANGE_COST" prepare "$prepared" "$pages" "$count"
    mkdir "$scratch/$count"
    cp -a "$prepared" "$scratch/$count/data"
done

# Starts the daemon of the case $1, and prints the microseconds until the command has worked.
start() {
    local home=$scratch/$1 begun
    rm -f "$home/data/control.sock"
    begun=$(now_us)
    serve_on "$cores" "$home" serve
    # Without the socket, the command would open the data directory itself.
    until [ -S "$home/data/control.sock" ]; do
        kill -0 "$server" 2> /dev/null || fail "djdns has ended: $(cat "$home/djdns.log")"
        sleep 0.002
    done
    own "$home" page show bench --json > "$home/shown"
    echo $(($(now_us) - begun))
    grep -q "\"height\":$1," "$home/shown" || fail "the page does not have $1 seals: $(cat "$home/shown")"
    kill -KILL "$server"
    wait "$server" 2> /dev/null || true
}

for count in "${seals[@]}"; do start "$count" > "$scratch/first$count"; done
for ((round = 0; round < rounds; round++)); do
    for count in "${seals[@]}"; do start "$count" >> "$scratch/later$count"; done
done

# Prints the row $1 from the files $2.
row() {
    for count in "${seals[@]}"; do median < "$scratch/$2$count"; done | xargs |
        awk -v what="$1" '{ printf "%-30s %12.3f %12.3f %6.2f\n", what, $1 / 1e6, $2 / 1e6, $2 / $1 }'
}
printf '%-30s %12s %12s %6s\n' "seconds until a command works" "${seals[@]/%/ seals}" ratio
row "first start" first
row "later starts" later
