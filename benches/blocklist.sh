#!/usr/bin/env bash
# Compares djdns with other filtering resolvers, each with the same list of a million names.
#
#     benches/blocklist.sh                  three rounds of each part, in alternation; about four minutes
#     NAMES=100000 ROUNDS=1 SECONDS_EACH=1 benches/blocklist.sh
#     WHAT='rates refresh' PEERS=unbound benches/blocklist.sh
#
# start     The time from the start to the first blocked answer, and the memory of the list. That is the resident memory
#           with mapped pages after a run of queries, minus that of the same server without a list. `djdns` starts from its
#           stored list, and `djdns-first` has to download and compile it.
# rates     Blocked and cached answers per second, beside Unbound and the bare loop of benches/load.
# refresh   Lost queries and the p99 at 5,000 queries a second, while `djdns block update` loads a changed list five times,
#           beside an idle daemon. A wrong answer ends the run. Also the memory of the list after five refreshes.
#
# The names are random, and have two to four labels. Each blocks the names below it too, except in the policy zone of Knot
# Resolver and PowerDNS Recursor, which would need twice the records for that. All servers forward to one NSD.
#
# The server has one core and the load generator another. Needs root or user namespaces, ip, python3, dig, dnsperf, nsd and
# unbound. The other peers are skipped if they are missing (Debian packages dnsmasq-base, smartdns, knot-resolver, pdns-recursor).
# shellcheck source=benches/common.sh
. "$(dirname "$0")/common.sh"

names=${NAMES:-1000000}
rounds=${ROUNDS:-3}
each=${SECONDS_EACH:-3}
what=${WHAT:-start rates refresh}
server_core=${SERVER_CORE:-0}
client_core=${CLIENT_CORE:-1}
# The load generator asks for this many names that begin with `n`, and as many with `x`.
asked=10000

need awk chrt dig dnsperf ip nsd python3 taskset unbound unshare
need_djdns
need_answers
[ "$names" -gt $((2 * asked)) ] || fail "NAMES must be more than $((2 * asked))"
in_own_namespace "$@"
make_scratch

peers=()
for peer in ${PEERS:-unbound dnsmasq smartdns kresd pdns_recursor}; do
    if command -v "$peer" > /dev/null; then peers+=("$peer"); else echo "$peer is not installed, and is skipped"; fi
done
upstream_port=5300 web_port=8000
declare -A ports=([djdns]=5301 [unbound]=5302 [dnsmasq]=5303 [smartdns]=5304 [kresd]=5305 [pdns_recursor]=5306 [bare]=5307)

# Prints the names that the load generator asks for in the zone $1.
asked_names() {
    awk -v zone="$1" -v count="$asked" 'BEGIN { for (i = 1; i <= count; i++) printf "n%07d.%s\nx%07d.%s\n", i, zone, i, zone }'
}

# The last name of the list shows that all of it is loaded.
{
    asked_names ads.bench
    awk -v count="$((names - 2 * asked - 1))" '
        function label(letters,    text) {
            while (letters-- > 0) text = text substr("abcdefghijklmnopqrstuvwxyz0123456789", 1 + int(rand() * 36), 1)
            return text
        }
        BEGIN {
            srand(1)
            split("com com com net org xyz de io", tops)
            for (i = 0; i < count; i++) {
                name = label(7 + int(rand() * 8)) "." tops[1 + i % 8]
                if (i % 5 < 3) name = label(3 + int(rand() * 5)) "." name
                if (i % 5 < 1) name = label(3 + int(rand() * 5)) "." name
                print name
            }
        }'
    echo last.probe.bench
} > "$scratch/full.names"
: > "$scratch/none.names"
asked_names ads.bench | sed 's/$/ A/' > "$scratch/blocked.queries"
asked_names cdn.bench | sed 's/$/ A/' > "$scratch/cached.queries"
head -n 1000 "$scratch/cached.queries" > "$scratch/few.queries"

