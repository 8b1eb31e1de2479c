#!/usr/bin/env bash
# Measures whether `djdns names PAGE import` takes time in proportion to the names of its file.
#
#     benches/apply.sh
#     ROUNDS=3 NAMES="1000 10000" benches/apply.sh
#
# In a page of two members, the first file changes half of the names. Before the vote, a second file corrects every tenth change.
# No daemon runs, so the processor time of the command is all the work, with reading the page. Figures are medians.
# shellcheck source=benches/common.sh
. "$(dirname "$0")/common.sh"

rounds=${ROUNDS:-5}
read -ra sizes <<< "${NAMES:-10000 100000}"
need awk
need_djdns
need_answers
make_scratch

# zone NAMES VERSION
zone() {
    awk -v names="$1" -v version="$2" 'BEGIN {
        for (n = 0; n < names; n++)
            printf "n%07d A 192.0.2.%d\n", n, (version > 0 && n % 2 == 0) + (version > 1 && n % 20 == 0)
    }' > "$scratch/zone"
}

home=$scratch/home
for _ in $(seq "$rounds"); do
    for size in "${sizes[@]}"; do
        rm -rf "$home"
        mkdir "$home"
        zone "$size" 0
        page=$(own "$home" page create bench --zone "$scratch/zone" --participant demo:alice --participant demo:bob \
            --param open_operations_max=131072 -q)

        for version in 1 2; do
            zone "$size" "$version"
            at_home "$home" "$answers" run "$djdns" --data-dir "$home/data" names "$page" import "$scratch/zone" --as demo:alice \
                | awk -v size="$size" '{ print $1 / size }' >> "$scratch/$version-$size"
        done
    done
done

printf '%-28s %10s %10s %6s\n' "microseconds for each name" "${sizes[@]}" ratio
for row in "1 the first file" "2 its correction"; do
    for size in "${sizes[@]}"; do median < "$scratch/${row%% *}-$size"; done | xargs \
        | awk -v what="${row#* }" '{ printf "%-28s %10.1f %10.1f %6.2f\n", what, $1, $2, $2 / $1 }'
done
