#!/usr/bin/env bash
# Measures the disk space of a claimed name that changes again and again, on its owner and on a host of the page above it.
#
#     benches/history.sh                    1,000,000 updates of 20 names
#     UPDATES=100000 benches/history.sh
#     HOST=path/to/djdns benches/history.sh     the host runs another version
#
# It prints the peak and the final size of each page's directory. Then the host fetches the page again from the short log,
# and has to keep the name without the owner. Everything uses loopback in a network namespace. Needs python3 and dig.
. "$(dirname "$0")/common.sh"

updates=${UPDATES:-1000000}
part=20000

need python3 dig ip unshare awk
need_djdns
in_own_namespace "$@"
make_scratch

program() { [ "$1" = owner ] && echo "$djdns" || echo "${HOST:-$djdns}"; }
on() { env -i HOME="$scratch/$1" "$(program "$1")" "${@:2}"; }

# start MACHINE NUMBER PEER-NUMBER
start() {
    mkdir -p "$scratch/$1/.config/djdns"
    printf '[peers]\nlan = false\nport-mapping = false\ndht = "off"\n' > "$scratch/$1/.config/djdns/djdns.toml"
    env -i HOME="$scratch/$1" "$(program "$1")" serve --dns "127.0.0.1:2532$2" --http off --upstream 127.0.0.1:9 --listen "127.0.0.1:3142$2" \
        --peer "127.0.0.1:3142$3" > "$scratch/$1.log" 2>&1 &
    retry grep -q 'answers DNS' "$scratch/$1.log"
}

retry() {
    for _ in $(seq 600); do
        "$@" > /dev/null 2>&1 && return
        sleep 0.1
    done
    fail "\`$*\` does not succeed"
}

field() { python3 -c 'import json, sys; print(json.load(sys.stdin)[sys.argv[1]])' "$1"; }
stop() { kill "$(on "$1" status --json | field daemon)"; }
address() { dig @127.0.0.1 -p "2532$1" +short n19.home.bench A; }
agree() { [ -n "$(address 1)" ] && [ "$(address 0)" = "$(address 1)" ]; }
size() { du -sb "$scratch/$1/.local/share/djdns/pages/$name" 2> /dev/null | cut -f1; }

start owner 0 1
start host 1 0
on host key new ann > /dev/null 2>&1
page=$(on host page create bench --participant ann --param seal_interval=1 -q)
on host page join bench "$page" > /dev/null 2>&1
on host host bench > /dev/null 2>&1
on owner page join bench "$page" > /dev/null 2>&1
on owner key new ben > /dev/null 2>&1
request=$(on owner name claim home.bench -q)
retry on host propose bench --from-request "$request"
retry on owner name secret home.bench
on owner name secret home.bench > "$scratch/secret" 2> /dev/null
name=$(on owner page show home.bench --json | field page_id)
id=$(awk '$1 == "id" { print $2 }' "$scratch/secret")
secret=$(awk '$1 == "secret" { print $2 }' "$scratch/secret")

while sleep 0.2; do echo "$(size owner || true) $(size host || true)"; done > "$scratch/sizes" &
sampler=$!
for ((sent = 0; sent < updates; sent += part)); do
    ZONE=home.bench FIRST=$sent python3 -B benches/updates.py 25320 "$id" "$secret" "$part" 20 20 3600 > /dev/null
done
retry agree
last=$(address 0)
kill "$sampler"
awk '$1 > owner { owner = $1 } $2 > host { host = $2 } END {
    printf "%-6s %8s %8s\n", "MB", "peak", "end"
    printf "%-6s %8.1f %8.1f\n%-6s %8.1f %8.1f\n", "owner", owner / 1e6, $1 / 1e6, "host", host / 1e6, $2 / 1e6
}' "$scratch/sizes"
du -sm "$scratch"/{owner,host}/.local/share/djdns | awk '{ print "data directory of the " (NR == 1 ? "owner" : "host") ": " $1 " MiB" }'
on host page forget "$name" --yes > /dev/null 2>&1
retry agree
stop owner
sleep 5
[ "$(address 1)" = "$last" ] || fail "the host has lost the name"
on host page verify "$name" --full > /dev/null || fail "the host's copy does not verify"
stop host
