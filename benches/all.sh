#!/usr/bin/env bash
# Runs the headline benchmarks for this program and for earlier versions, and prints the table of docs/reference/measured.md.
#
#     benches/all.sh                              beside version 0.10; about half an hour after the builds
#     benches/all.sh 9588a380 path/to/djdns       beside these commits or programs
#     ONLY='streams updates' RUNS=9 benches/all.sh
#
# A run is one short round of a script, in which djdns alternates with its peer. The programs take turns, run by run. A cell
# has the median of the ratios, and their range: two programs differ only if the ranges say so. A dash means that an earlier
# version failed the benchmark, as when it lacks the feature. Commits are built in target/versions.
#
# Needs root, and what the scripts need.
. "$(dirname "$0")/common.sh"

# Each benchmark: its name, and its command. `change_cost` has its rounds in one run, because it prepares for a minute.
# `album` has one run, because its line sets the time.
declare -A commands=(
    [answers]='WHAT=peak benches/answers.sh'
    [streams]='WHAT=tcp benches/streams.sh'
    [forwarded]='benches/forwarded.sh'
    [import]='benches/answers_during.sh import'
    [load_1m]='RATE_SECONDS=1 benches/load_1m.sh'
    [updates]='benches/updates.sh'
    [http]='WHAT=http FILES="4KiB 10MiB 100MiB" benches/sites.sh'
    [https]='WHAT=https FILES="4KiB 100MiB" benches/sites.sh'
    [applications]='WHAT=url AT_ONCE=32 benches/applications.sh'
    [album]='benches/album.sh'
    [change_cost]='ROUNDS=15 QUIET=60 SEALS="200 200" benches/change_cost.sh'
)

# Each figure: its benchmark, its row in the table, a pattern for its line in the output, and its field there (0 is the last).
figures='
answers;UDP answers per second from a page | NSD ↑;^djdns / NSD, answers per second;0
streams;TCP answers per second | PowerDNS ↑;^djdns / powerdns over tcp;0
forwarded;cached answers per second | Unbound ↑;^peak, medians;0
forwarded;cache misses per second | Unbound ↑;^new, medians;0
load_1m;answers per second from 1,000,000 names | Knot ↑;^djdns whole / knot, answers;0
load_1m;time to found that page | the start of Knot ↓;^djdns found / knot;0
import;p99 of answers during its import | idle ↓;^p99 during;0
change_cost;CPU time of a change with 1,000 pages | 10 pages ↓;^processor time of a change;0
change_cost;the same of `page history` | 10 pages ↓;^processor time of page history;0
change_cost;the same while idle | 10 pages ↓;^processor time of a quiet host;0
updates;updates per second from 16 clients | BIND ↑;^16 clients;0
http;requests per second for 4 KiB of a site | Caddy ↑;^http +4KiB;6
http;the same for 10 MiB | Caddy ↑;^http +10MiB;6
http;the same for 100 MiB | Caddy ↑;^http +100MiB;6
https;4 KiB over https and HTTP/2 | Caddy ↑;^https +4KiB;6
https;100 MiB over https and HTTP/2 | Caddy ↑;^https +100MiB;6
applications;small requests to a shared application | two Caddy proxies ↑;^url +32;5
album;time of twenty phones for an album of a site | Caddy alone ↓;^site ;0
album;the same for a service | Caddy alone ↓;^service ;0
'
read -ra chosen <<< "${ONLY:-$(cut -s -d ';' -f 1 <<< "$figures" | uniq | xargs)}"
for name in "${chosen[@]}"; do
    [ -n "${commands[$name]:-}" ] || fail "there is no benchmark \`$name\`. The benchmarks are: ${!commands[*]}"
done
[ "$#" -gt 0 ] || set -- 9588a380

# Prints the path of a program. If $1 is a commit, its program is built first.
program_of() {
    if [ -f "$1" ]; then realpath "$1"; else tests/support/released "$1" release; fi
}

need ip awk git unshare
need_djdns
need_answers
programs=("$(realpath "$djdns")")
for version; do programs+=("$(program_of "$version")"); done
in_own_namespace "$@"
make_scratch

for name in "${chosen[@]}"; do
    runs=${RUNS:-5}
    [[ $name != change_cost && $name != album ]] || runs=1
    for ((run = 0; run < runs; run++)); do
        echo "$name: run $((run + 1)) of $runs" >&2
        for turn in "${!programs[@]}"; do
            n=$(((run + turn) % ${#programs[@]}))
            [ ! -e "$scratch/$name.$n.failed" ] || continue
            DJDNS=${programs[n]} ROUNDS=1 SECONDS_EACH=${SECONDS_EACH:-1} bash -c "${commands[$name]}" \
                >> "$scratch/$name.$n" 2> "$scratch/errors" && continue
            [ "$n" -gt 0 ] || fail "$name failed: $(tail -n 5 "$scratch/errors")"
            echo "$name failed with ${!n}: $(tail -n 1 "$scratch/errors")" | tee "$scratch/$name.$n.failed" >&2
        done
    done
done

# Prints the median and the range of the field $3 in the lines of the file $1 that match $2.
cell() {
    local ratios
    [ ! -e "$1.failed" ] || { printf ' – |'; return; }
    ratios=$(awk -v pattern="$2" -v field="$3" '$0 ~ pattern { print field ? $field : $NF }' "$1" | sort -n)
    [ -n "$ratios" ] || fail "${1##*/} has no line like \`$2\`"
    printf ' %.2f' "$(median <<< "$ratios")"
    [ "$(wc -l <<< "$ratios")" -eq 1 ] || printf ' (%.2f–%.2f)' "$(head -n 1 <<< "$ratios")" "$(tail -n 1 <<< "$ratios")"
    printf ' |'
}

printf '| what | compared with | this version |'
printf ' %s |' "${@##*/}"
printf '\n|---|---|---|%s\n' "$(printf -- '---|%.0s' "$@")"
while IFS=';' read -r name row pattern field; do
    [[ -n $name && " ${chosen[*]} " = *" $name "* ]] || continue
    printf '| %s |' "$row"
    for n in "${!programs[@]}"; do cell "$scratch/$name.$n" "$pattern" "$field"; done
    echo
done <<< "$figures"
