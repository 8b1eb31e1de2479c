# shellcheck shell=bash
# The data of version 0.9: markers that identify a disk, a restored machine's wait, a batch of 70 members, a renewal, an addition's mark,
# outvoted objections, and what depends on a default: backups, a site, shares, agents and an invitation.
# shellcheck source=tests/suites/formats/check.sh
. "$(dirname "$0")/check.sh"

is_final() { has '"status":"sealed"' "$1" explain "$2" --json; }
texts() { field '" ".join(sorted(it["data"] for it in j["answers"]))' "$1" resolve "$2" TXT; }
answers() { works "$1" agent ask "text.$2" --to "$2.ourband" --input task --within 30s && [ "$(cat said)" = HELLO ]; }
wipe() { rm -rf "$1" "home-$1"; mkdir "home-$1"; }
# What Ann has chosen, or has left at its default. Ben is a member, and z is not.
are_choices_kept() {
    soon shows 1 www.ourband '<h1>ourband</h1>'
    is "the shares of $1" "$(field 'sorted((it["name"].split(".")[0], it["public"]) for it in j)' a share list)" "[('films', False), ('posters', True)]"
    soon shows 2 films.ourband 'a film'; soon shows 4 posters.ourband 'a film'; soon shows 4 www.ourband '<h1>ourband</h1>'
    ! shows 4 films.ourband 'a film' || fail "the members' share of $1 admits a reader"
    answers b open || fail "the unrestricted agent of $1 does not work for a member: $(tail -n 1 said)"
    answers b closed || fail "the restricted agent of $1 does not work for a member: $(tail -n 1 said)"
    ! answers z closed || fail "the restricted agent of $1 works for a reader"
    keep 'agent show' a agent show closed; is "the restrictions of $1" "$(pick 'j["only_from"], j["no_network"]' <'json/agent show')" "(['participants'], True)"
}
mkdir films; echo 'a film' >films/index.html; echo hello >task; "$python" -m http.server -b 127.0.0.1 -d films 8096 >/dev/null 2>&1 &
set_clock 120

# m's disk is not mounted, then another disk is, and then the node is back. k's node is deleted, with the folder above it.
is "the exit code of a command without the disk" "$(exits m page create other --participant mia)" 3
mount -t tmpfs none disk; is "the exit code of a command with another disk" "$(exits m page create other --participant mia)" 3
is "what these commands have written" "$(ls disk)" ''
mv m disk/; need 192.0.2.40 m resolve diary.notes
mv folder aside; is "the exit code of a command after a node was deleted" "$(exits k page create other --participant kim)" 0
rm -r folder; mv aside folder; need 192.0.2.40 k resolve diary.notes

# Pia's restored machine still waits for Quin's machine. Rae's machine stays off, so only the stored response lets it sign.
waits_for_quin() { has "$(cat q.key)" p status --json && pick 'j["unsealed"]' <said | grep "$(cat q.key)" | grep -qv "$(cat r.key)"; }
start p r; soon waits_for_quin
! is_final p www.trio || fail "the restored machine signs before it has met Quin's"
stop p r; start p q; soon is_final q www.trio; works q page verify trio --full; stop p q

# Each node first answers alone, so that no peer makes up for what it has lost.
start z; is_final z www.ourband || fail "the reader has lost the page"; stop z
start b; soon shows 2 www.ourband '<h1>ourband</h1>'; keep inbox b inbox; stop b
start a; soon shows 1 www.ourband '<h1>ourband</h1>'
need 'the boiler' a watch --once --no-desktop; ! grep -q 'my printer' said || fail "Ann gets the notice of an objection twice"
start b c z
need_no_damage a b c z
soon all_are_on ourband
keep_each a 'people ourtown' 'proposals ourtown' 'page successors choir' 'page history ourband' 'page show ourband' 'site list' 'share list' 'agent list' \
    'invite ourband' status
keep_metrics 8041
for reason in 'my printer' 'the boiler'; do need "$reason" a page history ourband; done

# One vote removes all 70 members, who leave one by one during the next steps.
soon works b vote ourtown "$(cat removal.id)"

# The batch has its first id, and Ann's retry keeps Ben's record.
keep vote b vote ourband "$(cat shortened.id)"; soon is_final c one.ourband; lacks 192.0.2.23 c resolve two.ourband
keep retry a retry "$(cat added.id)"; soon works c vote ourband "$(grep -oE '[0-9a-f]{64}' json/retry | sed -n 1p)"
soon has 'from ann' b resolve note.ourband TXT; is "the records after the retry" "$(texts b note.ourband)" '"from ann" "from ben"'

# The renewal has only the three active members, and seals.
for node in b c; do soon works $node page switch choir "$(cat successor.id)" --yes; done
counts b choir 3 || fail "the renewed page has other members"; soon has '"height":[1-9]' c page show choir --json; need 192.0.2.70 c resolve www.choir

are_choices_kept "Ann's machine"

# The invitation of then brings a new member.
start n; keep join n join "$(cat invitation)" --name nora; soon has nora a admit ourband --json; keep admit a admit ourband nora
for node in b c; do soon works $node vote ourband "$(pick 'j["admitted"][0]["operation"]' <json/admit)"; done; soon counts n ourband 4; stop n

# The batch needs a seal for each member.
has_at_most() { sleep 1; [ "$(field 'len(j["roster"])' b page show ourtown)" -le "$1" ]; }; for left in 50 25 2; do soon has_at_most $left; done
for node in a b; do verify $node ourband ourtown choir; done
stop a

# The backup without --keys has the pages and no key. The other backup brings back all that Ann has chosen.
wipe a; keep 'restore (no keys)' a restore plain.backup --yes; need 192.0.2.20 a resolve nas.ourband
is "the keys from the backup without keys" "$(field '[it["key"] for it in j if it["key"] == "'"$(cat a.key)"'"]' a key list)" '[]'
start a; soon shows 1 www.ourband '<h1>ourband</h1>'; stop a
wipe a; keep restore a restore keys.backup --same-node --yes; start a; are_choices_kept "Ann's backup"
soon works a set after.ourband 192.0.2.90; soon has 192.0.2.90 b inbox
stop a b c z

finish "markers, a replacement, a long batch, a renewal, an addition, objections, a site, shares, agents, an invitation, backups"
