#!/usr/bin/env bash
# Counts the CPU instructions of a change on pages of 10 and of a million names, in total and by part.
#
#     benches/change_instructions.sh
#     NAMES="10 100000" CHANGES=20 benches/change_instructions.sh
#
# A change is one submission of an operation and two ballots: it is verified, admitted, logged, synced,
# indexed and published. Each name is changed from its initial value. Instruction counts are reproducible. The
# last column is the ratio to the first page and should be at most 2.
. "$(dirname "$0")/common.sh"

read -ra names <<< "${NAMES:-10 1000000}"
changes=${CHANGES:-40}
need cargo valgrind callgrind_annotate awk

# By default rustix gets the address of the vDSO from the kernel, and crashes because valgrind 3.19 has unmapped the vDSO.
bench=$(built change --features rustix/use-libc-auxv)
[ -x "$bench" ] || fail "benches/change.rs does not build: see cargo bench --no-run --bench change"
make_scratch

for n in "${names[@]}"; do
    "$bench" prepare "$scratch/$n" "$n"
    valgrind --tool=callgrind --callgrind-out-file="$scratch/$n.out" \
        "$bench" count "$scratch/$n" "$changes" > "$scratch/$n.log" 2>&1 \
        || { tail -n 5 "$scratch/$n.log" >&2; exit 1; }
    # Inclusive cost of each function per change. Both passes check the same signatures, so half of that cost
    # belongs to each.
    callgrind_annotate --inclusive=yes --threshold=100 "$scratch/$n.out" 2> "$scratch/$n.annotate" \
        | tr -d , \
        | awk -v names="$n" -v changes="$changes" '
            match($0, /change::(whole_change|part_[a-z_]+)|Node::submit/) {
                what = substr($0, RSTART, RLENGTH)
                sub(/change::/, "", what)
                if (seen[what]++) next
                cost = $1 / changes / (what == "part_signatures" ? 2 : 1)
                printf "%s %d %.0f\n", what, names, cost
            }' >> "$scratch/costs"
done

awk '{
    if (!($1 in first)) { first[$1] = $3; order[++count] = $1 }
    row[$1] = row[$1] sprintf("%14.0f", $3)
    last[$1] = $3
} END {
    for (i = 1; i <= count; i++)
        printf "%-20s%s %8.2f\n", order[i], row[order[i]], last[order[i]] / first[order[i]]
}' "$scratch/costs" | sort -rnk2 | { echo "instructions per change, pages of ${names[*]} names"; cat; }
