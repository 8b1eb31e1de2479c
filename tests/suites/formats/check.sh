# shellcheck shell=bash
# What the checks share. `run` starts each vN.sh in namespaces of its own, and vN.sh sources this file, which unpacks its archive in /mnt.
#
# A NODE is a letter. Its home directory is /mnt/home-NODE, and its settings name its data directory. The last output is in the file `said`.
set -Eeuo pipefail
fail() { echo "$*"; exit 1; }
# The trap runs with the redirections of the function that fails.
exec 5>&1
trap '[ $BASH_SUBSHELL != 0 ] || fail "line $LINENO (from ${BASH_LINENO[*]}) fails: $BASH_COMMAND: $(tail -n 1 said 2>&1)" >&5' ERR
[ $$ = 1 ] || fail "start this check with tests/suites/formats/run"

# A check may change these: the seconds of `soon` and of one command, and whether its nodes lack settings and need --data-dir.
patience=60
command_seconds=40
needs_data_dir=

# The checkout may be below /mnt, so its files are read first.
here=$(dirname "$(realpath "$0")")
format=$(basename "$0" .sh)
exec 3< "$1" 4< "$(echo "$here/archives/$format"-*.tar.xz)"
fields_script=$(cat "$here/fields.py")
[ ! -e "$here/fields/$format.txt" ] || expected=$(sort "$here/fields/$format.txt")

export PATH=$PATH:/usr/sbin:/sbin no_proxy='*'
unset "${!DJDNS_@}" "${!XDG_@}" "${!DBUS_@}" DISPLAY NOTIFY_SOCKET
python=/usr/bin/python3
faketime=$(find /usr/lib -name libfaketimeMT.so.1 -print -quit)
[ -n "$faketime" ] || fail "needs Debian's faketime"
declare -A daemons

