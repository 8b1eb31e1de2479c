#!/usr/bin/env bash
# Compares signed RFC 2136 updates per second with Knot and BIND. All three sync each update to disk before they respond.
#
#     benches/updates.sh                    three rounds of each, in alternation; medians and ratios
#     ROUNDS=5 SECONDS_EACH=5 benches/updates.sh
#
# updates.py sends UPDATES updates, for at most SECONDS_EACH, over UDP with HMAC-SHA256. Each replaces the address of a name:
#
#     1 client     each update has its own name, and is sent after the response to the last
#     16 clients   the same with 16 unanswered updates
#     1 name       one client changes one name again and again
#
# Each measurement starts a server with an empty zone. It has one core and the client another. Everything uses loopback in a
# network namespace, and a temporary directory, which must be on a disk (TMPDIR). Needs knot, bind9 and python3.
. "$(dirname "$0")/common.sh"

updates=${UPDATES:-15000}
rounds=${ROUNDS:-3}
seconds_max=${SECONDS_EACH:-2}
server_core=${SERVER_CORE:-0}
client_core=${CLIENT_CORE:-1}
port=25320

need knotd named python3 dig ip taskset unshare awk
need_djdns
in_own_namespace "$@"
make_scratch
[ "$(stat -f -c %T "$scratch")" != tmpfs ] || fail "$scratch is in memory: set TMPDIR to a directory on a disk"

start_djdns() {
    own "$1" name claim --page bench > /dev/null 2>&1
    own "$1" name secret bench > "$1/secret" 2> /dev/null
    id=$(awk '$1 == "id" { print $2 }' "$1/secret")
    secret=$(awk '$1 == "secret" { print $2 }' "$1/secret")
    serve_on "$server_core" "$1" serve --dns "127.0.0.1:$port" "${alone[@]}"
}

start_knot() {
    whole_zone /dev/null > "$1/zone"
    write_knot "$1" "$port" "key:
  - id: $id
    algorithm: hmac-sha256
    secret: $secret
acl:
  - id: update
    key: $id
    action: update
zone:
  - domain: bench.
    file: \"$1/zone\"
    zonefile-sync: -1
    acl: update"
    start_on "$server_core" "$1/out" knotd -c "$1/knot.conf"
}

start_bind() {
    whole_zone /dev/null > "$1/zone"
    cat > "$1/named.conf" <<CONF
options {
    directory "$1";
    pid-file none;
    session-keyfile none;
    listen-on port $port { 127.0.0.1; };
    listen-on-v6 { none; };
    recursion no;
    notify no;
    dnssec-validation no;
};
controls { };
logging { category default { null; }; };
key "$id" { algorithm hmac-sha256; secret "$secret"; };
zone "bench" { type primary; file "zone"; allow-update { key "$id"; }; };
CONF
    start_on "$server_core" "$1/out" named -f -n 1 -c "$1/named.conf"
}

ask() { dig @127.0.0.1 -p "$port" +short +tries=1 +time=1 "$@" | grep -v '^;'; }

# Appends the updates per second of the server $1 to the file $2. They change $3 names, and $4 are unanswered at a time.
measure() {
    local home=$scratch/$1
    mkdir "$home"
    "start_$1" "$home"
    for _ in $(seq 100); do
        ask bench SOA > /dev/null && break
        sleep 0.05
    done
    taskset -c "$client_core" python3 -B benches/updates.py "$port" "$id" "$secret" "$updates" "$3" "$4" "$seconds_max" >> "$2" \
        || fail "$1 did not accept every update"
    ask n0.bench A > /dev/null || fail "$1 does not serve the updates"
    kill "$server"
    wait "$server" || true
    rm -rf "$home"
}

printf '%-12s %8s %8s %8s %12s %12s\n' 'updates/s' djdns Knot BIND 'djdns/Knot' 'djdns/BIND'
for load in "1 client:$updates:1" "16 clients:$updates:16" "1 name:1:1"; do
    IFS=: read -r title names unanswered <<< "$load"
    rm -f "$scratch"/*.rates
    for _ in $(seq "$rounds"); do
        # djdns comes first, because the other servers take its secret.
        for name in djdns knot bind; do
            measure "$name" "$scratch/$name.rates" "$names" "$unanswered"
        done
    done
    for name in djdns knot bind; do median < "$scratch/$name.rates"; done | xargs |
        awk -v title="$title" '{ printf "%-12s %8d %8d %8d %12.2f %12.2f\n", title, $1, $2, $3, $1 / $2, $1 / $3 }'
done
