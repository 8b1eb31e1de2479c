# shellcheck shell=bash
# The data of version 0.8: a disk's marker, a tree's subpage, an objection, an unfinished restore.
# shellcheck source=tests/suites/formats/check.sh
. "$(dirname "$0")/check.sh"
set_clock 120

# The disk is not mounted, and then has the node.
is "the exit code of a command without the disk" "$(exits m page create other --participant mia)" 3
is "what a command without the disk has written" "$(ls disk)" ''
mount -t tmpfs none disk; mv m disk/; need 192.0.2.40 m resolve diary.notes

# Each node first answers alone, so that no peer makes up for what it has lost.
seats=l/light/$(cat large.id).seats; start l; need 192.0.2.50 l resolve www.ourclub; keep 'page show (light)' l page show ourclub; stop l
[ -s "$seats" ] || fail "the light copy has lost its seats"
start u; need '192.0.2.1$' u resolve www.ourclub; lacks 'djdns repair' u status; stop u
[ -s "u/$(cat ourclub.id).contradicted" ] || fail "the contradicted log is gone"
need 192.0.2.66 t resolve www.ourclub --offline

# The page names neither the machine of the second backup nor the restored one, but the machine before them.
need 'djdns host band' s status; works s demo; keep 'status (restored)' s status
rm -r s; keep restore s restore second.backup --yes; need 'djdns host band' s status

start g a b c
need_no_damage g a b c
soon all_are_on band

# The subpage of the tree follows its link.
start t; works t connect 127.0.0.1:31501; soon has '192.0.2.1$' t resolve www.ourclub; stop t
[ -s "t/$(cat ourclub.id).contradicted" ] || fail "the log from the tree is not kept"

# The refused request is sent again only by its command.
need 'page ask-parent' a status; is "Ann's requests" "$(field '[it["state"] for it in j]' a request status)" "['refused']"
lacks 'my printer' a watch --once --no-desktop; need 'my printer' a inbox; need '"objection"' a inbox --json; keep inbox b inbox
keep_each a status 'proposals band' 'proposals band --all' 'page history band' 'page show band' 'request status'
keep 'page ask-parent' a page ask-parent band; soon has '"mark":"proved-seal"' g requests . --json; keep requests g requests .
keep_metrics 8042
keep 'requests --approve' g requests . --approve --yes; is_linked() { ! has 'page ask-parent' a status; }; soon is_linked

# The objection counts, the withdrawn proposal stays withdrawn, and the shortened batch passes.
lacks 192.0.2.21 b inbox; lacks 192.0.2.20 b inbox
approve_batches b band
soon has ': final' c explain one.band; lacks 192.0.2.23 c resolve two.band
soon works c vote band "$(cat objected.id)"; soon has ': final' b explain www.band; need 'my printer' b page history band
for node in a b c; do works $node page verify band --full; done
stop g a b c

finish "a disk's marker, a tree's subpage, seats, an asked seal, an objection, a shortened batch, a second restore"
