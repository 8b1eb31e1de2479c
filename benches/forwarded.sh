#!/usr/bin/env bash
# Compares forwarded answers per second with Unbound, for cached names and for new ones.
#
#     benches/forwarded.sh                  five rounds of each, in alternation; medians and ratios
#     ROUNDS=7 SECONDS_EACH=10 benches/forwarded.sh
#     DNSSEC=1 benches/forwarded.sh         both validate, and the zone is signed with ALGORITHM [ECDSAP256SHA256]
#
# djdns and Unbound forward to the same NSD with 10,000 names. First, each is asked once for all names to fill
# its cache. Then dnsperf asks at random, with 200 unanswered queries. Every other round uses EDNS. dnsperf can
# be slower than djdns, so the load generator of benches/answers.sh asks as well (`peak`), and also asks its bare loop,
# which shows what the system calls alone allow. Finally, each round asks once for 7,000 new names, 20 at a time.
# `bench.` is in no page and is not a special name.
#
# The server has one core and everything else another. Everything uses loopback, high ports and a temporary
# directory. Needs nsd, unbound and dnsperf (Debian packages of the same names), and bind9-utils and dig for DNSSEC.
. "$(dirname "$0")/common.sh"

names=${NAMES:-10000}
rounds=${ROUNDS:-5}
each=${SECONDS_EACH:-5}
server_core=${SERVER_CORE:-0}
client_core=${CLIENT_CORE:-1}
port=${PORT:-25310}
new=${NEW_NAMES:-7000}

need nsd unbound dnsperf taskset awk
need_djdns
need_answers
make_scratch

# TTLs of a day, so that nothing expires during the measurement.
{
    printf 'bench. 86400 SOA ns.bench. host.bench. 1 3600 600 86400 3600\n'
    printf 'bench. 86400 NS ns.bench.\nns.bench. 86400 A 127.0.0.1\n'
    awk -v names="$names" 'BEGIN {
        for (i = 1; i <= names; i++)
            printf "n%07d.bench. 86400 A 10.%d.%d.%d\n", i, int(i / 65536), int(i / 256) % 256, i % 256
    }'
    awk -v names="$((new * rounds))" 'BEGIN {
        for (i = 0; i < names; i++) printf "new%07d.bench. 86400 A 192.0.2.%d\n", i, i % 256
    }'
} > "$scratch/zone"
awk -v names="$names" 'BEGIN {
    srand(1)
    for (i = 1; i <= 10 * names; i++) printf "n%07d.bench A\n", 1 + int(rand() * names)
}' > "$scratch/queries"
awk -v names="$names" 'BEGIN { for (i = 1; i <= names; i++) printf "n%07d.bench A\n", i }' \
    > "$scratch/every"

write_nsd "$port" bench. 'database: ""'

# Signs the zone $1 in the file $2 with new keys, and prints the file of its key-signing key.
sign() (
    cd "$scratch"
    dnssec-keygen -q -a "${ALGORITHM:-ECDSAP256SHA256}" "$1" > /dev/null
    dnssec-keygen -q -a "${ALGORITHM:-ECDSAP256SHA256}" -f KSK "$1" | sed "s|.*|$scratch/&.key|"
    dnssec-signzone -q -S -P -o "$1" -f "$2.signed" "$2" > /dev/null
    mv "$2.signed" "$2"
)
anchor=
touch "$scratch/djdns.toml"
if [ -n "${DNSSEC:-}" ]; then
    need dnssec-signzone dig
    key=$(sign bench. zone)
    {
        printf '$TTL 86400\n. SOA ns.bench. host.bench. 1 3600 600 86400 3600\n. NS ns.bench.\n'
        printf 'bench. NS ns.bench.\nns.bench. A 127.0.0.1\n'
        dnssec-dsfromkey -2 "$key"
    } > "$scratch/root"
    anchor=$(sign . root)
    printf 'zone:\n    name: "."\n    zonefile: "%s/root"\n' "$scratch" >> "$scratch/nsd.conf"
    printf 'dnssec = true\ntrust-anchor-file = "%s"\n' "$anchor" > "$scratch/djdns.toml"
fi

# Unbound's defaults, except for one thread, a sufficient cache, and validation only if djdns validates.
write_unbound "    interface: 127.0.0.1
    port: $((port + 1))
    do-not-query-localhost: no
    do-ip6: no
    msg-cache-size: 64m
    rrset-cache-size: 64m
    outgoing-range: 4096
    num-queries-per-thread: 2048
    so-rcvbuf: 1m
    ${anchor:+trust-anchor-file: $anchor}" "forward-zone:
    name: \".\"
    forward-addr: 127.0.0.1@$port"

perf() { taskset -c "$client_core" dnsperf -s 127.0.0.1 -p "$1" -d "$2" "${@:3}" 2>&1; }