ip link set lo up
# Stored settings, agents and login entries name this folder and this program.
for folder in /mnt /run /dev/shm; do mount -t tmpfs none $folder; done
# This empty file replaces /etc/resolv.conf, which may be a link into /run.
resolv_conf=$(realpath -m /etc/resolv.conf)
[[ $resolv_conf = /run/* ]] || resolv_conf=/run/resolv.conf
install -D -m 644 /dev/null "$resolv_conf"
[ ! -e /etc/resolv.conf ] || mount --bind "$resolv_conf" /etc/resolv.conf

cd /mnt
tar -xJ --no-same-owner <&4
cat <&3 > djdns
chmod +x djdns
mkdir json
touch metrics
# shellcheck disable=SC2086
[ -z "${WITHOUT:-}" ] || rm -r $WITHOUT

# set_clock SECONDS: later commands run that long after the archive was made, so that nothing has expired by chance.
set_clock() {
    offset=$(printf '%+d' $(($(cat made) + $1 - $(date +%s))))
    then=(env LD_PRELOAD="$faketime" FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1 FAKETIME="$offset")
}

# Commands. Each of these takes NODE WORD..., after the argument that its comment names.

on() { HOME=/mnt/home-$1 timeout "$command_seconds" "${then[@]}" /mnt/djdns -q ${needs_data_dir:+--data-dir "/mnt/$1"} "${@:2}"; }
works() { on "$@" > said 2>&1; }
exits() { local code=0; works "$@" || code=$?; echo $code; }
# PATTERN: whether the output has it.
has() { works "${@:2}" || true; grep -q -- "$1" said; }
# PATTERN: the output must have it.
need() { has "$@" || fail "djdns ${*:3} on $2 does not say '$1': $(tail -n 1 said | cut -c -200)"; }
# PATTERN: the output must not have it.
lacks() { ! has "$@" || fail "djdns ${*:3} on $2 says '$1'"; }
# LABEL: the command must succeed, and `finish` looks for fields in its JSON.
keep() { on "${@:2}" --json > "json/$1" 2> said || fail "djdns ${*:3} on $2 fails: $(tail -n 1 said)"; }
# EXPRESSION: prints its value in Python, where `j` is the command's JSON.
field() { on "${@:2}" --json | pick "$1"; }

# keep_each NODE 'WORD...'...: `keep` for several commands, whose words are their labels.
keep_each() {
    local line words
    for line in "${@:2}"; do
        read -ra words <<< "$line"
        # `status` names a root page only if there is one, and the demonstration has stopped.
        [ "$line" != status ] || [ "$(field 'j["root"]' "$1" status)" != None ] || works "$1" demo
        keep "$line" "$1" "${words[@]}"
    done
}
# keep_metrics PORT...
keep_metrics() { local port; for port; do curl -s "http://127.0.0.1:$port/metrics"; done | awk '$2 == "TYPE" { print "GET /metrics", $3, $4 }' > metrics; }

pick() { "$python" -c 'import json, sys; j = json.load(sys.stdin); print(eval(sys.argv[1]))' "$1" 2> /dev/null; }
soon() { local end=$((SECONDS + patience)); until "$@"; do [ $SECONDS -lt $end ] || fail "not within $patience s: $*"; sleep 0.2; done; }
# is WHAT FOUND EXPECTED
is() { [ "$2" = "$3" ] || fail "$1: '${2:0:200}', not '$3'"; }
sum() { sha256sum | cut -d ' ' -f 1; }

# Machines.

# serve NODE OPTION...
serve() {
    rm -f "$1.log"
    HOME=/mnt/home-$1 "${then[@]}" /mnt/djdns serve ${needs_data_dir:+--data-dir "/mnt/$1"} "${@:2}" > "$1.log" 2>&1 &
    daemons[$1]=$!
    soon has_started "$1"
    # An unpacked node is a copy, which signs nothing until its user has answered. Without that question the command fails.
    if on "$1" machines --old-machine gone --json > answer 2> /dev/null; then mv answer "$1.answer"; fi
}
has_started() {
    kill -0 "${daemons[$1]}" 2> /dev/null || fail "$1 does not start: $(tail -n 3 "$1.log")"
    grep -qs 'try:' "$1.log"
}
start() { local node; for node; do serve "$node"; done; }
stop() { local node; for node; do kill "${daemons[$node]}"; wait "${daemons[$node]}" || true; done; }
# Starts Ann's watcher as its stored login entry says. `stop watch` ends it.
start_watcher() {
    HOME=/mnt/home-a "${then[@]}" sh -c "exec $(sed -n 's/^Exec=//p' home-a/.config/autostart/*watch*)" > watch.log 2>&1 &
    daemons[watch]=$!
}
# new_home NODE DIGIT [SED-COMMANDS]: the settings of the node c, with ports that end in this digit.
new_home() {
    mkdir -p "home-$1/.config/djdns"
    sed "${3:-}; s,/mnt/c,/mnt/$1,; s/3'/$2'/" home-c/.config/djdns/djdns.toml > "home-$1/.config/djdns/djdns.toml"
}
# The machine gets a new disk, and its backup.
restore() { rm -r "$1" "home-$1"; mkdir "home-$1"; keep restore "$1" restore "$1.backup" --same-node --yes; }

# Questions that several checks ask.

need_no_damage() {
    local node
    for node; do
        ! has 'damaged\|djdns repair' "$node" status || fail "status on $node: $(grep -m 1 'damaged\|djdns repair' said)"
    done
}
# verify NODE PAGE...
verify() { local page; for page in "${@:2}"; do works "$1" page verify "$page" --full || fail "page verify $page --full fails on $1"; done; }
# all_are_on [CLUB]
all_are_on() { has club_machines a machines "$@" --json && ! grep -q '"online":false' said; }
# web DIGIT NAME [PATH]: a page from the gateway whose port ends in this digit.
web() { curl -s -m 10 -H "Host: $2.localhost" "http://127.0.0.1:807$1${3:-/}"; }
# shows DIGIT NAME TEXT [PATH]
shows() { [ "$(web "$1" "$2" "${4:-/}")" = "$3" ]; }
# counts NODE PAGE MEMBERS
counts() { [ "$(field 'len(j["roster"])' "$1" page show "$2")" = "$3" ]; }
# copies NODE 'TITLE...'
copies() { [ "$(field '" ".join(sorted(t["title"] for a in j["albums"] for t in a["tracks"] if t["state"] == "copy"))' "$1" track list)" = "$2" ]; }
# agree NODE PAGE: votes for the proposal of the last command.
agree() { soon works "$1" vote "$2" "$(grep -oE '[0-9a-f]{64}' said | sed -n 1p)"; }
# approve_batches NODE PAGE
approve_batches() {
    local id
    for id in $(field '" ".join(it["id"] for page in j["pages"] for it in page["batches"])' "$1" inbox); do soon works "$1" vote "$2" "$id"; done
}

# finish WHAT-HAS-OPENED: fails unless the kept JSON and metrics have every field of the release.
finish() {
    local gone
    "$python" -c "$fields_script" json/* | sort -u - metrics > fields
    if [ "${FIELDS:-}" = print ]; then
        # Notes, failures, a peer's clock, the responses of hosts, an agent's nodes and the seal of a new change are there by chance.
        grep -vE '\.(notices|notes|failing_since|last_error|clock_off_seconds|hosts)\b|^agent list \[\]\.nodes|^(set|delete) \.height' fields
        return
    fi

    gone=$(comm -13 fields - <<< "${expected:?fields/$format.txt is missing}")
    [ -z "$gone" ] || fail "$gone"$'\n'"$(wc -l <<< "$gone") fields are gone"
    echo "opens whole: $1; $(wc -l <<< "$expected") fields"
}
