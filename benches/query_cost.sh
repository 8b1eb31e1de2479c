#!/usr/bin/env bash
# Compares the processor time of a query from a page with NSD's and a bare loop's, under the load of dnsperf.
#
#     benches/query_cost.sh                 about three minutes; medians and ratios
#     RATES="1000 full" ROUNDS=9 SECONDS_EACH=2 benches/query_cost.sh
#     DEMO=1 benches/query_cost.sh          the names of the demonstration's `ff.ct`, from eight clients
#
# dnsperf asks for 10,000 names of one zone at random, one in ten absent, at each of the RATES. `full` is as fast as dnsperf
# can, which is slower than either server. Processor time is the sum over all threads and processes of a server, from
# /proc/PID/task/*/schedstat. NSD runs without its rate limit. The bare loop of benches/load gives every name the same
# address, and so shows what the system calls alone cost.
#
# The server has one core and dnsperf another. Everything uses loopback, high ports and a temporary directory. Needs nsd
# and dnsperf (Debian packages of the same names).
. "$(dirname "$0")/common.sh"

names=${NAMES:-10000}
rounds=${ROUNDS:-7}
each=${SECONDS_EACH:-3}
rates=${RATES:-1000 20000 full}
server_core=${SERVER_CORE:-0}
client_core=${CLIENT_CORE:-1}
port=${PORT:-25380}

need nsd dnsperf taskset awk
need_djdns
need_answers
make_scratch

declare -A at=([nsd]=$port [djdns]=$((port + 1)) [bare]=$((port + 2))) process

start_djdns() {
    serve_on "$server_core" "$scratch" serve --dns "127.0.0.1:${at[djdns]}" "${alone[@]}"
    process[djdns]=$server
}

if [ -n "${DEMO:-}" ]; then
    # A daemon without pages serves the demonstration, in which `ff.ct` lies two links below the root.
    origin=ff.ct. clients=8
    start_djdns
    eventually grep -q 'answers DNS' "$scratch/djdns.log"
    own "$scratch" page export ff.ct 2> /dev/null > "$scratch/zone"
    awk '$4 == "A" || $4 == "AAAA" { print $1 ".ff.ct", $4 }' "$scratch/zone" | uniq > "$scratch/queries"
    echo "absent.ff.ct A" >> "$scratch/queries"
    names=$(cut -d ' ' -f 1 "$scratch/queries" | sort -u | wc -l)
else
    origin=bench. clients=1
    page_zone "$names" > "$scratch/page.zone"
    found "$scratch" "$scratch/page.zone"
    whole_zone "$scratch/page.zone" > "$scratch/zone"
    awk -v names="$names" 'BEGIN {
        srand(1)
        for (i = 1; i <= 10 * names; i++) printf "%s%07d.bench A\n", rand() < 0.1 ? "x" : "n", 1 + int(rand() * names)
    }' > "$scratch/queries"
    start_djdns
fi

write_nsd "$port" "$origin" $'database: ""\n    minimal-responses: yes'
start_on "$server_core" "$scratch/nsd.log" nsd -d -c "$scratch/nsd.conf"
process[nsd]=$server
start_on "$server_core" "$scratch/bare.log" "$answers" bare "127.0.0.1:${at[bare]}"
process[bare]=$server

# Prints the processor time of each thread of the process $1 and of its descendants, in nanoseconds.
thread_times() {
    local child
    cat /proc/"$1"/task/*/schedstat
    for child in $(cat /proc/"$1"/task/*/children); do thread_times "$child"; done
}
nanoseconds() { thread_times "$1" 2> /dev/null | awk '{ sum += $1 } END { printf "%.0f\n", sum }'; }

ask() { taskset -c "$client_core" dnsperf -s 127.0.0.1 -p "${at[$1]}" -d "$scratch/queries" -c "$clients" "${@:2}" 2>&1; }

# Prints the microseconds of processor time per query, and the queries per second, of the server $1 at the rate $2.
measure() {
    local before said limit=()
    [ "$2" = full ] || limit=(-Q "$2")
    before=$(nanoseconds "${process[$1]}")
    said=$(ask "$1" -l "$each" "${limit[@]}")
    awk -v who="$1" -v used=$(($(nanoseconds "${process[$1]}") - before)) '
        /Queries sent/ { sent = $3 } /Queries lost/ { lost = $3 } /Queries per second/ { rate = $4 }
        /Response codes/ { good = ($3 == "NOERROR" && (who == "bare" || $6 == "NXDOMAIN") && $4 + $7 == sent - lost) }
        END { if (!good || lost > sent / 1000) exit 1; print used / 1000 / sent, rate }
    ' <<< "$said" || fail "answers of $1 are missing or wrong: $said"
}

for who in "${!at[@]}"; do
    for ((try = 0; ; try++)); do
        ! grep -q 'NOERROR' <<< "$(ask "$who" -l 0.1 -Q 100 -t 0.2 || true)" || break
        [ "$try" -lt 50 ] || fail "$who does not answer: $(cat "$scratch/$who.log")"
    done
done

for ((round = 1; round <= rounds; round++)); do
    for rate in $rates; do
        for who in "${!at[@]}"; do measure "$who" "$rate" >> "$scratch/$rate-$who"; done
    done
done

# The median of an awk expression over the rounds at the rate $1. Columns 1 and 2 are NSD's, 3 and 4 those of djdns, 5 and 6 the
# bare loop's.
figure() { paste "$scratch/$1-nsd" "$scratch/$1-djdns" "$scratch/$1-bare" | awk "{ print $2 }" | median; }
echo "$names names, $rounds rounds of $each s, $(nsd -v 2>&1 | head -n 1)"
printf '%-8s %-29s %-31s %s\n' rate "µs per query: NSD, djdns" "queries per second: NSD, djdns" "µs of the bare loop, and / NSD"
for rate in $rates; do
    # shellcheck disable=SC2016 # for awk
    printf '%-8s %6.1f %6.1f  ratio %.2f    %7.0f %7.0f  ratio %.2f     %6.1f  ratio %.2f\n' "$rate" \
        "$(figure "$rate" '$1')" "$(figure "$rate" '$3')" "$(figure "$rate" '$3 / $1')" \
        "$(figure "$rate" '$2')" "$(figure "$rate" '$4')" "$(figure "$rate" '$4 / $2')" \
        "$(figure "$rate" '$5')" "$(figure "$rate" '$5 / $1')"
done
