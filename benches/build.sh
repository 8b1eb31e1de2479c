#!/usr/bin/env bash
# Measures the processor time and the peak memory of the library's unoptimised build, beside a released version.
#
#     benches/build.sh                     beside version 0.6
#     ROUNDS=1 benches/build.sh COMMIT
#
# Each build is the first build of `cargo run`: incremental, with an empty cache. Dependencies are built before, and do not count.
# The two sources take turns. It prints the medians, and fails if this source needs over 1.03 of the baseline's time or memory.
# shellcheck source=benches/common.sh
. "$(dirname "$0")/common.sh"

baseline=${1:-1f7d2501}
rounds=${ROUNDS:-5}
need cargo git awk
[ -x /usr/bin/time ] || fail "missing: GNU time. On Debian: sudo apt install time"
git cat-file -e "$baseline^{commit}" || fail "there is no commit $baseline"
make_scratch

mkdir "$scratch/baseline" "$scratch/current"
git archive "$baseline" | tar -x -C "$scratch/baseline"
git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$scratch/current"

# Cargo calls this in place of the compiler, for the library and its build script.
cat > "$scratch/timed" << 'END'
#!/bin/sh
[ "$CARGO_CRATE_NAME" = djdns ] || exec "$@"
exec /usr/bin/time --append --output "$CARGO_MANIFEST_DIR.costs" --format '%U %S %M' "$@"
END
chmod +x "$scratch/timed"

export CARGO_TARGET_DIR=$PWD/target/versions CARGO_INCREMENTAL=1 RUSTC_WORKSPACE_WRAPPER=$scratch/timed
for _ in $(seq "$rounds"); do
    for source in baseline current; do
        cargo clean --quiet --manifest-path "$scratch/$source/Cargo.toml" --package djdns
        cargo build --quiet --manifest-path "$scratch/$source/Cargo.toml" --locked --lib
    done
done

for source in baseline current; do
    awk '{ print $1 + $2 }' "$scratch/$source.costs" | median
    awk '{ print $3 / 1048576 }' "$scratch/$source.costs" | median
done | xargs | awk -v baseline="$baseline" '{
    printf "%-20s %12s %12s %6s\n", "", baseline, "this source", "ratio"
    printf "%-20s %12.1f %12.1f %6.3f\n", "processor time, s", $1, $3, $3 / $1
    printf "%-20s %12.2f %12.2f %6.3f\n", "peak memory, GiB", $2, $4, $4 / $2
    exit ($3 > 1.03 * $1 || $4 > 1.03 * $2)
}' || fail "the build is over its budget. docs/internals/development.md lists what is expensive to compile"
