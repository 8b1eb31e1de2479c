# shellcheck shell=bash
# Functions that the benchmark scripts share. They load it with `. "$(dirname "$0")/common.sh"`.
#
# It changes to the root of the repository. `djdns` is the measured program.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

export PATH="$PATH:/usr/sbin:/sbin"
djdns=${DJDNS:-target/release/djdns}

fail() { printf '%s: %s\n' "$0" "$*" >&2; exit 1; }

# Fails if one of these programs is missing.
need() {
    local tool missing=() packages=()
    for tool in "$@"; do
        command -v "$tool" > /dev/null && continue
        missing+=("$tool")
        case $tool in
            cargo) fail "cargo is missing: install Rust, or have it in PATH" ;;
            awk) packages+=(mawk) ;;
            dig) packages+=(bind9-dnsutils) ;;
            dnssec-signzone) packages+=(bind9-utils) ;;
            h2load) packages+=(nghttp2-client) ;;
            ip | tc) packages+=(iproute2) ;;
            kdig) packages+=(knot-dnsutils) ;;
            knotc | knotd) packages+=(knot) ;;
            named) packages+=(bind9) ;;
            pdns_server) packages+=(pdns-server pdns-backend-bind) ;;
            taskset | unshare) packages+=(util-linux) ;;
            *) packages+=("$tool") ;;
        esac
    done
    [ ${#missing[@]} -eq 0 ] ||
        fail "missing: ${missing[*]}. On Debian: sudo apt install$(printf '%s\n' "${packages[@]}" | sort -u | xargs printf ' %s')"
}

# Builds the benchmark $1 and prints the path of its program. Further arguments go to cargo.
built() {
    cargo bench --no-run --bench "$@" 2>&1 | sed -n 's/.*Executable.*(\(.*\)).*/\1/p' | tail -n 1 || true
}

need_djdns() { [ -x "$djdns" ] || fail "$djdns is missing: cargo build --release"; }

# Builds the load generator, benches/load, and sets `answers` to its path. It does not depend on the library.
need_answers() {
    if [ -z "${ANSWERS:-}" ]; then
        need cargo
        cargo build --quiet --release --locked --manifest-path benches/load/Cargo.toml --target-dir target/load
        export ANSWERS=$PWD/target/load/release/load
    fi
    answers=$ANSWERS
}

# Sets CHANGE_COST to the program that makes data directories with many seals. It shares the library of `cargo test`.
need_histories() {
    [ -n "${CHANGE_COST:-}" ] || need cargo
    export CHANGE_COST=${CHANGE_COST:-$(built change_cost --profile dev)}
    [ -x "$CHANGE_COST" ] || fail "benches/change_cost.rs does not build: see cargo build --bench change_cost"
}

# Runs the script again in a network namespace of its own, for which it needs root or user namespaces.
in_own_namespace() {
    if [ -z "${DJDNS_BENCH_NAMESPACE:-}" ]; then
        local user=()
        [ "$(id -u)" -eq 0 ] || user=(--map-root-user)
        exec env DJDNS_BENCH_NAMESPACE=1 unshare "${user[@]}" --net "$0" "$@"
    fi
    ip link set lo up
}

# Creates the directory `scratch`. At exit all started programs are stopped and it is removed.
make_scratch() {
    scratch=$(mktemp -d)
    trap clean_up EXIT
    trap 'exit 130' INT TERM
}
clean_up() {
    local running
    running=$(jobs -p)
    # shellcheck disable=SC2086 # several numbers
    [ -z "$running" ] || kill $running 2>/dev/null || true
    wait 2>/dev/null || true
    rm -rf "$scratch"
}

# Retries a command for up to 30 s.
eventually() {
    for _ in $(seq 300); do
        "$@" > "$scratch/said" 2>&1 && return
        sleep 0.1
    done
    fail "$*: $(cat "$scratch/said")"
}

now_us() { local t=$EPOCHREALTIME; printf '%s' "${t/[.,]/}"; }

median() { sort -n | awk '{ v[NR] = $1 } END { m = int((NR + 1) / 2); print NR % 2 ? v[m] : (v[m] + v[m + 1]) / 2 }'; }

# The address of name number $1.
address() { printf '10.%d.%d.%d' $(($1 / 65536 % 256)) $(($1 / 256 % 256)) $(($1 % 256)); }

# Prints the zone `bench.` with $1 names as the source of a page.
page_zone() {
    awk -v names="$1" 'BEGIN {
        print "$ORIGIN bench.\n$TTL 3600"
        for (i = 1; i <= names; i++)
            printf "n%07d A 10.%d.%d.%d\n", i, int(i / 65536) % 256, int(i / 256) % 256, i % 256
    }'
}

