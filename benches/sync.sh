#!/usr/bin/env bash
# Measures the transfer of a page of a million names to another node, and of later changes. Compares them with
# Knot (AXFR, IXFR) and `git fetch` of the same zone as a file.
#
#     benches/sync.sh                    five rounds of each, in alternation; medians and ratios
#     NAMES=10000 ROUNDS=3 benches/sync.sh
#     WHAT=first benches/sync.sh         only the first sync. The deltas take minutes in each round
#
# First sync: the time from starting the second server without data until it answers for the last name. djdns
# checks every entry and the state root, and stores the page durably. Knot's AXFR checks nothing, and its
# secondary writes no zone file.
#
# Deltas: the bytes on the loopback in both directions, with headers, until the other side has a change of 1,
# 10 or 1000 entries. In djdns the change is proposed, approved and sealed on one node and followed live by
# the other. In Knot it is made with knotc and sent with NOTIFY and IXFR. In git the lines are changed,
# committed, and fetched from a `git daemon`. Each change is one step: a batch, a transaction, a commit.
# The 1000 entries are then changed twice more: `again` in the same way, and `open` with the vote held back until
# the other node has the proposal. Packets that the idle nodes exchange do not count for Knot and git.
#
# Turns: how often the direction of the data changes. Two are a round trip. TCP segments without data and QUIC
# packets that hold only an acknowledgement do not count.
#
# Live: the time from starting the command that changes one entry (`djdns set`, which signs, or `knotc`)
# until the other side answers dig with it.
#
# Everything runs in its own network namespace, so that only these bytes are counted. This needs root, or user
# namespaces. The sending servers have one core, the receiving ones the other. Needs knotd, knotc (Debian:
# knot), dig (bind9-dnsutils), git, ip (iproute2), perl, and target/release/djdns.
. "$(dirname "$0")/common.sh"

names=${NAMES:-1000000}
rounds=${ROUNDS:-5}
giving_core=${GIVING_CORE:-0}
taking_core=${TAKING_CORE:-1}
wait_seconds=${WAIT_SECONDS:-300}
parts=${WHAT:-all}
[[ $parts = all || $parts = first ]] || fail "WHAT is \`$parts\`, but has to be \`all\` or \`first\`"

need knotd knotc dig git ip perl taskset awk unshare
need_djdns
in_own_namespace "$@"

make_scratch

# Every byte is sent and received on the loopback. Received bytes count each of them once.
crossed() { awk '$1 == "lo:" { print $2 }' /proc/net/dev; }

# Waits until the server at port $1 answers with address $3 for name number $2.
wait_for() {
    local until=$((SECONDS + wait_seconds))
    until [ "$(dig +short +time=1 +tries=1 @127.0.0.1 -p "$1" "$(printf 'n%07d.bench.' "$2")" A \
        2>/dev/null)" = "$3" ]; do
        [ "$SECONDS" -lt "$until" ] || fail "port $1 does not say $3 for name $2 in $wait_seconds s"
        kill -0 "$server" 2>/dev/null || fail "a server ended: $(cat "$scratch"/*/*log | tail -n 3)"
        sleep 0.02
    done
}

stop() { kill "$1" && wait "$1" 2>/dev/null || true; }

# Knot's configuration on both sides. $1 is the directory, $2 has further options of the zone.
knot_zone() {
    cat <<CONF
remote:
  - id: giver
    address: 127.0.0.1@25311
  - id: taker
    address: 127.0.0.1@25312
acl:
  - id: all
    address: 127.0.0.1
    action: [transfer, notify]
zone:
  - domain: bench
    storage: "$1"
    acl: all
    zonefile-sync: -1
$2
CONF
}

knot_giver() {
    write_knot "$scratch/giver" 25311 "$(knot_zone "$scratch/giver" "    file: \"$scratch/knot.zone\"
    notify: taker
    journal-content: changes")"
    start_on "$giving_core" "$scratch/giver/said" knotd -c "$scratch/giver/knot.conf"
    wait_for 25311 "$names" "$(address "$names")"
}

knot_taker() {
    rm -rf "$scratch/taker"
    write_knot "$scratch/taker" 25312 "$(knot_zone "$scratch/taker" "    master: giver
    journal-content: changes")"
    start_on "$taking_core" "$scratch/taker/said" knotd -c "$scratch/taker/knot.conf"
    knot_taker=$server
    wait_for 25312 "$names" "$(address "$names")"
}

