#!/usr/bin/env bash
# Downloads from a shared service and uploads to it, over a line of 1 Gbit/s between two network namespaces.
#
#   ROUNDS=3 MEGABYTES=500 benches/services.sh
#
# Each transfer takes turns with plain TCP from the same client to the same server, over the same line. It prints the best
# speeds, their share of plain TCP and of the line, and the CPU time of the two daemons. Then the median time to the first
# byte of a small response. It needs two idle cores.
. "$(dirname "$0")/common.sh"
need ip tc unshare nsenter awk curl python3
need_djdns
in_own_namespace "$@"
make_scratch
rounds=${ROUNDS:-3} bytes=$((${MEGABYTES:-500} * 1000000))

# This namespace is the visitor's machine, and the second is the sharing machine.
unshare --net sleep infinity &
holder=$!
eventually sh -c "! [ /proc/$holder/ns/net -ef /proc/self/ns/net ]"
sharing=(nsenter --target "$holder" --net)
ip link add line type veth peer name line netns "$holder"
plug() {
    "${@:2}" sh -ec "ip link set lo up; ip address add $1/24 dev line; ip link set line up
        tc qdisc add dev line root tbf rate 1gbit burst 256kb latency 20ms"
}
plug 192.168.46.1 env
plug 192.168.46.2 "${sharing[@]}"

"${sharing[@]}" python3 -c '
import http.server

block = memoryview(bytearray(1 << 20))

class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def respond(self, size):
        self.send_response(200)
        self.send_header("Content-Length", size)
        self.end_headers()
        for sent in range(0, size, len(block)):
            self.wfile.write(block[: size - sent])

    def do_GET(self):
        self.respond(int(self.path[1:]))

    def do_PUT(self):
        left = int(self.headers["Content-Length"])
        while left and (count := self.rfile.readinto(block[:left])):
            left -= count
        self.respond(0)

http.server.ThreadingHTTPServer(("", 8096), Handler).serve_forever()' 2> /dev/null &
truncate --size "$bytes" "$scratch/upload"

# Starts the daemon of the home $1, with the command in $2 and later. Sets `daemon` to its process id.
node() {
    local home=$scratch/$1
    mkdir -p "$home/data"
    HOME=$home XDG_CONFIG_HOME=$home/config XDG_DATA_HOME=$home/share "${@:2}" --data-dir "$home/data" \
        --dns 127.0.0.1:5300 --upstream 127.0.0.1:9 > "$home/log" 2>&1 < /dev/null &
    daemon=$!
    eventually grep -q 'try: ' "$home/log"
}
node ann "${sharing[@]}" "$djdns" serve
ann=$daemon
node ben "$djdns" serve --peer 192.168.46.2
ben=$daemon
# One person has both machines, and Ben's is the participant's node.
own "$scratch/ben" key new ben > /dev/null 2>&1
page=$(own "$scratch/ben" page create bench --participant ben -q)
own "$scratch/ben" -q page join bench "$page" > /dev/null
own "$scratch/ben" -q host bench > /dev/null
eventually own "$scratch/ann" page join bench "$page"
eventually own "$scratch/ann" share 8096 --at films.bench --no-propose --json
key=$(grep -o 'did:key:[[:alnum:]]*' "$scratch/said" | head -n 1)
own "$scratch/ben" -q set films.bench SERVICE "$key" > /dev/null
shared=http://films.bench.localhost:8055 plain=http://192.168.46.2:8096
eventually curl -sf "$shared/1"

# Each of these transfers the bytes from or to the address $1.
download() { curl -sSf -o /dev/null "$1/$bytes"; }
upload() { curl -sSf -o /dev/null -H Expect: -T "$scratch/upload" "$1/"; }
pipe() {
    [ "$1" = "$shared" ] || { download "$1"; return; }
    printf 'GET /%s HTTP/1.0\r\n\r\n' "$bytes" | "$djdns" --data-dir "$scratch/ben/data" pipe films.bench > /dev/null
}

# The CPU time of a process so far, in clock ticks.
ticks() { awk '{ print $14 + $15 }' "/proc/$1/stat"; }

# Prints the microseconds of a command, and the CPU ticks that both daemons used meanwhile.
measure() {
    local begun by_ann by_ben
    by_ann=$(ticks "$ann") by_ben=$(ticks "$ben") begun=$(now_us)
    "$@" || fail "$* fails"
    echo "$(($(now_us) - begun)) $(($(ticks "$ann") - by_ann)) $(($(ticks "$ben") - by_ben))"
}

echo '| transfer | MB/s | plain TCP | share of plain TCP | share of 1 Gbit/s | CPU s/GB, sharing | visiting |'
echo '|---|---|---|---|---|---|---|'
for transfer in download upload pipe; do
    for _ in $(seq "$rounds"); do
        measure "$transfer" "$plain" >> "$scratch/$transfer.plain"
        measure "$transfer" "$shared" >> "$scratch/$transfer.shared"
    done
    best() { sort -n "$scratch/$transfer.$1" | head -n 1; }
    echo "$(best shared) $(best plain)" | awk -v name="$transfer" -v bytes="$bytes" -v hertz="$(getconf CLK_TCK)" '{
        rate = bytes / $1; per_tick = 1e9 / bytes / hertz
        printf "| %s | %.1f | %.1f | %.2f | %.2f | %.1f | %.1f |\n",
            name, rate, bytes / $4, $4 / $1, rate / 125, $2 * per_tick, $3 * per_tick
    }'
done
first_byte() {
    for _ in $(seq 21); do curl -sSf -o /dev/null -w '%{time_starttransfer}\n' "$1/1"; done | median
}
awk -v shared="$(first_byte "$shared")" -v plain="$(first_byte "$plain")" 'BEGIN {
    printf "\nfirst byte on a new connection: %.1f ms, by plain TCP %.1f ms\n", shared * 1000, plain * 1000
}'
