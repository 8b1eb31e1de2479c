#!/usr/bin/env bash
# Fetches a gibibyte of music from one node and from four, beside a plain QUIC stream. Then the first byte of a song, and
# the list of all, with 10 tracks and with 10,000.
#
#   ROUNDS=5 benches/content.sh
#
# It prints the best fetch, and what share it has of the best speed of two programs without djdns: of one that only reads the
# stream, and of one that also hashes it as a fetch has to, and writes it to a file. They take turns, on loopback without a
# limit, and then on one that carries 1 Gbit/s, as the network cards of most homes do. The sources read from memory. The rest
# are medians.
. "$(dirname "$0")/common.sh"
need ip tc unshare awk curl python3
need_djdns
need_answers
in_own_namespace "$@"
make_scratch
rounds=${ROUNDS:-5}
nodes=()

# Starts node $1 with these options, and waits until it answers.
node() {
    local home=$scratch/$1
    mkdir -p "$home/data"
    HOME=$home XDG_CONFIG_HOME=$home/config XDG_DATA_HOME=$home/share "$djdns" --data-dir "$home/data" \
        serve --dns "127.0.0.1:64$1" --http off --content "127.0.0.1:63$1" --listen "127.0.0.1:65$1" \
        --upstream 127.0.0.1:9 "${@:2}" > "$home/log" 2>&1 < /dev/null &
    nodes[$1]=$!
    for _ in $(seq 100); do
        own "$home" status > /dev/null 2>&1 && return
        sleep 0.1
    done
    fail "node $1 does not start: $(cat "$home/log")"
}

# Stops node $1.
stop() {
    kill "${nodes[$1]}"
    wait "${nodes[$1]}" || true
}

# Waits until node $1 lists a track with this title.
lists() {
    for _ in $(seq 200); do
        own "$scratch/$1" track list 2> /dev/null | grep -q "$2" && return
        sleep 0.1
    done
    fail "node $1 does not list $2"
}

# Seconds that a command takes.
seconds() {
    local begun
    begun=$(now_us)
    "$@" > "$scratch/said" 2>&1 || fail "$*: $(cat "$scratch/said")"
    awk "BEGIN { print ($(now_us) - $begun) / 1e6 }"
}

python3 - "$scratch/Noise.wav" << 'PYTHON'
import os, struct, sys
size = (1 << 30) - 44
with open(sys.argv[1], "wb") as out:
    out.write(b"RIFF" + struct.pack("<I", size + 36) + b"WAVEfmt " + struct.pack("<IHHIIHH", 16, 1, 2, 44100, 176400, 4, 16))
    out.write(b"data" + struct.pack("<I", size))
    for _ in range(size // (1 << 20)):
        out.write(os.urandom(1 << 20))
    out.write(os.urandom(size % (1 << 20)))
PYTHON

node 10
page=$(own "$scratch/10" page create tunes --participant demo:alice -q 2> /dev/null)
own "$scratch/10" page join tunes "$page" --replace > /dev/null 2>&1
own "$scratch/10" track add "$scratch/Noise.wav" --page tunes --as demo:alice -q > /dev/null 2>&1
sources=(--peer 127.0.0.1:6510)
for n in 11 12 13; do
    node $n "${sources[@]}"
    own "$scratch/$n" page join tunes "$page" --replace > /dev/null 2>&1
    lists $n Noise
    own "$scratch/$n" track get Noise > "$scratch/said" 2>&1 || fail "node $n: $(cat "$scratch/said")"
done

# Fetches from these peers with a new node. Prints the seconds.
fetch() {
    node 20 "$@"
    own "$scratch/20" page join tunes "$page" --replace > /dev/null 2>&1
    lists 20 Noise
    cat "$scratch"/1?/data/content/*/* > /dev/null
    sleep 1
    seconds own "$scratch/20" track get Noise
    stop 20
    rm -rf "$scratch/20"
}

# Prints the best fetches from these sources, beside the best streams.
report() {
    local plain stored from
    plain=$(awk '/stream:/ { print $(NF - 1) }' "$scratch/network" | sort -n | tail -n 1)
    stored=$(awk '/written:/ { print $(NF - 1) }' "$scratch/network" | sort -n | tail -n 1)
    printf 'plain QUIC stream: %s MB/s; hashed and written: %s MB/s\n' "$plain" "$stored"
    for from; do
        awk -v s="$(sort -n "$scratch/$from" | head -n 1)" -v plain="$plain" -v stored="$stored" -v from="$from" 'BEGIN {
            rate = 1073.7 / s
            printf "from %s: %.1f s, %.0f MB/s, %.2f of the plain stream, %.2f of one that is hashed and written\n",
                from, s, rate, rate / plain, rate / stored
        }'
    done
}

four=(--peer 127.0.0.1:6510 --peer 127.0.0.1:6511 --peer 127.0.0.1:6512 --peer 127.0.0.1:6513)
for _ in $(seq "$rounds"); do
    "$answers" stream >> "$scratch/network"
    fetch "${four[@]}" >> "$scratch/four"
done
for n in 11 12 13; do stop $n; done
for _ in $(seq "$rounds"); do
    fetch "${sources[@]}" >> "$scratch/one"
    "$answers" stream >> "$scratch/network"
done
report one four
rm "$scratch/network" "$scratch/one"
tc qdisc add dev lo root tbf rate 1gbit burst 256kb latency 20ms
for _ in $(seq "$rounds"); do
    fetch "${sources[@]}" >> "$scratch/one"
    "$answers" stream >> "$scratch/network"
done
tc qdisc del dev lo root
stop 10
echo 'with 1 Gbit/s:'
report one
rm -f "$scratch/Noise.wav"

# The zone of a page with $1 tracks.
tracks() {
    awk -v count="$1" 'BEGIN {
        for (n = 1; n <= count; n++)
            printf "t%05d TRACK \"Song %d\" \"Artist %d\" \"Album %d\" 180 %064x 9000000 \"audio/flac\" 0 %064x\n",
                n, n, n / 100, n / 10, n, n
    }'
}

head -c 200000 /dev/urandom | { printf 'RIFF\044\015\003\000WAVEfmt \020\000\000\000\001\000\001\000\100\037\000\000\100\037\000\000\001\000\010\000data\000\015\003\000'; cat; } > "$scratch/Short.wav"
for count in 10 10000; do
    tracks "$count" > "$scratch/zone"
    node 30
    page=$(own "$scratch/30" page create many --zone "$scratch/zone" --participant demo:alice -q 2> /dev/null)
    own "$scratch/30" page join many "$page" > /dev/null 2>&1
    own "$scratch/30" track add "$scratch/Short.wav" --page many --as demo:alice -q > /dev/null 2>&1
    lists 30 Short
    song=$(curl -s 127.0.0.1:6330/tracks | grep -o '"Short"[^}]*' | grep -o '[0-9a-f]\{64\}')
    for _ in $(seq 21); do
        curl -s -o /dev/null -r 0-0 -w '%{time_starttransfer}\n' "127.0.0.1:6330/content/$song" >> "$scratch/first-$count"
        curl -s -o /dev/null -w '%{time_starttransfer}\n' "127.0.0.1:6330/tracks" >> "$scratch/list-$count"
    done
    stop 30
    rm -rf "$scratch/30"
    awk -v first="$(median < "$scratch/first-$count")" -v list="$(median < "$scratch/list-$count")" -v count="$count" 'BEGIN {
        printf "%d tracks: first byte of a song after %.1f ms, list after %.1f ms\n", count, first * 1000, list * 1000
    }'
done