# Each server gets the list in its own format, and an empty one for comparison.
mkdir "$scratch/web"
awk '{ print "||" $0 "^" }' "$scratch/full.names" > "$scratch/web/list.txt"
printf '[block]\nlists = ["http://127.0.0.1:%d/list.txt"]\n' "$web_port" > "$scratch/full.toml"
: > "$scratch/none.toml"
for list in full none; do
    awk '{ print "local-zone: \"" $0 ".\" always_null" }' "$scratch/$list.names" > "$scratch/$list.unbound"
    awk '{ print "local=/" $0 "/" }' "$scratch/$list.names" > "$scratch/$list.dnsmasq"
    awk 'BEGIN { print "$ORIGIN rpz.\n$TTL 60\n@ SOA ns.bench. host.bench. 1 3600 600 86400 60" } { print $0 " CNAME ." }' \
        "$scratch/$list.names" > "$scratch/$list.rpz"
done

# The upstream has an address for each probe, so a probe without one was blocked.
{
    printf '%s\n' "\$TTL 86400" '@ SOA ns host 1 3600 600 86400 3600' '@ NS ns' 'ns A 127.0.0.1' '*.probe A 192.0.2.1'
    asked_names cdn | sed -n 's/^n.*/& A 192.0.2.1/p'
} > "$scratch/zone"
write_nsd "$upstream_port" bench. 'database: ""'
start_on "$client_core" "$scratch/nsd.log" nsd -d -c "$scratch/nsd.conf"
# The web server and the commands have the lowest priority, because only the daemon's own work should delay answers.
start_on "$server_core" "$scratch/web.log" chrt --idle 0 python3 -u -m http.server --bind 127.0.0.1 --directory "$scratch/web" "$web_port"
eventually grep Serving "$scratch/web.log"
eventually dig -p "$upstream_port" @127.0.0.1 bench. SOA

# Starts the server $1 with the list $2, which is `full` or `none`. Sets `server` to its process id.
launch() {
    local port=${ports[$1]} list=$scratch/$2 conf=$scratch/$1.conf command
    case $1 in
        djdns)
            mkdir -p "$list.home"
            command=(env HOME="$list.home" XDG_CONFIG_HOME="$list.home/config" XDG_DATA_HOME="$list.home/share"
                "$djdns" --data-dir "$list.home/data" --config "$list.toml" serve --listen off --http off
                --dns "127.0.0.1:$port" --upstream "127.0.0.1:$upstream_port")
            ;;
        unbound)
            write_unbound "    interface: 127.0.0.1@$port
    do-not-query-localhost: no
    do-ip6: no
    msg-cache-size: 64m
    rrset-cache-size: 64m
    so-rcvbuf: 1m
    include: $list.unbound" "forward-zone:
    name: \".\"
    forward-addr: 127.0.0.1@$upstream_port"
            command=(unbound -d -c "$conf")
            ;;
        dnsmasq)
            command=(dnsmasq --no-daemon --conf-file="$list.dnsmasq" --port="$port" --listen-address=127.0.0.1 --bind-interfaces
                --no-resolv --no-hosts --server="127.0.0.1#$upstream_port" --cache-size=10000)
            ;;
        smartdns)
            printf '%s\n' "bind 127.0.0.1:$port" "server 127.0.0.1:$upstream_port" 'speed-check-mode none' 'cache-persist no' \
                "log-file $scratch/smartdns.own.log" "domain-set -name ads -type list -file $list.names" \
                'address /domain-set:ads/0.0.0.0' > "$conf"
            command=(smartdns -f -p - -c "$conf")
            ;;
        kresd)
            printf '%s\n' "net.listen('127.0.0.1', $port)" "trust_anchors.remove('.')" 'cache.size = 10 * MB' \
                "policy.add(policy.rpz(policy.DENY, '$list.rpz', false))" \
                "policy.add(policy.all(policy.STUB('127.0.0.1@$upstream_port')))" > "$conf"
            command=(kresd --noninteractive --config "$conf" "$(mktemp -d -p "$scratch")")
            ;;
        pdns_recursor)
            echo "rpzFile('$list.rpz')" > "$conf"
            command=(pdns_recursor --config-dir="$scratch" --socket-dir="$scratch" --local-address="127.0.0.1:$port" --threads=1
                --forward-zones-recurse=".=127.0.0.1:$upstream_port" --dnssec=off --security-poll-suffix= --lua-config-file="$conf")
            ;;
        *) fail "there is no peer \`$1\`" ;;
    esac
    start_on "$server_core" "$scratch/$1.log" "${command[@]}"
}

