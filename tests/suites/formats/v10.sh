# shellcheck shell=bash
# The data of version 0.10: a share that a restore has left closed, agents for members and for anyone, a request of 40 names, an open rename,
# an open admission, two versions of a site, and backups.
# shellcheck source=tests/suites/formats/check.sh
. "$(dirname "$0")/check.sh"

is_final() { has '"status":"sealed"' "$1" explain "$2" --json; }
answers() { works "$1" agent ask "text.$2" --to "$2.ourband" --input task --within 30s && [ "$(cat said)" = HELLO ]; }
wipe() { rm -rf "$1" "home-$1"; mkdir "home-$1"; }
all_sign() { [ "$(on a page show ourband --json | grep -o '"voting_node":"' | wc -l)" = 4 ]; }
# What Ann has chosen, or has left at its default. Ben is a member, and the job j is not.
are_choices_kept() {
    soon shows 1 www.ourband '<h1>second</h1>'; soon shows 2 films.ourband 'a film'
    ! shows 4 films.ourband 'a film' || fail "the members' share of $1 admits a reader"
    answers b members || fail "the members' agent of $1 does not work for a member: $(tail -n 1 said)"
    answers j anyone || fail "the open agent of $1 does not work for a reader: $(tail -n 1 said)"
    ! answers j members || fail "the members' agent of $1 works for a reader"
}
mkdir films; echo 'a film' >films/index.html; echo hello >task; "$python" -m http.server -b 127.0.0.1 -d films 8096 >/dev/null 2>&1 &
set_clock 120

# Rae's share is still closed, and opens when she confirms it.
start r; need reopen r status; ! shows 6 diary.notes 'a film' || fail "a share that was not confirmed is open"
works r repair --reopen --yes; soon shows 6 diary.notes 'a film'; stop r

# Each node first answers alone, so that no peer makes up for what it has lost.
start j; is_final j old.ourband || fail "the job has lost the page"; need host40 j request status --json; stop j
start b; soon shows 2 www.ourband '<h1>second</h1>'; need 'Forty hosts' b inbox; need 'A better name' b inbox; keep inbox b inbox; stop b
start a b c j n
need_no_damage a b c j n
keep_each a 'people ourband' 'proposals ourband' 'requests ourband' 'page history ourband' 'page show ourband' 'names ourband' 'site list' \
    'site versions www.ourband' 'share list' 'agent list' status
keep_metrics 8041
are_choices_kept "Ann's machine"

# The request, the rename and the admission pass by their first ids.
for node in a b; do soon works $node vote ourband "$(cat request.id)"; done; soon is_final c host40.ourband; soon is_final j host1.ourband
keep vote b vote ourband "$(cat rename.id)"; soon is_final c new.ourband; lacks 192.0.2.30 c resolve old.ourband
for node in b c; do soon works $node vote ourband "$(cat admission.id)"; done; soon counts a ourband 4
soon works n host ourband; soon all_sign
for node in a b; do verify $node ourband; done
stop a

# The backup without keys has the pages and no key. The other backup brings back all that Ann has chosen.
wipe a; keep 'restore (no keys)' a restore plain.backup --yes; need 192.0.2.30 a resolve old.ourband
is "the keys from the backup without keys" "$(field '[it["key"] for it in j if it["key"] == "'"$(cat a.key)"'"]' a key list)" '[]'
wipe a; keep restore a restore keys.backup --same-node --yes; start a; are_choices_kept "Ann's backup"
soon works a set after.ourband 192.0.2.90; soon has 192.0.2.90 b inbox
stop a b c j n

finish "a closed share, a long request, a rename, an admission, a site, agents, backups"
