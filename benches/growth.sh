#!/usr/bin/env bash
# Measures how time and memory grow with a page: it founds, starts, exports and syncs pages of two sizes.
#
#     benches/growth.sh                       1,000,000 and 10,000,000 names, five rounds in alternation; medians and ratios
#     ROUNDS=1 NAMES="100000 1000000" benches/growth.sh
#
# start    `serve` with a new page until the first answer; reads the log
# export   `page export` to a bundle, without a daemon
# sync     from joining the page on a second node until that one answers, each entry checked and on disk
#
# In a virtual machine the sync grows faster than the page, because the kernel is slow to zero gigabytes of new memory.
#
# Memory is the peak of the process (VmHWM), for `sync` that of the second node. One core serves, the other takes.
# Everything uses loopback, high ports and a temporary directory, which needs 3 GB for ten million names. Needs dig
# (Debian: bind9-dnsutils).
. "$(dirname "$0")/common.sh"

read -ra sizes <<< "${NAMES:-1000000 10000000}"
rounds=${ROUNDS:-5}
port=${PORT:-25380}
wait_seconds=${WAIT_SECONDS:-600}

need dig taskset awk
need_djdns
make_scratch
printf '[peers]\nlan = false\nport-mapping = false\ndht = "off"\n' > "$scratch/djdns.toml"

# Serves the home $1 on core $2 with DNS at port $3 and peers at the next port.
serve() {
    serve_on "$2" "$1" --config "$scratch/djdns.toml" serve --dns "127.0.0.1:$3" --listen "127.0.0.1:$(($3 + 1))" \
        --http off --upstream 127.0.0.1:9 "${@:4}"
}

# Waits until port $1 answers for name number $2.
wait_for() {
    local until=$((SECONDS + wait_seconds))
    until [ "$(dig +short +time=1 +tries=1 @127.0.0.1 -p "$1" "$(printf 'n%07d.bench.' "$2")" A 2>/dev/null)" = \
        "$(address "$2")" ]; do
        [ "$SECONDS" -lt "$until" ] || fail "port $1 does not answer for name $2 in $wait_seconds s"
        kill -0 "$server" 2>/dev/null || fail "a server ended: $(tail -n 3 "$scratch"/*/djdns.log)"
        sleep 0.05
    done
}

peak_kib() { awk '/^VmHWM/ { print $2 }' "/proc/$1/status"; }

# Prints a line: what, the time since $started, and the peak memory in KiB.
line() { awk -v what="$1" -v us="$(($(now_us) - started))" -v kib="$2" \
    'BEGIN { printf "%-9s %8.2f s %8.0f MiB\n", what, us / 1e6, kib / 1024 }' | tee -a "$scratch/$1-$names"; }

# Runs djdns with the home $2, and prints a line with the name $1.
measured() {
    local what=$1 home=$2 running peak=0 now
    shift 2
    started=$(now_us)
    # The process of djdns itself, whose memory counts.
    (exec env HOME="$home" XDG_CONFIG_HOME="$home/config" XDG_DATA_HOME="$home/share" "$djdns" \
        --data-dir "$home/data" "$@" > "$home/out" 2> "$home/log" < /dev/null) & running=$!
    while now=$(peak_kib "$running" 2>/dev/null) && [ -n "$now" ]; do
        peak=$now
        sleep 0.02
    done
    wait "$running" || fail "$what: $(tail -n 3 "$home/log")"
    line "$what" "$peak"
}

# Measures a page with $1 names.
measure() {
    names=$1
    echo "$names names"
    giver=$scratch/giver taker=$scratch/taker
    rm -rf "$giver" "$taker"
    mkdir -p "$giver/data" "$taker/data"
    page_zone "$names" > "$scratch/page.zone"
    own "$giver" key new bench > /dev/null 2>&1
    measured found "$giver" page create bench --participant bench --zone "$scratch/page.zone"
    page=$(head -n 1 "$giver/out")
    own "$giver" page join bench "$page" > /dev/null
    measured export "$giver" page export bench --format bundle -o "$scratch/bundle"
    rm "$scratch/bundle" "$scratch/page.zone"

    started=$(now_us)
    serve "$giver" 0 "$port"
    giving=$server
    wait_for "$port" "$names"
    line start "$(peak_kib "$giving")"

    own "$giver" host bench > /dev/null
    serve "$taker" 1 "$((port + 2))" --peer "127.0.0.1:$((port + 1))"
    until grep -qs "answers DNS" "$taker/djdns.log"; do sleep 0.02; done
    started=$(now_us)
    own "$taker" page join bench "$page" > /dev/null 2>&1
    wait_for "$((port + 2))" "$names"
    line sync "$(peak_kib "$server")"
    kill "$giving" "$server"
    wait
}

for ((round = 1; round <= rounds; round++)); do
    for size in "${sizes[@]}"; do measure "$size"; done
done
echo "medians of $rounds with ${sizes[0]} and ${sizes[-1]} names, and their ratios:"
for what in found export start sync; do
    for size in "${sizes[0]}" "${sizes[-1]}"; do
        for column in 2 4; do awk -v column="$column" '{ print $column }' "$scratch/$what-$size" | median; done
    done | xargs | awk -v what="$what" \
        '{ printf "%-9s %6.2f s %5d MiB %8.2f s %5d MiB %6.1f %5.1f\n", what, $1, $2, $3, $4, $3 / $1, $4 / $2 }'
done
