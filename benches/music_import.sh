#!/usr/bin/env bash
# Stores many small music files, and prints how many `djdns track add` stores a second.
#
#   FILES=5000 ROUNDS=3 benches/music_import.sh
#
# The files are WAV files of 16 KB in albums of ten. Each round starts a daemon with an empty store. The time covers the
# whole command: finding the files, reading their tags, storing them, and syncing them to disk. It prints the median.
# The data directory is in TMPDIR, which has to be on a real disk.
. "$(dirname "$0")/common.sh"
need ip unshare awk python3
need_djdns
in_own_namespace "$@"
make_scratch
files=${FILES:-5000}
[ "$(stat -f -c %T "$scratch")" != tmpfs ] || fail "$scratch is in memory. Set TMPDIR to a folder on a disk"

python3 - "$scratch/music" "$files" << 'PYTHON'
import os, sys, wave
for n in range(int(sys.argv[2])):
    folder = f"{sys.argv[1]}/Album {n // 10}"
    os.makedirs(folder, exist_ok=True)
    with wave.open(f"{folder}/{n % 10 + 1:02} Track {n}.wav", "wb") as file:
        file.setparams((1, 2, 8000, 0, "NONE", ""))
        file.writeframes(os.urandom(16000))
PYTHON
sync -f "$scratch"

for round in $(seq "${ROUNDS:-3}"); do
    home=$scratch/$round
    mkdir -p "$home/data"
    serve_on "0-$(($(nproc) - 1))" "$home" serve --dns 127.0.0.1:0 --content 127.0.0.1:0 "${alone[@]}"
    for _ in $(seq 100); do
        [ ! -S "$home/data/control.sock" ] || break
        sleep 0.1
    done
    [ -S "$home/data/control.sock" ] || fail "the daemon does not start: $(cat "$home/djdns.log")"
    start=$(now_us)
    own "$home" track add "$scratch/music" --no-propose > /dev/null 2> "$home/log" || fail "$(tail -n 3 "$home/log")"
    echo $((files * 1000000 / ($(now_us) - start))) >> "$scratch/rates"
    stored=$(find "$home/data/content" -name '*.tree' | wc -l)
    [ "$stored" -eq "$files" ] || fail "$stored of $files files are stored"
    kill "$server"
    wait "$server" || true
done
echo "$files files of 16 KB: $(median < "$scratch/rates") files a second (rounds: $(xargs < "$scratch/rates"))"
