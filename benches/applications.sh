#!/usr/bin/env bash
# Small requests per second to a web application that another node shares, compared with Caddy's `reverse_proxy` twice in a row.
#
#   ROUNDS=5 SECONDS_EACH=3 WHAT='url port' AT_ONCE='1 32' benches/applications.sh
#
# wrk asks the visitor's gateway, which asks the sharing node by QUIC. `url` shares the application by its URL, so the sharing
# node is an HTTP proxy too. `port` shares its port. The two Caddy proxies use plain HTTP/1.1, without encryption.
#
# The application is a third Caddy that responds with 1 KiB. All programs share the cores, on loopback, and the two chains take
# turns. Each figure is a median. CPU time is that of both proxies of a chain, for one request.
. "$(dirname "$0")/common.sh"
need ip unshare awk curl caddy wrk
need_djdns
in_own_namespace "$@"
make_scratch
rounds=${ROUNDS:-5} seconds=${SECONDS_EACH:-3}

# Starts Caddy at the port $1 with the directive $2. Sets `pid`.
start_caddy() {
    printf '{\nadmin off\nauto_https off\n}\nhttp://:%s {\nbind 127.0.0.1\n%s\n}\n' "$1" "$2" > "$scratch/Caddyfile.$1"
    HOME=$scratch XDG_CONFIG_HOME='' XDG_DATA_HOME='' caddy run --adapter caddyfile --config "$scratch/Caddyfile.$1" \
        > "$scratch/caddy.$1" 2>&1 &
    pid=$!
    eventually curl -fs "http://127.0.0.1:$1/"
}

# Starts node $1 with these options. Sets `pid`.
node() {
    local home=$scratch/$1
    mkdir -p "$home/data"
    HOME=$home XDG_CONFIG_HOME=$home/config XDG_DATA_HOME=$home/share "$djdns" --data-dir "$home/data" serve \
        --dns "127.0.0.1:640$1" --http off --content off --web "127.0.0.1:805$1" --listen "127.0.0.1:650$1" --dht off \
        --upstream 127.0.0.1:9 "${@:2}" > "$home/log" 2>&1 < /dev/null &
    pid=$!
    eventually grep -q '^try: ' "$home/log"
}

# The CPU time of the processes in $1 so far, in clock ticks.
cpu_ticks() { for pid in $1; do cat "/proc/$pid/stat"; done | awk '{ ticks += $14 + $15 } END { print ticks }'; }

# Prints requests per second and microseconds of CPU for the processes in $1, at port $2, for the host $3, with $4 connections.
load() {
    local before report
    before=$(cpu_ticks "$1")
    report=$(wrk -t 1 -c "$4" -d "${seconds}s" --timeout 10s -H "Host: $3" "http://127.0.0.1:$2/")
    ! grep -q 'Non-2xx\|Socket errors' <<< "$report" || fail "requests failed: $report"
    awk -v ticks=$(($(cpu_ticks "$1") - before)) -v hz="$(getconf CLK_TCK)" \
        '/requests in/ { count = $1 } /^Requests\/sec/ { print $2, ticks / hz * 1e6 / count }' <<< "$report"
}

body=$(printf '%01024d' 0)
start_caddy 8096 "respond $body"
start_caddy 8097 'reverse_proxy 127.0.0.1:8096'
caddies=$pid
start_caddy 8098 'reverse_proxy 127.0.0.1:8097'
caddies+=" $pid"

# Node 1 shares the application. Node 2 is the visitor, and the node of the page's participant.
sharing=$scratch/1 visiting=$scratch/2
node 1
nodes=$pid
node 2 --peer 127.0.0.1:6501
nodes+=" $pid"
own "$visiting" key new ben > /dev/null 2>&1
page=$(own "$visiting" page create bench --participant ben -q)
own "$visiting" -q page join bench "$page" > /dev/null
own "$visiting" -q host bench > /dev/null
eventually own "$sharing" page join bench "$page"

printf 'Caddy %s\n%-6s %8s %11s %11s %6s %11s %11s\n' "$(caddy version | cut -d ' ' -f 1)" \
    shared 'at once' djdns/s Caddy/s ratio 'djdns us' 'Caddy us'
for kind in ${WHAT:-url port}; do
    case $kind in
        url) target=http://127.0.0.1:8096 ;;
        port) target=8096 ;;
        *) fail "WHAT has only url and port" ;;
    esac
    [[ $kind = port || $("$djdns" share --help) = *URL* ]] || fail "this version shares only ports: set WHAT=port"
    eventually own "$sharing" share "$target" --at "$kind.bench" --no-propose --json
    key=$(grep -o 'did:key:[[:alnum:]]*' "$scratch/said" | head -n 1)
    own "$visiting" -q set "$kind.bench" SERVICE "$key" > /dev/null
    host=$kind.bench.localhost:8052
    eventually curl -fs "http://$host/"
    [ "$(cat "$scratch/said")" = "$body" ] || fail "djdns serves other bytes"
    for at_once in ${AT_ONCE:-1 32}; do
        results=$scratch/$kind.$at_once
        for _ in $(seq "$rounds"); do
            load "$nodes" 8052 "$host" "$at_once" >> "$results.djdns"
            load "$caddies" 8098 "$host" "$at_once" >> "$results.caddy"
        done
        column() { cut -d ' ' -f "$2" "$results.$1" | median; }
        awk -v kind="$kind" -v at_once="$at_once" -v ours="$(column djdns 1)" -v theirs="$(column caddy 1)" \
            -v our_cpu="$(column djdns 2)" -v their_cpu="$(column caddy 2)" \
            'BEGIN { printf "%-6s %8d %11.1f %11.1f %6.2f %11.0f %11.0f\n", kind, at_once, ours, theirs, ours / theirs, our_cpu, their_cpu }'
    done
done