# Prints the zone in the file $1 for other servers, with the SOA and NS that a page adds itself.
whole_zone() {
    printf 'bench. 3600 SOA ns.bench. host.bench. 1 3600 600 86400 60\n'
    printf 'bench. 3600 NS ns.bench.\nns.bench. 3600 A 127.0.0.1\n'
    cat "$1"
}

# Runs a command with the home directory $1.
at_home() {
    local home=$1
    shift
    env HOME="$home" XDG_CONFIG_HOME="$home/config" XDG_DATA_HOME="$home/share" "$@" < /dev/null
}

# Runs djdns with the home directory $1.
own() {
    local home=$1
    shift
    at_home "$home" "$djdns" --data-dir "$home/data" "$@"
}

# Creates and trusts the page `bench.` in the home $1 from the file $2, with further options. Sets `page` to
# its id.
found() {
    local home=$1 zone=$2
    shift 2
    mkdir -p "$home/data"
    own "$home" key new bench > /dev/null
    page=$(own "$home" page create bench --participant bench --zone "$zone" "$@" 2> "$home/log" | head -n 1)
    [ -n "$page" ] || fail "the page was not founded: $(cat "$home/log")"
    own "$home" page join bench "$page" > /dev/null
}

# Starts a program on the cores $1 with its output in the file $2. Sets `server` to its process id.
start_on() {
    taskset -c "$1" "${@:3}" > "$2" 2>&1 < /dev/null &
    server=$!
}

# Starts djdns with the home $2 in the same way.
serve_on() {
    local cores=$1 home=$2
    shift 2
    # Without a subshell, so that `server` is the process of djdns.
    HOME=$home XDG_CONFIG_HOME=$home/config XDG_DATA_HOME=$home/share start_on "$cores" "$home/djdns.log" \
        "$djdns" --data-dir "$home/data" "$@"
}

# Options of `serve` that disable peers and HTTP, and ask no resolver.
alone=(--listen off --http off --upstream 127.0.0.1:9)

# Configures NSD at port $1 for the zone $2 in the file `zone`. $3 has further server options.
write_nsd() {
    cat > "$scratch/nsd.conf" <<CONF
server:
    ip-address: 127.0.0.1@$1
    username: ""
    zonesdir: "$scratch"
    xfrdir: "$scratch"
    xfrdfile: "$scratch/xfrd"
    zonelistfile: "$scratch/zones"
    pidfile: "$scratch/nsd.pid"
    server-count: 1
    rrl-ratelimit: 0
    ${3:-}
remote-control:
    control-enable: no
zone:
    name: $2
    zonefile: "$scratch/zone"
CONF
}

# Configures Knot at port $2 with its files in the directory $1. $3 is the rest of its configuration.
write_knot() {
    mkdir -p "$1"
    cat > "$1/knot.conf" <<CONF
server:
    rundir: "$1"
    listen: 127.0.0.1@$2
    udp-workers: 1
    tcp-workers: 1
    background-workers: 1
log:
  - target: "$1/log"
    any: warning
database:
    storage: "$1"
$3
CONF
}

# Configures Unbound with one thread. It validates only if `anchor` is set, as djdns does not by default. $1 has further
# server options, $2 the rest of its configuration.
write_unbound() {
    cat > "$scratch/unbound.conf" <<CONF
server:
    directory: "$scratch"
    chroot: ""
    username: ""
    pidfile: "$scratch/unbound.pid"
    use-syslog: no
    num-threads: 1
    module-config: "${anchor:+validator }iterator"
$1
remote-control:
    control-enable: no
$2
CONF
}

# Unbound's configuration for the zone `bench.` in the file `zone`.
unbound_zone() {
    cat <<CONF
auth-zone:
    name: "bench."
    zonefile: "$scratch/zone"
    for-upstream: no
    for-downstream: yes
    fallback-enabled: no
CONF
}