# Serves the home $1 on core $2 with DNS at port $3 and peers at the next port. Further options are added.
djdns_serve() {
    local home=$1 core=$2 port=$3
    shift 3
    serve_on "$core" "$home" --config "$scratch/djdns.toml" serve --dns "127.0.0.1:$port" \
        --listen "127.0.0.1:$((port + 1))" --http off --upstream 127.0.0.1:9 "$@"
}

djdns_giver() {
    local home=$scratch/founder
    found "$home" "$scratch/page.zone" --param seal_interval=1 --param open_operations_max=2000
    djdns_serve "$home" "$giving_core" 25321
    wait_for 25321 "$names" "$(address "$names")"
    own "$home" host bench > /dev/null
}

djdns_taker() {
    local home=$scratch/follower
    rm -rf "$home"
    mkdir -p "$home/data"
    djdns_serve "$home" "$taking_core" 25331 --peer 127.0.0.1:25322
    djdns_taker=$server
    until grep -qs "answers DNS" "$home/djdns.log"; do
        kill -0 "$djdns_taker" 2>/dev/null || fail "$(tail -n 3 "$home/djdns.log")"
        sleep 0.02
    done
    own "$home" page join bench "$page" > "$home/join" 2>&1 || fail "$(cat "$home/join")"
    wait_for 25331 "$names" "$(address "$names")"
}

# Counts turns until it gets SIGTERM, and prints their number and the bytes of other programs. A packet on the
# loopback appears twice.
cat > "$scratch/turns.pl" <<'PERL'
use strict;
use warnings;
my %gives = map { $_ => 1 } 25311, 25321, 25322, 25341;
my %takes = map { $_ => 1 } 25312, 25331, 25332;
socket(my $all, 17, 3, unpack('n', pack('S', 3))) or die "socket: $!";
setsockopt($all, 1, 20, pack('q q', 0, 100_000)) or die "setsockopt: $!";
my ($turns, $others, $last, $stop) = (0, 0, '', 0);
$SIG{TERM} = sub { $stop = 1 };
$| = 1;
open(my $ready, '>', $ARGV[0]) or die;
close $ready;
while (!$stop) {
    my $from = recv($all, my $frame, 65536, 0);
    next unless defined $from && unpack('x10 C', $from) != 4 && unpack('x12 n', $frame) == 0x800;
    my ($head, $length, $protocol) = (4 * (unpack('x14 C', $frame) & 15), unpack('x16 n x5 C', $frame));
    my ($source, $target) = unpack('x' . (14 + $head) . ' n n', $frame);
    if ($ARGV[1] !~ /^djdns/ && !grep { /^(25311|25312|25341)$/ } $source, $target) {
        $others += $length;
        next;
    }
    my $data = $length - $head - 8;
    $data = $length - $head - 4 * (unpack('x' . (26 + $head) . ' C', $frame) >> 4) if $protocol == 6;
    my $is_quic = $protocol == 17 && ($source == 25322 || $target == 25322);
    next if $data <= ($is_quic ? 48 : 0);
    my $way = $gives{$target} || $takes{$source} ? 'up' : $gives{$source} || $takes{$target} ? 'down' : next;
    $turns++ if $way ne $last;
    $last = $way;
}
print "$turns $others\n";
PERL

record() { printf '%s %s %s %s\n' "$1" "$2" "$3" "$4" >> "$scratch/results"; }

# Runs "$@" and records its time, transferred bytes and turns under the name $1.
measured() {
    local what=$1 started bytes took came counter turns others
    shift
    rm -f "$scratch/counts"
    perl "$scratch/turns.pl" "$scratch/counts" "$what" > "$scratch/turns" & counter=$!
    until [ -e "$scratch/counts" ]; do sleep 0.01; done
    started=$(now_us)
    bytes=$(crossed)
    "$@"
    took=$(($(now_us) - started))
    came=$(($(crossed) - bytes))
    kill "$counter"
    wait "$counter" || true
    read -r turns others < "$scratch/turns"
    record "$what" "$took" "$((came - others))" "$turns"
}

# Like `wait_for`, but over the servers' own sockets, which do not use the loopback.
knot_has() {
    local until=$((SECONDS + wait_seconds))
    until knotc -c "$scratch/taker/knot.conf" zone-read bench "$(printf 'n%07d' "$1")" A 2>/dev/null \
        | grep -q " $2\$"; do
        [ "$SECONDS" -lt "$until" ] || fail "Knot does not have $2 for name $1 in $wait_seconds s"
        sleep 0.02
    done
}

