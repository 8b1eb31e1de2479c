#!/usr/bin/env bash
# Measures whether a change costs more after many seals, or beside many pages.
#
#     benches/change_cost.sh                        about three minutes
#     ROUNDS=11 QUIET=0 SEALS="200 5000" PAGES="10 300" benches/change_cost.sh
#
# Each of four cases has two daemons: a host that seals its pages alone, and a peer that follows all of them. In each
# round every case gets one `djdns set`, which is sealed at once and synced to the peer. A round lasts over a second,
# and the processor time of a daemon is that of the whole round, so it includes periodic work. Then come the newest 200
# events of `djdns page history`, and QUIET seconds without a change. Figures are medians over the rounds, in
# milliseconds.
#
# Everything runs in its own network namespace. This needs root, or user namespaces, ip (iproute2) and
# target/release/djdns.
. "$(dirname "$0")/common.sh"

rounds=${ROUNDS:-31}
quiet=${QUIET:-60}
read -ra seals <<< "${SEALS:-200 20000}"
read -ra pages <<< "${PAGES:-10 1000}"

need ip awk unshare taskset
need_djdns
need_answers
need_histories
in_own_namespace "$@"
make_scratch

cases=(0 1 2 3)
case_pages=("${pages[0]}" "${pages[0]}" "${pages[@]}")
case_seals=("${seals[@]}" "${seals[0]}" "${seals[0]}")
cores=0-$(($(nproc) - 1))
daemons=()
for n in "${cases[@]}"; do
    mkdir -p "$scratch/host$n" "$scratch/peer$n/data"
    "$CHANGE_COST" prepare "$scratch/host$n/data" "${case_pages[n]}" "${case_seals[n]}"
    cp -r "$scratch/host$n/data/"{pages,anchors,index} "$scratch/peer$n/data"
done
printf '[peers]\nlan = false\ndht = "off"\nport-mapping = false\n' > "$scratch/config.toml"
options=(--config "$scratch/config.toml" serve --dns 127.0.0.1:0 --http off --upstream 127.0.0.1:9)
for n in "${cases[@]}"; do
    serve_on "$cores" "$scratch/host$n" "${options[@]}" --listen "127.0.0.1:$((31420 + n))"
    daemons[n]=$server
    serve_on "$cores" "$scratch/peer$n" "${options[@]}" --listen "127.0.0.1:$((31430 + n))" --peer "127.0.0.1:$((31420 + n))"
    daemons[n]+=" $server"
done

# Waits until the daemon of the home $1 has the page at the height $2.
wait_for() {
    local until=$((SECONDS + 120))
    until [ -S "$scratch/$1/data/control.sock" ] && own "$scratch/$1" page show bench --json | grep -q "\"height\":$2,"; do
        [ "$SECONDS" -lt "$until" ] || fail "$1 has not reached height $2 in 120 s: $(tail -n 3 "$scratch/$1/djdns.log")"
        sleep 0.2
    done
}

# Runs a command at the host of the case $1, and prints its processor time and its duration.
timed() { at_home "$scratch/host$1" "$answers" run "$djdns" --data-dir "$scratch/host$1/data" "${@:2}"; }
change() { timed "$1" set "n$(($2 % 100)).bench" A "$(address $((1000000 + $2)))" --as demo:alice; }
# shellcheck disable=SC2086 # two numbers
used() { "$answers" used ${daemons[$1]}; }

# The first change shows that the peer is connected, and is not counted.
for n in "${cases[@]}"; do
    wait_for "host$n" "${case_seals[n]}"
    change "$n" 0 > /dev/null
    wait_for "peer$n" $((case_seals[n] + 1))
done
sleep 5

for ((round = 1; round <= rounds; round++)); do
    # The cases take turns at being the first.
    for turn in "${cases[@]}"; do
        n=$(((round + turn) % 4))
        before[n]="$(used "$n") $(change "$n" "$round")"
        sleep 0.3
    done
    for n in "${cases[@]}"; do
        read -r host peer command duration host_after peer_after <<< "${before[n]} $(used "$n")"
        host=$((host_after - host)) peer=$((peer_after - peer))
        echo "$((command + host + peer)) $command $host $peer $duration" >> "$scratch/changes$n"
    done
done
for n in "${cases[@]}"; do wait_for "peer$n" $((case_seals[n] + 1 + rounds)); done

# Earlier versions have no --limit, and list all events.
limit=()
if "$djdns" page history --help | grep -q -- --limit; then limit=(--limit 200); fi
for ((round = 0; round < 7; round++)); do
    for n in "${cases[@]}"; do
        read -r host _ command _ host_after _ <<< "$(used "$n") $(timed "$n" page history bench "${limit[@]}") $(used "$n")"
        echo $((command + host_after - host)) >> "$scratch/history$n"
    done
done

for n in "${cases[@]}"; do before[n]=$(used "$n"); done
sleep "$quiet"
for n in "${cases[@]}"; do
    read -r host _ host_after _ <<< "${before[n]} $(used "$n")"
    echo $((host_after - host)) > "$scratch/quiet$n"
done

# Prints the row $1 from the column $3 of the files $2.
row() {
    for n in "${cases[@]}"; do cut -d ' ' -f "$3" "$scratch/$2$n" | median; done | xargs \
        | awk -v what="$1" '{
            printf "%-36s %12.2f %12.2f %6.2f %12.2f %12.2f %6.2f\n", what, $1 / 1000, $2 / 1000, $2 / $1, $3 / 1000, $4 / 1000, $4 / $3
        }'
}
printf '%-36s %12s %12s %6s %12s %12s %6s\n' "milliseconds" "${seals[@]/%/ seals}" ratio "${pages[@]/%/ pages}" ratio
row "processor time of a change" changes 1
row "  of the command" changes 2
row "  of the host" changes 3
row "  of the peer" changes 4
row "duration of the command" changes 5
row "processor time of page history" history 1
[ "$quiet" -eq 0 ] || row "processor time of a quiet host, $quiet s" quiet 1
