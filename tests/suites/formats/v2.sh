# shellcheck shell=bash
# The data of version 0.2: two nodes, music, an agent, a backup, a bundle.
# shellcheck source=tests/suites/formats/check.sh
. "$(dirname "$0")/check.sh"
patience=30 needs_data_dir=yes

# One user has both nodes.
for node in a b d; do mkdir home-$node; mount --bind home home-$node; done
set_clock 60
for pair in a:1 b:2; do
    n=${pair#*:}
    serve "${pair%:*}" --dns "127.0.0.1:530$n" --http "127.0.0.1:805$n" --content "127.0.0.1:806$n" --dht off --listen "127.0.0.1:3150$n" \
        --upstream 127.0.0.1:9
done
for node in a b; do
    need 192.0.2.80 $node resolve www.band; need 192.0.2.1 $node resolve n77.band
    verify $node band
    need 'Take 2' $node track list band; need later $node proposals band; need cleo $node page participants band
done
[ "$(curl -s "http://127.0.0.1:8062/content/$(cat song.sha256)" | sum)" = "$(cat song.sha256)" ] || fail "the song is gone"
need 'message of then' a agent inbox --all; need text.copy b agent tasks; need fay b request status; need zoe a key name
need 500 b page follow band

soon has 127.0.0.1 a peers
# The agent's card has expired, and the daemon renews it after its start.
has_card() { [ "$(field 'len(j[0]["nodes"])' a agent list)" -gt 0 ]; }
soon has_card
keep_each a 'resolve www.band' 'explain www.band' 'page list' 'page show band' 'page participants band' 'page history band' \
    'page verify band' 'proposals band' 'audit band' 'key list' 'track list' 'agent list' 'agent find' 'agent inbox --all' 'config show' beacon
keep_each b 'agent tasks' 'request status'
for route in tracks peers; do curl -s "http://127.0.0.1:8061/$route" >"json/GET %2F$route"; done
keep_metrics 8051

op=$(on b set after.band A 192.0.2.90 --as cleo) || fail "keys of then do not sign"
works b vote band "$op" --as dan || fail "keys of then do not vote"
is_final() { has 192.0.2.90 a resolve after.band && ! has 'not final' a explain after.band; }
soon is_final
works c restore a.backup || fail "the backup: $(tail -n 1 said)"
need 192.0.2.80 c resolve www.band
works d page carry band.bundle || fail "the bundle: $(tail -n 1 said)"

finish "two nodes that seal on, music, an agent, a backup, a bundle"