djdns_has() {
    local until=$((SECONDS + wait_seconds))
    until own "$scratch/follower" resolve "$(printf 'n%07d.bench.' "$1")" A 2>/dev/null \
        | grep -q " $2\$"; do
        [ "$SECONDS" -lt "$until" ] || fail "djdns does not have $2 for name $1 in $wait_seconds s"
        sleep 0.02
    done
}

# The address that this round gives to name number $1, with `network` as its first octet.
changed() { printf '%d.%d.%d.%d' "$network" $((round % 250)) $(($1 / 256 % 256)) $(($1 % 256)); }

knot_change() {
    local n
    {
        printf 'zone-begin bench\n'
        for ((n = $1; n < $1 + $2; n++)); do
            printf 'zone-unset bench n%07d A\nzone-set bench n%07d 3600 A %s\n' "$n" "$n" "$(changed "$n")"
        done
        printf 'zone-commit bench\n'
    } | knotc -c "$scratch/giver/knot.conf" > /dev/null
    knot_has "$(($1 + $2 - 1))" "$(changed "$(($1 + $2 - 1))")"
}

# Waits until the other side answers with the change. These bytes are not counted.
answers() {
    local port=$1 name to until=$((SECONDS + wait_seconds))
    name=$(printf 'n%07d.bench.' "$2")
    to=$(changed "$2")
    until [ "$(dig +short +time=1 +tries=1 @127.0.0.1 -p "$port" "$name" A 2>/dev/null)" = "$to" ]; do
        [ "$SECONDS" -lt "$until" ] || fail "port $port does not say $to for $name in $wait_seconds s"
    done
}

knot_live() {
    printf 'zone-begin bench\nzone-unset bench n%07d A\nzone-set bench n%07d 3600 A %s\nzone-commit bench\n' \
        "$1" "$1" "$(changed "$1")" | knotc -c "$scratch/giver/knot.conf" > /dev/null
    answers 25312 "$1"
}

djdns_live() {
    own "$scratch/founder" set "$(printf 'n%07d.bench' "$1")" A "$(changed "$1")" \
        > "$scratch/proposed" 2>&1 || fail "$(tail -n 3 "$scratch/proposed")"
    answers 25331 "$1"
}

height() { own "$1" page show bench --json | grep -o '"height":[0-9]*' | head -n 1 | cut -d : -f 2; }

# Changes the same names in the source file of the page.
edit_zone() {
    local n
    for ((n = $1; n < $1 + $2; n++)); do printf 'n%07d %s\n' "$n" "$(changed "$n")"; done > "$scratch/lines"
    awk 'NR == FNR { to[$1] = $2; next } $1 in to { $3 = to[$1] } { print }' \
        "$scratch/lines" "$3" > "$scratch/new.zone"
    mv "$scratch/new.zone" "$3"
}

# The only participant proposes and approves a change. Waits until the receiving node has it sealed.
djdns_change() {
    local before batch
    before=$(height "$scratch/follower")
    if [ "$2" -eq 1 ]; then
        own "$scratch/founder" set "$(printf 'n%07d.bench' "$1")" A "$(changed "$1")" \
            > "$scratch/proposed" 2>&1 || fail "$(tail -n 3 "$scratch/proposed")"
    elif [ "${3:-}" = open ]; then
        own "$scratch/founder" names bench import "$scratch/page.zone" --no-vote > "$scratch/batch" \
            2> "$scratch/proposed" || fail "$(tail -n 3 "$scratch/proposed")"
        batch=$(grep -om 1 '^[0-9a-f]\{8\}' "$scratch/batch")
        until [[ $(own "$scratch/follower" proposals bench --json) == *"$batch"* ]]; do sleep 0.05; done
        own "$scratch/founder" vote bench "$batch" > "$scratch/proposed" 2>&1 \
            || fail "$(tail -n 3 "$scratch/proposed")"
    else
        own "$scratch/founder" names bench import "$scratch/page.zone" > "$scratch/proposed" 2>&1 \
            || fail "$(tail -n 3 "$scratch/proposed")"
    fi
    djdns_has "$(($1 + $2 - 1))" "$(changed "$(($1 + $2 - 1))")"
    until [ "$(height "$scratch/follower")" -gt "$before" ]; do sleep 0.05; done
}