stop() { kill "$1"; wait "$1" || true; }

# Waits until the response of the server $1 for the name $2 matches the pattern $3.
await() {
    local until=$((SECONDS + 300))
    until [[ $(taskset -c "$client_core" dig +tries=1 +time=1 -p "${ports[$1]}" @127.0.0.1 "$2") =~ $3 ]]; do
        [[ -e /proc/$server && $SECONDS -lt $until ]] || fail "$1 does not answer $2 with $3: $(tail -n 3 "$scratch/$1.log")"
        sleep 0.005
    done
}
await_blocked() { await "$1" "$2" 'NXDOMAIN|A.0\.0\.0\.0'; }
await_forwarded() { await "$1" other.probe.bench '192\.0\.2\.1'; }

# Asks the server $1 for each name of the queries $2, until none is lost.
ask_all() {
    local said
    for _ in 1 2 3 4 5; do
        said=$(taskset -c "$client_core" dnsperf -s 127.0.0.1 -p "${ports[$1]}" -d "$scratch/$2.queries" -n 1 -q 20 -t 2 2>&1)
        [[ ! $said =~ Queries\ lost:\ +0\  ]] || return 0
    done
    fail "$1 loses queries: $said"
}

resident_kib() { awk '/^Rss:/ { print $2 }' "/proc/$server/smaps_rollup"; }

# Measures the memory of the server $1 without a list.
declare -A base_kib
measure_base() {
    launch "$1" none
    await_forwarded "$1"
    ask_all "$1" few
    base_kib[$1]=$(resident_kib)
    stop "$server"
}

# Prints the MiB that the running server $1 has for its list.
list_mib() {
    await_forwarded "$1"
    ask_all "$1" few
    ask_all "$1" blocked
    awk -v kib="$(($(resident_kib) - base_kib[$1]))" 'BEGIN { printf "%.1f", kib / 1024 }'
}

# Figures are collected in files, one line for each round.
record() { echo "$2" >> "$scratch/$1.figures"; }
figure() { median < "$scratch/$1.figures"; }
divide() { awk -v a="$1" -v b="$2" 'BEGIN { printf "%.3f", a / b }'; }

measure_starts() {
    local round name program started ms mib
    for program in djdns "${peers[@]}"; do measure_base "$program"; done
    for ((round = 1; round <= rounds; round++)); do
        rm -rf "$scratch/full.home"
        for name in djdns-first djdns "${peers[@]}"; do
            program=${name%-first}
            started=$(now_us)
            launch "$program" full
            await_blocked "$program" last.probe.bench
            ms=$((($(now_us) - started) / 1000))
            mib=$(list_mib "$program")
            stop "$server"
            record "start.$name" "$ms"
            record "memory.$name" "$mib"
            echo "round $round, $name: first blocked answer after $ms ms, $mib MiB for the list"
        done
    done

    for name in djdns-first djdns "${peers[@]}"; do
        echo "$name, medians: $(figure "start.$name") ms, $(figure "memory.$name") MiB"
    done
    local kind best peer
    for kind in start memory; do
        read -r best peer < <(for peer in "${peers[@]}"; do echo "$(figure "$kind.$peer") $peer"; done | sort -n)
        for name in djdns-first djdns; do
            echo "$kind, $name / $peer, the best peer (less is better): $(divide "$(figure "$kind.$name")" "$best")"
        done
    done
}

# The zone of the blocked or of the cached names.
declare -A zones=([blocked]=ads.bench [cached]=cdn.bench)

# Starts the server $1 with the list, and fills its cache.
launch_warm() {
    launch "$1" full
    await_blocked "$1" last.probe.bench
    await_forwarded "$1"
    ask_all "$1" cached
}

