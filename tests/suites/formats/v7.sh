# shellcheck shell=bash
# The data of version 0.7: known seals, holes in a history, promised music, a seal carried by file.
# shellcheck source=tests/suites/formats/check.sh
. "$(dirname "$0")/check.sh"
ip address add 192.0.2.7/32 dev lo

inbox() { HOME=/mnt/home-$1 PAGER=cat timeout 40 script -qec "${then[*]} /mnt/djdns inbox" /dev/null >said; }
# only_the_true_history MACHINE WHAT-HAS-THE-SEAL
only_the_true_history() {
    works "$1" page carry other.bundle || true; ! has 192.0.2.66 "$1" resolve www.ourclub --offline || fail "$2 does not keep out the removed founder's history"
    works "$1" page carry true.bundle; need '192.0.2.1$' "$1" resolve www.ourclub --offline
}
has_history() { need 192.0.2.11 "$1" page export ourband --height "$(cat gone.height)"; need 'It was sold' "$1" explain gone.ourband; need '"skipped":\[\]' "$1" page verify ourband --full --json; }
cp -a b b-of-then

# Each node first answers alone, so that no peer makes up for what it has lost.
set_clock 120; only_the_true_history r 'the stored known seal'; restore r; only_the_true_history r 'the known seal of a backup'
new_home n 8 /^contact/d; works n page carry root.bundle; works n page join . "$(cat root.id)" --replace; only_the_true_history n 'the known seal of a link'
rm -r n; works n page carry root.tree --replace; need '192.0.2.1$' n resolve www.ourclub --offline
start v; lacks 'djdns repair' v status; need 'page choose' v status; keep 'page show' v page show ourclub; is "the known seal" "$(pick 'j["known_seal"]' <'json/page show')" "$(cat ourclub.seal)"
keep 'page choose' v page choose ourclub "$(cat ourclub.seal)"; lacks 'page choose' v status; stop v
! works f page verify ourclub || fail "the alarm about a false seal is gone"
for node in c d; do has_history $node; done
keep 'page verify (a hole)' e page verify ourband; ! works e page verify ourband --full || fail "a hole passes the full check"
keep 'page carry --id' e page carry ourband.bundle --id "$(cat ourband.id)"; has_history e
works s config check || fail "the settings of then are refused: $(tail -n 1 said)"; need false s config get peers.udp; need 17 s config get peers.max-inbound
start t; ! ss -Hlun | grep -q '127.0.0.1:53 ' || fail "the daemon takes the port that another server had"; stop t
start b; copies b 'Rain Snow' || fail "Ben's machine lacks its copies"
keep 'track keep' b track keep ourband; is "what Ben keeps" "$(pick 'j["copies"], j["max_size"] // 10**6' <'json/track keep')" '(4, 7)'; stop b
for from in 'her disk' 'her backup'; do
    start c; inbox c; { grep -q unseen.ourband said && ! grep -q gone.ourband said; } || fail "$from does not know which changes Cleo has seen"
    stop c; restore c
done; has_history c

# Only the address in the page leads to g.
start g; works g page confirm campus || true; soon works g set fresh.campus 192.0.2.82
rm -r n; works n page carry campus.bundle; works n page join campus "$(cat campus.id)"; start n; soon has 192.0.2.82 n resolve fresh.campus; stop n g

# The stick goes on, and needs no new round. An unpacked directory would count as a copy, which signs nothing from a file.
rm [pqu]/recall [pqu]/inventory; touch [pqu]/votes/*
for node in p q u; do works $node page carry first-stick.bundle; done
keep 'page carry (a stick)' "$(cat stick.writer)" page carry stick.bundle
is "what the writer of the stick learns from it" "$(pick 'j["signatures"], j["statements"]' <'json/page carry (a stick)')" '(0, 0)'
for node in $(echo p q u p q u p q u | sed "s/^[^$(cat stick.writer)]*. //" | cut -c -9); do
    works "$node" page carry stick.bundle; works "$node" page export island --since 1 -o stick.bundle
done
for node in p q u; do need ': final' $node explain well.island; works $node page verify island --full; done

start a b c d j
need_no_damage a b c d j
soon all_are_on
keep_each b 'names orchard' status inbox peers 'proposals orchard' 'requests orchard' 'explain first.ourband' 'invite ourband' 'track list'
keep 'request status' j request status
keep_metrics 8041

# The invitation's seal is no longer the newest known seal.
rm -r n; start n; soon works n join "$(cat old.invitation)" --only-follow; soon has 192.0.2.12 n resolve unseen.ourband; stop n
rm -r n; start n; works n connect 127.0.0.1:31501; keep 'page join SEAL' n page join ourband "$(cat ourband.id)" "$(cat old.seal)" --light; soon has 192.0.2.12 n resolve unseen.ourband; stop n

# The next import replaces only the import of then, the corrected batch passes whole, and the next request includes the earlier two.
echo 'five A 192.0.2.26' >orchard.zone; soon works a names orchard import orchard.zone
is_replaced() { has 192.0.2.26 b inbox && ! grep -q 192.0.2.22 said; }; soon is_replaced; need 192.0.2.20 b inbox
approve_batches b orchard
soon has 192.0.2.23 a resolve three.orchard; need 192.0.2.25 a resolve four.orchard
works j add shed.orchard 192.0.2.31; soon has 192.0.2.31 a requests orchard; works a requests orchard --approve --yes; agree b orchard
soon has 2001:db8::30 a resolve shed.orchard AAAA; need 192.0.2.30 a resolve shed.orchard

# Cleo's restored machine takes new music, and not what she has forgotten.
works a track add Later --page ourband; agree b ourband; soon copies b 'Dawn Rain Snow'; soon copies c Dawn
# A script deletes only those copies that another member's machine promises to keep.
is_relieved() { works b track keep ourband --copies 0 && copies b ''; }; soon is_relieved
stop a b c d j

# The 30 days of a withdrawn album count from then.
has_withdrawn() { has "$(cut -c -8 withdrawn.sha256)" b track list --json; }; lacks_withdrawn() { ! has_withdrawn; }
rm -r b; mv b-of-then b
set_clock $((20 * 86400)); start b; works b clock confirm; stop b; start b; sleep 3; has_withdrawn || fail "a withdrawn album is gone after 20 days"; stop b
set_clock $((35 * 86400)); start b; works b clock confirm; stop b; start b; soon lacks_withdrawn; stop b

finish "known seals, histories, seen changes, an address, copies, open batches and requests, a carried seal, settings, backups"