# Asks for every name until no query is lost. All names are then cached.
warm() {
    local lost until=$((SECONDS + 60))
    while :; do
        lost=$(perf "$1" "$scratch/every" -n 1 -q 50 -t 1 | awk '/Queries lost/ { print $3 }' || true)
        [ "$lost" != 0 ] || return 0
        [ "$SECONDS" -lt "$until" ] || fail "port $1 does not answer: $(tail -qn 3 "$scratch"/*.log)"
        sleep 0.2
    done
}

# Names that are used only in round $1.
new_names() {
    awk -v from="$((($1 - 1) * new))" -v count="$new" \
        'BEGIN { for (i = from; i < from + count; i++) printf "new%07d.bench A\n", i }'
}

# Prints answers per second. Fails if answers are missing or wrong.
measure() {
    local said
    said=$(perf "$@")
    awk '
        /Queries lost/ { lost = $3 } /Queries sent/ { sent = $3 }
        /Response codes/ { good = ($4 == sent - lost) }
        /Queries per second/ { rate = $4 }
        END { if (!good || lost > sent / 1000) exit 1; print rate }
    ' <<< "$said" || fail "answers are missing or wrong: $said"
}

start_on "$client_core" "$scratch/nsd.log" nsd -d -c "$scratch/nsd.conf"
# A validator that starts before NSD remembers for a while that the root has no keys.
for ((tries = 0; ${#anchor} > 0; tries++)); do
    ! dig +short +time=1 -p "$port" @127.0.0.1 bench. SOA | grep -q '^ns' || break
    [ "$tries" -lt 100 ] || fail "NSD does not answer: $(tail -n 3 "$scratch/nsd.log")"
    sleep 0.2
done
start_on "$server_core" "$scratch/unbound.log" unbound -d -c "$scratch/unbound.conf"
serve_on "$server_core" "$scratch" --config "$scratch/djdns.toml" serve --listen off --http off \
    --dns "127.0.0.1:$((port + 2))" --upstream "127.0.0.1:$port"
start_on "$server_core" "$scratch/bare.log" "$answers" bare "127.0.0.1:$((port + 3))"

# Prints answers per second at the port $1 with the own load generator, for $2 seconds. One name in ten is absent.
peak() {
    local said
    said=$(taskset -c "$client_core" "$answers" peak "127.0.0.1:$1" "$names" "$2")
    awk '{ if ($2 > $4 / 1000 || $3 > 0) exit 1; print $1 }' <<< "$said" || fail "answers are missing or wrong: $said"
}
# The absent names are cached too.
awk -v names="$names" 'BEGIN { for (i = 1; i <= names; i++) printf "x%07d.bench A\n", i }' >> "$scratch/every"
warm "$((port + 1))"
warm "$((port + 2))"
for validator in ${anchor:+$((port + 1)) $((port + 2))}; do
    dig -p "$validator" @127.0.0.1 n0000001.bench | grep -q 'flags:.* ad' || fail "port $validator does not validate"
done

# Measures both servers with one kind of query. $1 is its name, and $2 the function that measures.
compare() {
    local kind=$1 how=$2 unbound ours
    shift 2
    unbound=$("$how" "$((port + 1))" "$@")
    ours=$("$how" "$((port + 2))" "$@")
    echo "$unbound" >> "$scratch/$kind.unbound"
    echo "$ours" >> "$scratch/$kind.djdns"
    awk -v ours="$ours" -v unbound="$unbound" 'BEGIN { print ours / unbound }' >> "$scratch/$kind.ratios"
    printf 'round %d, %s: unbound %.0f/s, djdns %.0f/s\n' "$round" "$kind" "$unbound" "$ours"
}

echo "$names names, $rounds rounds of $each s, ${anchor:+with validation, }$(unbound -V | head -n 1)"
for ((round = 1; round <= rounds; round++)); do
    edns=()
    [ $((round % 2)) -eq 0 ] || edns=(-e)
    compare cached measure "$scratch/queries" -l "$each" -q 200 "${edns[@]}"
    compare peak peak "$each"
    peak "$((port + 3))" "$each" >> "$scratch/peak.bare"
    new_names "$round" > "$scratch/new"
    compare new measure "$scratch/new" -n 1 -q 20 -t 2
done
for kind in cached peak new; do
    printf '%s, medians: unbound %.0f/s, djdns %.0f/s; djdns / unbound (more is better) %.2f\n' "$kind" \
        "$(median < "$scratch/$kind.unbound")" "$(median < "$scratch/$kind.djdns")" "$(median < "$scratch/$kind.ratios")"
done
printf 'bare loop, median: %.0f/s; djdns at its peak / bare (more is better) %.2f\n' "$(median < "$scratch/peak.bare")" \
    "$(paste "$scratch/peak.djdns" "$scratch/peak.bare" | awk '{ print $1 / $2 }' | median)"
