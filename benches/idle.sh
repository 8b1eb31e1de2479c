#!/usr/bin/env bash
# Measures the wake-ups, memory, threads and descriptors of idle nodes with default settings, and of an idle Unbound.
#
#     benches/idle.sh                       about three minutes
#     THREADS=1 QUIET=60 benches/idle.sh    also lists the wake-ups of each thread
#
# The cases run side by side, each in a network namespace of its own. It has one interface with a private address, on
# which the node looks for peers, and no route out.
#   new      a new data directory, which has the demonstration
#   pages    it also hosts three pages of 100 names
#   agent    it also has an agent that one of these pages lists
#   unbound  Unbound with one thread and a zone of 100 names
# After SETTLE seconds, the voluntary context switches of all threads are counted for QUIET seconds. Memory is what the process
# does not share with the page cache (RssAnon), at the end. Threads and descriptors are the medians of a sample each second.
#
# This needs root, or user namespaces, ip (iproute2), unbound and target/release/djdns.
. "$(dirname "$0")/common.sh"

settle=${SETTLE:-60}
quiet=${QUIET:-120}

need ip awk unshare taskset unbound
need_djdns

if [ $# -eq 0 ]; then
    make_scratch
    read -ra cases <<< "${CASES:-new pages agent unbound}"
    started=()
    for case in "${cases[@]}"; do
        "$0" "$case" > "$scratch/$case" &
        started+=($!)
    done
    for one in "${started[@]}"; do wait "$one"; done
    printf '%-10s %12s %10s %8s %12s\n' "" "wake-ups/s" "memory MB" threads descriptors
    for case in "${cases[@]}"; do cat "$scratch/$case"; done
    exit
fi

case=$1
in_own_namespace "$@"
make_scratch
ip link add lan type veth peer name other
ip address add 192.168.77.2/24 dev lan
ip link set other up
ip link set lan up
cores=0-$(($(nproc) - 1))
home=$scratch/home
mkdir -p "$home"
page_zone 100 > "$scratch/page.zone"

if [ "$case" = unbound ]; then
    whole_zone "$scratch/page.zone" > "$scratch/zone"
    write_unbound "    interface: 127.0.0.1" "$(unbound_zone)"
    start_on "$cores" "$home/unbound.log" unbound -d -c "$scratch/unbound.conf"
else
    serve_on "$cores" "$home" serve
    until [ -S "$home/data/control.sock" ]; do
        kill -0 "$server" 2> /dev/null || fail "djdns has ended: $(cat "$home/djdns.log")"
        sleep 0.1
    done
fi
run() { own "$home" "$@" 2> "$home/log" || fail "djdns $*: $(cat "$home/log")"; }
if [ "$case" = pages ] || [ "$case" = agent ]; then
    run key new bench > /dev/null
    for name in one two three; do
        sed "s/^\$ORIGIN bench\./\$ORIGIN $name./" "$scratch/page.zone" > "$scratch/$name.zone"
        page=$(run page create "$name" --participant bench --zone "$scratch/$name.zone" | sed -n 1p)
        run page join "$name" "$page" --replace > /dev/null
        run host "$name" > /dev/null
    done
fi
if [ "$case" = agent ]; then run agent new helper --page one > /dev/null; fi

# Prints the id, the name and the voluntary context switches of each thread.
threads() {
    { cat /proc/"$server"/task/*/status 2> /dev/null || true; } |
        awk '/^Name:/ { name = $2 } /^Pid:/ { id = $2 } /^voluntary_ctxt/ { print id, name, $2 }'
}
sleep "$settle"
begun=$(now_us)
threads > "$scratch/first"
# A thread that ends has been idle for two seconds before, so only its last wake-up is not seen.
for ((passed = 0; passed < quiet; passed++)); do
    sleep 1
    threads | tee "$scratch/last" >> "$scratch/seen"
    wc -l < "$scratch/last" >> "$scratch/threads"
    find "/proc/$server/fd" -mindepth 1 2> /dev/null | wc -l >> "$scratch/descriptors" || true
done
elapsed=$(($(now_us) - begun))
[ -s "$scratch/last" ] || fail "the server has ended: $(cat "$home"/*.log)"
awk -v elapsed="$elapsed" '
    FILENAME ~ /first$/ { first[$1] = $3; next }
    FILENAME ~ /last$/ { alive[$1] = 1; next }
    { last[$1] = $3; name[$1] = $2 }
    END { for (id in last) printf "%s %s %.3f\n", id, name[id], (last[id] - first[id] + !(id in alive)) * 1e6 / elapsed }
' "$scratch/first" "$scratch/last" "$scratch/seen" | sort -n > "$scratch/rates"
median_of() { sort -n "$scratch/$1" | awk '{ sorted[NR] = $1 } END { print sorted[int((NR + 1) / 2)] }'; }
awk -v name="$case" -v threads="$(median_of threads)" -v descriptors="$(median_of descriptors)" '
    FILENAME ~ /rates$/ { rate += $3; next }
    { field[$1] = $2 }
    END { printf "%-10s %12.2f %10.1f %8d %12d\n", name, rate, field["RssAnon:"] * 1024 / 1e6, threads, descriptors }
' "$scratch/rates" "/proc/$server/status"
[ -z "${THREADS:-}" ] || awk '$3 > 0 { printf "  %-14s %6.2f\n", $2, $3 }' "$scratch/rates"
