#!/usr/bin/env bash
# Requests per second for a site's small and large files, compared with Caddy's file server. Then the first byte of a site that
# is not on this node yet.
#
#   ROUNDS=3 SECONDS_EACH=3 benches/sites.sh
#
# Both servers read the same folder and take turns, on loopback. wrk keeps its connections open, and shares the cores with the
# server. Each figure is a median. CPU time is the server's, for one request.
. "$(dirname "$0")/common.sh"
need ip unshare awk curl caddy wrk
need_djdns
in_own_namespace "$@"
make_scratch
rounds=${ROUNDS:-3}
seconds=${SECONDS_EACH:-3}

# Runs djdns for node $1.
own() { HOME=$scratch/$1 XDG_CONFIG_HOME='' XDG_DATA_HOME='' "$djdns" "${@:2}" < /dev/null; }

# Repeats a command until it succeeds, for at most 20 seconds.
await() {
    for _ in $(seq 200); do
        "$@" > /dev/null 2>&1 && return
        sleep 0.1
    done
    fail "no success: $*"
}

# Starts node $1 with these options, and sets `pid`.
node() {
    mkdir -p "$scratch/$1"
    HOME=$scratch/$1 XDG_CONFIG_HOME='' XDG_DATA_HOME='' "$djdns" serve --dns "127.0.0.1:640$1" --http off --content off \
        --web "127.0.0.1:805$1" --listen "127.0.0.1:650$1" --dht off --upstream 127.0.0.1:9 "${@:2}" \
        > "$scratch/$1/log" 2>&1 < /dev/null &
    pid=$!
    await grep -q '^try: ' "$scratch/$1/log"
}

cpu_ticks() { awk '{ print $14 + $15 }' "/proc/$1/stat"; }

# Prints requests per second and microseconds of CPU for process $1, at port $2, for file $3, with $4 connections.
load() {
    local before report
    before=$(cpu_ticks "$1")
    report=$(wrk -t 1 -c "$4" -d "${seconds}s" --timeout 10s -H 'Host: www.club.localhost' "http://127.0.0.1:$2/$3")
    ! grep -q 'Non-2xx\|Socket errors' <<< "$report" || fail "requests failed: $report"
    awk -v ticks=$(($(cpu_ticks "$1") - before)) -v hz="$(getconf CLK_TCK)" \
        '/requests in/ { count = $1 } /^Requests\/sec/ { print $2, ticks / hz * 1e6 / count }' <<< "$report"
}

mkdir "$scratch/site"
head -c 3072 /dev/urandom | base64 -w 0 > "$scratch/site/4KiB.html"
for size in 100KiB 10MiB 100MiB; do head -c "$size" /dev/urandom > "$scratch/site/$size.jpg"; done

node 1
publisher=$pid
own 1 key new ann -q > /dev/null
page=$(own 1 page create club --participant ann -q)
own 1 page join club "$page" -q > /dev/null
own 1 host club -q > /dev/null
own 1 site publish "$scratch/site" www.club -q > /dev/null
HOME=$scratch XDG_CONFIG_HOME='' XDG_DATA_HOME='' caddy file-server --root "$scratch/site" --listen 127.0.0.1:8050 > "$scratch/caddy" 2>&1 &
caddy=$!
await curl -fs http://127.0.0.1:8050/4KiB.html

printf 'Caddy %s\n%-12s %11s %11s %11s %6s %11s %11s\n' "$(caddy version | cut -d ' ' -f 1)" \
    file connections djdns/s Caddy/s ratio 'djdns us' 'Caddy us'
for case in 4KiB.html:32 100KiB.jpg:32 10MiB.jpg:4 100MiB.jpg:2; do
    file=${case%:*} connections=${case#*:}
    curl -fs "http://www.club.localhost:8051/$file" | cmp - "$scratch/site/$file" || fail "djdns serves other bytes for $file"
    for _ in $(seq "$rounds"); do
        load "$publisher" 8051 "$file" "$connections" >> "$scratch/$file.djdns"
        load "$caddy" 8050 "$file" "$connections" >> "$scratch/$file.caddy"
    done
    column() { cut -d ' ' -f "$2" "$scratch/$file.$1" | median; }
    awk -v file="${file%.*}" -v connections="$connections" -v ours="$(column djdns 1)" -v theirs="$(column caddy 1)" \
        -v our_cpu="$(column djdns 2)" -v their_cpu="$(column caddy 2)" \
        'BEGIN { printf "%-12s %11d %11.1f %11.1f %6.2f %11.0f %11.0f\n", file, connections, ours, theirs, ours / theirs, our_cpu, their_cpu }'
done

# Each visitor is a new node that follows the page, and has nothing of the site.
for visitor in 2 3 4 5 6; do
    node "$visitor" --peer 127.0.0.1:6501
    await own "$visitor" page join club "$page"
    await own "$visitor" open www.club --print
    for request in first again; do
        curl -fs -o /dev/null -w '%{time_starttransfer}\n' "http://www.club.localhost:805$visitor/4KiB.html" >> "$scratch/$request" ||
            fail "node $visitor does not get the site"
    done
    kill "$pid"
    wait "$pid" || true
done
milliseconds() { median < "$scratch/$1" | awk '{ printf "%.1f ms", $1 * 1000 }'; }
echo "first byte of a site that is not here yet: $(milliseconds first); of the next request: $(milliseconds again)"