git_giver() {
    git init -q --bare -b main "$scratch/git/bench.git"
    git init -q -b main "$scratch/edited"
    cp "$scratch/knot.zone" "$scratch/edited/bench.zone"
    git -C "$scratch/edited" config user.email bench@bench
    git -C "$scratch/edited" config user.name bench
    git -C "$scratch/edited" add bench.zone
    git -C "$scratch/edited" commit -qm 0
    git -C "$scratch/edited" push -q "$scratch/git/bench.git" main
    taskset -c "$giving_core" git daemon --base-path="$scratch/git" --export-all --reuseaddr \
        --listen=127.0.0.1 --port=25341 & git_giver=$!
    sleep 1
    git clone -q git://127.0.0.1:25341/bench.git "$scratch/clone"
}

git_change() {
    edit_zone "$1" "$2" "$scratch/edited/bench.zone"
    git -C "$scratch/edited" commit -qam change
    git -C "$scratch/edited" push -q "$scratch/git/bench.git" main
    git -C "$scratch/clone" fetch -q
}

measure_deltas() {
    local first network many how
    first=$((round * 3000)) network=192
    for many in 1 10 1000; do
        measured "knot_$many" knot_change "$first" "$many"
        edit_zone "$first" "$many" "$scratch/page.zone"
        measured "djdns_$many" djdns_change "$first" "$many"
        measured "git_$many" git_change "$first" "$many"
        first=$((first + many))
    done
    for how in again open; do
        network=$((network + 1))
        measured "knot_$how" knot_change "$((first - 1000))" 1000
        edit_zone "$((first - 1000))" 1000 "$scratch/page.zone"
        measured "djdns_$how" djdns_change "$((first - 1000))" 1000 "$how"
    done
    measured knot_live knot_live "$first"
    edit_zone "$first" 1 "$scratch/page.zone"
    measured djdns_live djdns_live "$first"
    git_change "$first" 1
}

column() { awk -v what="$1" -v column="$2" '$1 == what { print $column }' "$scratch/results" | median; }
ratio() { awk -v text="$1" -v a="$2" -v b="$3" 'BEGIN { printf "%-58s %.2f\n", text, a / b }'; }
line() { awk -v what="$1" -v us="$(column "$1" 2)" -v bytes="$(column "$1" 3)" -v turns="$(column "$1" 4)" \
    'BEGIN { gsub("_", " ", what); printf "%-22s %9.3f s %12d bytes %6d turns\n", what, us / 1e6, bytes, turns }'; }

printf '[peers]\nlan = false\nport-mapping = false\n' > "$scratch/djdns.toml"
page_zone "$names" > "$scratch/page.zone"
whole_zone "$scratch/page.zone" > "$scratch/knot.zone"
echo "$names names, $rounds rounds, $(knotd --version), $(git --version)"
knot_giver
djdns_giver
[ "$parts" = first ] || git_giver

for ((round = 1; round <= rounds; round++)); do
    measured knot_first knot_taker
    measured djdns_first djdns_taker
    [ "$parts" = first ] || measure_deltas
    stop "$knot_taker"
    stop "$djdns_taker"
    echo "round $round of $rounds is done"
done

echo "medians of $rounds:"
for what in knot_first djdns_first; do line "$what"; done
ratio "first sync, verified / AXFR between two Knots, time" "$(column djdns_first 2)" "$(column knot_first 2)"
ratio "first sync, verified / AXFR between two Knots, bytes" "$(column djdns_first 3)" "$(column knot_first 3)"
[ "$parts" = all ] || exit 0

for many in 1 10 1000; do
    for who in knot djdns git; do line "${who}_$many"; done
done
for what in knot_again djdns_again knot_open djdns_open; do line "$what"; done
printf '%-22s %9.3f s\n' 'knot live' "$(column knot_live 2 | awk '{ print $1 / 1e6 }')" \
    'djdns live' "$(column djdns_live 2 | awk '{ print $1 / 1e6 }')"
for many in 1 10 1000; do
    for peer in knot git; do
        name=IXFR
        [ "$peer" = knot ] || name='git fetch'
        ratio "$many changes: bytes / $name" "$(column "djdns_$many" 3)" "$(column "${peer}_$many" 3)"
        ratio "$many changes: turns / $name" "$(column "djdns_$many" 4)" "$(column "${peer}_$many" 4)"
    done
done
for how in again open; do
    ratio "1000 changes, $how: bytes / IXFR" "$(column "djdns_$how" 3)" "$(column "knot_$how" 3)"
done
ratio "live at the other side / Knot's secondary, time" "$(column djdns_live 2)" "$(column knot_live 2)"
