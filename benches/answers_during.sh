#!/usr/bin/env bash
# Measures UDP answer times while a page of a million names is imported, or commands change a page up to a hundred times
# per second, and compares them with an idle daemon.
#
#     benches/answers_during.sh import
#     benches/answers_during.sh changes
#     NAMES=100000 ROUNDS=3 benches/answers_during.sh import
#
# Prints p50, p99, p99.9 and the maximum of both phases per round, and the median ratios of p99 and p99.9.
# The daemon has only one core, so its work competes with its answers. The load generator has another core. Both
# cores must be idle otherwise. This needs root, or user namespaces, ip (iproute2) and target/release/djdns.
. "$(dirname "$0")/common.sh"

what=${1:-}
case $what in
    import | changes) ;;
    *) echo "usage: $0 import|changes" >&2; exit 2 ;;
esac
need taskset ip unshare awk
need_djdns
need_answers
in_own_namespace "$@"
make_scratch

server_core=${SERVER_CORE:-0}
queried_names=10000
home=$scratch/node
page_zone "$queried_names" > "$scratch/zone"
if [ "$what" = import ]; then
    page_zone "${NAMES:-1000000}" | sed 1d > "$scratch/large"
    mkdir -p "$scratch/maker/data"
    imported=$(own "$scratch/maker" page create imported --participant demo:alice --zone "$scratch/large" -q 2> /dev/null)
    own "$scratch/maker" page export "$imported" --format bundle -q > "$scratch/bundle"
fi

idle() { sleep 4; }
import() { own "$home" page carry "$scratch/bundle" -q && own "$home" page join imported "$imported" -q; }
changes() {
    for n in $(seq 400); do
        sleep 0.01 &
        own "$home" set "$(printf 'n%07d.bench' "$n")" A 192.0.2.1 -q || return
        wait
    done
}
export -f idle import changes own at_home
export djdns home scratch imported

# The commands share the daemon's core with the lowest priority, because only the daemon's own work should delay answers.
during() {
    taskset -c "${CLIENT_CORE:-1}" "$answers" during 127.0.0.1:5300 "$queried_names" \
        chrt --idle 0 taskset -c "$server_core" bash -c "$1" 2> "$scratch/errors" || fail "$(tail "$scratch/errors")"
}

echo "p50, p99, p99.9 and the maximum in microseconds, and the numbers of queries and of lost ones"
for round in $(seq "${ROUNDS:-5}"); do
    found "$home" "$scratch/zone" --param open_operations_max=512 2> /dev/null
    serve_on "$server_core" "$home" serve --dns 127.0.0.1:5300 "${alone[@]}"
    eventually grep 'answers DNS' "$home/djdns.log"

    before=$(during idle)
    busy=$(during "$what")
    echo "round $round: idle $before   busy $busy"
    echo "$before $busy" >> "$scratch/rounds"

    kill "$server"
    wait "$server" || true
    rm -rf "$home"
done
printf 'p99 during the %s / idle, median: %.2f\n' "$what" "$(awk '{ print $8 / $2 }' "$scratch/rounds" | median)"
printf 'p99.9 during the %s / idle, median: %.2f\n' "$what" "$(awk '{ print $9 / $3 }' "$scratch/rounds" | median)"
