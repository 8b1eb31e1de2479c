#!/usr/bin/env bash
# Measures how long several nodes take to make a change final together.
#
#     benches/sealing.sh                 20 changes by four nodes; median and longest
#     CHANGES=100 MISSING=1 benches/sealing.sh
#
# Four participants each have a node of their own, and the page may be sealed each second. The time runs from the end
# of the command with the deciding vote until the page has its next height on every node. With MISSING=1 one of the
# nodes is stopped first, so that in a quarter of the rounds no proposal comes. Then the bytes on the loopback are
# counted for a minute without changes, in both directions and with headers.
#
# Everything runs in its own network namespace. This needs root, or user namespaces, ip (iproute2) and
# target/release/djdns.
. "$(dirname "$0")/common.sh"

changes=${CHANGES:-20}
missing=${MISSING:-0}

need ip awk unshare
need_djdns
in_own_namespace "$@"
make_scratch

people=(ann ben cem dora)
peers=()
for n in 0 1 2 3; do peers+=(--peer "127.0.0.1:$((31420 + n))"); done
participants=()
running=()
for n in 0 1 2 3; do
    home=$scratch/${people[n]}
    mkdir -p "$home/data"
    key=$(own "$home" key new "${people[n]}" | awk '$1 == "key" { print $2 }')
    participants+=(--participant "$key")
    # Without a subshell, so that the process can be stopped.
    HOME=$home XDG_CONFIG_HOME=$home/config XDG_DATA_HOME=$home/share \
        "$djdns" --data-dir "$home/data" serve --dns "127.0.0.1:$((25330 + n))" --http off \
        --upstream 127.0.0.1:9 --listen "127.0.0.1:$((31420 + n))" "${peers[@]}" > "$home/log" 2>&1 &
    running+=($!)
done
sleep 2
page=$(own "$scratch/ann" page create bench "${participants[@]}" --param seal_interval=1s --as ann 2> /dev/null)
for person in "${people[@]}"; do
    own "$scratch/$person" page join bench "$page" > /dev/null
    own "$scratch/$person" host bench --as "$person" > /dev/null 2>&1
done

height() { own "$scratch/$1" page show bench --json | sed 's/.*"height":\([0-9]*\).*/\1/'; }

# Waits until the page has at least the height $1 on the others.
wait_for() {
    local person until=$((SECONDS + 60))
    for person in "${there[@]}"; do
        until [ "$(height "$person")" -ge "$1" ]; do
            [ "$SECONDS" -lt "$until" ] || fail "$person has not reached height $1 in 60 s"
        done
    done
}

there=("${people[@]}")
wait_for 1
if [ "$missing" -gt 0 ]; then
    kill "${running[3]}"
    there=(ann ben cem)
fi
for ((n = 0; n < changes; n++)); do
    sleep 1.5
    next=$(($(height ann) + 1))
    change=$(own "$scratch/ann" set "n$n.bench" A 192.0.2.1 --as ann 2> /dev/null | head -n 1)
    sleep 0.2
    own "$scratch/ben" vote bench "$change" --approve --as ben > /dev/null
    begun=$(now_us)
    wait_for "$next"
    echo $((($(now_us) - begun) / 1000))
done > "$scratch/times"
echo "$changes changes, ${#there[@]} of 4 nodes: median $(median < "$scratch/times") ms," \
    "longest $(sort -n "$scratch/times" | tail -n 1) ms from the deciding vote to final everywhere"

crossed() { awk '$1 == "lo:" { print $2 }' /proc/net/dev; }
sleep 5
before=$(crossed)
sleep 60
echo "$((($(crossed) - before) / 1000)) kB between them in a quiet minute"
