#!/usr/bin/env bash
# Measures a build from an empty target directory: time, processor time and peak memory. Downloads do not count.
#
#     benches/build.sh                     the README's two commands, in both orders. It fails if one needs over 4 GiB
#     benches/build.sh edits               the time from an edit in three crates until their unit tests are built
#     benches/build.sh cargo test -j 1     any other command, without a limit
#
# `cargo build` stands for `cargo run -- serve`, which makes the same build. The memory is the highest sum of the resident sizes of
# all processes, sampled twice a second. More jobs need more, so cargo runs CARGO_BUILD_JOBS [2] at a time.
# shellcheck source=benches/common.sh
. "$(dirname "$0")/common.sh"

need cargo awk
if [ ! -x /usr/bin/time ] || ! command -v ps > /dev/null; then
    fail "missing: GNU time or ps. On Debian: sudo apt install time procps"
fi
make_scratch
export CARGO_TARGET_DIR=$scratch/target CARGO_BUILD_JOBS=${CARGO_BUILD_JOBS:-2}

# Runs a command, and prints its row of the table. Sets `peak` to its memory in KiB.
measure() {
    local session resident
    setsid /usr/bin/time --output "$scratch/costs" --format '%e %U %S %M' "$@" > "$scratch/output" 2>&1 &
    session=$!
    # Ctrl-C does not reach another session.
    trap 'kill -- "-$session"; exit 130' INT TERM

    peak=0
    while kill -0 "$session" 2> /dev/null; do
        resident=$(ps -e -o sid=,rss= | awk -v session="$session" '$1 == session { sum += $2 } END { print sum + 0 }')
        peak=$((resident > peak ? resident : peak))
        sleep 0.5
    done
    wait "$session" || fail "\`$*\` failed:"$'\n'"$(tail -n 40 "$scratch/output")"

    # The kernel knows the exact peak of the largest process, which a sample can miss.
    local elapsed user system largest
    read -r elapsed user system largest < "$scratch/costs"
    peak=$((largest > peak ? largest : peak))
    echo "$elapsed $user $system $largest $peak" | awk -v command="$*" '{
        printf "| `%s` | %.1f min | %.1f min | %.1f GiB | %.1f GiB |\n", command, $1 / 60, ($2 + $3) / 60, $4 / 2^20, $5 / 2^20
    }'
}

measure_within_limit() {
    measure "$@"
    [ "$peak" -le $((4 * 1024 * 1024)) ] || excesses+="\`$*\` needs over 4 GiB. "
}

# Changes a string in a function, in a copy of the source. In a tree of one crate, that crate's unit tests are built.
measure_edits() {
    mkdir "$scratch/source"
    git ls-files -z | xargs -0 cp --parents --target-directory "$scratch/source"
    cd "$scratch/source"

    local file crate command files=(dns/cookie governance/tally features/music/search)
    for file in "${files[@]}"; do
        printf '#[test]\nfn edited() {\n    println!("before the edit");\n}\n' >> "src/$file.rs"
    done

    printf '| edit in | until its unit tests are built |\n|---|---|\n'
    for file in "${files[@]}"; do
        crate=$(basename "${file%/*}")
        command=(cargo test --quiet --lib --no-run)
        [ ! -e "src/${file%/*}/Cargo.toml" ] || command+=(--package "djdns-$crate")
        "${command[@]}"
        sed -i 's/before the edit/after the edit/' "src/$file.rs"
        /usr/bin/time --format "| \`$crate\` | %e s |" "${command[@]}" 2>&1
    done
}

cargo fetch --quiet --locked
if [ "${1:-}" = edits ]; then
    measure_edits
    exit
fi

printf '| command | time | processor time | largest process | all processes |\n|---|---|---|---|---|\n'
if [ "$#" -gt 0 ]; then
    measure "$@"
    exit
fi

excesses=''
measure_within_limit cargo build
measure_within_limit cargo test
# In the other order only the build differs.
rm -rf "$CARGO_TARGET_DIR"
measure_within_limit cargo test --no-run
[ -z "$excesses" ] || fail "${excesses}Split the crate whose compiler needs the most"