measure_rates() {
    local running=() round kind name said
    local -A rate
    for name in djdns unbound; do
        launch_warm "$name"
        running+=("$server")
    done
    start_on "$server_core" "$scratch/bare.log" "$answers" bare "127.0.0.1:${ports[bare]}"
    running+=("$server")
    await_forwarded bare

    for ((round = 1; round <= rounds; round++)); do
        for kind in blocked cached; do
            for name in unbound djdns bare; do
                said=$(LOAD_ZONE=${zones[$kind]} taskset -c "$client_core" "$answers" peak "127.0.0.1:${ports[$name]}" "$asked" "$each")
                rate[$name]=$(awk '{ if ($2 > $4 / 1000 || $3 > 0) exit 1; print $1 }' <<< "$said") ||
                    fail "answers of $name are missing or wrong: $said"
            done
            record "$kind.unbound" "$(divide "${rate[djdns]}" "${rate[unbound]}")"
            record "$kind.bare" "$(divide "${rate[djdns]}" "${rate[bare]}")"
            echo "round $round, $kind: unbound ${rate[unbound]}/s, djdns ${rate[djdns]}/s, bare loop ${rate[bare]}/s"
        done
    done
    for name in "${running[@]}"; do stop "$name"; done
    for kind in blocked cached; do
        for name in unbound bare; do
            echo "$kind answers per second, djdns / $name (more is better): $(figure "$kind.$name")"
        done
    done
}

# Adds a name to the list and loads it, five times. The web server's dates count whole seconds, so each version gets a later one.
refresh() {
    for _ in 1 2 3 4 5; do
        local modified
        modified=$(stat -c %Y "$scratch/web/list.txt")
        echo "||v$modified.probe.bench^" >> "$scratch/web/list.txt"
        touch -d "@$((modified + 1))" "$scratch/web/list.txt"
        own "$scratch/full.home" --config "$scratch/full.toml" block update || return
    done
}
export -f refresh own at_home
export djdns scratch

# Prints p50, p99, p99.9, the maximum, and the numbers of queries and of lost ones, for names of the kind $1 during the command $2.
during() {
    LOAD_ZONE=${zones[$1]} taskset -c "$client_core" "$answers" during "127.0.0.1:${ports[djdns]}" "$asked" \
        chrt --idle 0 taskset -c "$server_core" bash -c "$2" 2> "$scratch/errors" || fail "$(tail "$scratch/errors")"
}

measure_refreshes() {
    local round kind idle busy lost=0 mib
    touch -d yesterday "$scratch/web/list.txt"
    rm -rf "$scratch/full.home"

    # Memory comes first, because a full cache would count as a part of the list.
    measure_base djdns
    launch djdns full
    await_blocked djdns last.probe.bench
    refresh > /dev/null
    mib=$(list_mib djdns)
    ask_all djdns cached

    echo "p50, p99, p99.9 and the maximum in microseconds, and the numbers of queries and of lost ones"
    for ((round = 1; round <= rounds; round++)); do
        for kind in blocked cached; do
            idle=$(during "$kind" "sleep $each")
            busy=$(during "$kind" refresh)
            await_blocked djdns "$(tail -n 1 "$scratch/web/list.txt" | tr -d '|^')"
            echo "round $round, $kind: idle $idle   refresh $busy"
            record "p99.$kind" "$(awk '{ print $8 / $2 }' <<< "$idle $busy")"
            lost=$((lost + ${busy##* }))
        done
    done
    stop "$server"
    echo "queries lost during refreshes: $lost"
    for kind in blocked cached; do
        printf 'p99 of %s names, refresh / idle (less is better): %.2f\n' "$kind" "$(figure "p99.$kind")"
    done
    echo "memory of the list after five refreshes: $mib MiB"
}

echo "$names names, $rounds rounds, beside ${peers[*]}"
for part in $what; do
    case $part in
        start) measure_starts ;;
        rates) measure_rates ;;
        refresh) measure_refreshes ;;
        *) fail "WHAT can have start, rates and refresh" ;;
    esac
done
