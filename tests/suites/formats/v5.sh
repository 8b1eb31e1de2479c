# shellcheck shell=bash
# The data of version 0.5: trees, lent seats, a batch of admissions, a theft, successors, settings.
# shellcheck source=tests/suites/formats/check.sh
. "$(dirname "$0")/check.sh"
patience=30
# `portal` needs a nameserver of the network. No route leads there.
echo 'nameserver 192.0.2.99' >"$resolv_conf"

# What is left to do happens only with a command that is not quiet.
loudly() { local node=$1; shift; HOME=/mnt/home-$node timeout 40 "${then[@]}" /mnt/djdns "$@" >said 2>&1; }
trees() { field '[(t["name"], t["bytes_max"] >> 20) for t in j["trees"]]' "$1" page list --tree; }
# What Ann's machine has by itself.
is_whole() {
    is "the trees on $1" "$(trees "$1")" "[('band.valley.', 20)]"
    is "the successor on $1" "$(field 'j["switched_to"]' "$1" page successors "$(cat choir.id)")" "$(cat successor.id)"
    need notes.choir "$1" people choir show dan; soon shows 1 lamps.choir 'hello ann'
    need dan.example "$1" people orchard show dan; need withdrawn "$1" requests valley --all
    is "the loan on $1" "$(field 'sorted(part for seat in j["roster"] for _, part in seat["away"])' "$1" page show ourclub)" '[4000, 6000]'
    verify "$1" ourclub orchard board valley band.valley choir "$(cat choir.id)"
}
"$python" application.py >/dev/null 2>&1 & touch posted

# Each node first answers alone, so that no peer makes up for what it has lost.
set_clock 120; start a; is_whole a; stop a
start r; is "the reader's trees" "$(trees r)" "[('valley.', 50)]"; need 192.0.2.50 r resolve www.farm.valley; stop r
mv home-b/.config/djdns/keys/ben.key aside; start b; need keys/ben.key b status; mv aside home-b/.config/djdns/keys/ben.key
is "whether Ben has declined" "$(field 'j["successors"][0]["declined"]' b page successors choir)" True; stop b
start c; need 'old key can still' c status; need films.band.valley c status; need '"notices":\[{' c inbox --json; keep 'inbox (a link)' c inbox; stop c

# The service keeps its port, although the default is free now, and starts with the settings of then after a typing error.
works s config check || fail "the settings of then are refused: $(tail -n 1 said)"; keep 'config show' s config show
for words in 5335 tls://dns.example listed broken.example anchors.txt; do need $words s config show; done
echo 'dns = [' >>home-s/.config/djdns/djdns.toml; NOTIFY_SOCKET=/run/none DJDNS_DATA_DIR=/mnt/s start s; sed -i '$d' home-s/.config/djdns/djdns.toml
is "the addresses of the service" "$(field 'j["dns"][0] + " " + j["http"]' s status)" "127.0.0.1:5309 $(cat moved.address)"; keep portal s portal; stop s

# Ann's and Zoe's machines have forgotten each other, and the link has an old address. A new reader still gets Zoe's page.
rm -f a/peers z/peers; sed -i /^contact/d home-z/.config/djdns/djdns.toml; works a page forget "$(cat farm.valley.id)" --yes || true
works z page forget valley --untrust --yes; new_home n 4; start a z n
soon works n join "$(cat valley.invitation)" --only-follow; soon has 192.0.2.50 n resolve www.farm.valley
keep 'page follow --tree' n page follow valley --tree; keep 'page follow --no-tree' n page follow valley --no-tree
works n key new nora; keep 'found --alone' n found shop.valley --alone --request-link
start b c i r
need_no_damage a b c i r z
stop z; soon has shop a requests valley; cp a.answer 'json/machines --old-machine'
keep_each a status 'status --check' inbox 'page list --tree' 'page list --all' 'page successors choir' 'page participants ourclub' 'people ourclub' \
    'people ourclub lending' 'people orchard show dan' 'proposals board' 'admit board' 'requests valley --all' 'explain www.farm.valley' 'share list'
keep_metrics 8041

# The tree of then takes a later page, without a query.
soon works a requests valley --approve --yes; soon has '"stored":4' r page list --tree --json; stop n r

# Ben's machine signs for Dan, and the watcher of then sends its token.
start_watcher
soon works b set fresh.ourclub A 192.0.2.82; fresh=$(grep -oE '[0-9a-f]{64}' said); soon grep -q '^Bearer tk_example ' posted; stop watch
soon works a vote ourclub "$fresh"; soon has ': final' b explain fresh.ourclub

# A machine that became a host before hosts kept music keeps it only with consent.
mkdir First; "$python" -c 'import wave; song = wave.open("First/Harbour.wav", "w"); song.setparams((1, 1, 8000, 0, "NONE", "")); song.writeframes(bytes(8000))'
works b track add First --page ourclub; agree a ourclub
is_asked() { loudly a status || true; grep -q 'keeps none of its music' said; }; soon is_asked
copies a '' || fail "Ann's machine keeps music without her consent"
works a track keep ourclub; soon copies a Harbour

# What was open passes, and what was to follow it follows.
soon works b vote board "$(cat batch.id)"; soon works b vote orchard "$(cat removal.id)"; soon works a vote band.valley "$(cat replacement.id)"
keep 'page switch' b page switch choir "$(cat successor.id)" --yes; soon shows 2 lamps.choir 'hello ben'; soon has '"height":[1-9]' a page show choir --json
soon counts a orchard 2; are_grants_ending() { loudly a status; has seeds a proposals orchard; }; soon are_grants_ending
is_replaced() { loudly c status; [ "$(field "[k['name'] for k in j if k['key'] != '$(cat l.key)']" c key list)" = "['cleo']" ]; }; soon is_replaced
soon counts a board 5; keep admit a admit board ida; soon works b vote board "$(pick 'j["admitted"][0]["operation"]' <json/admit)"
is_seat_lent() { loudly i status; grep -q 'seat is lent to ben' said; }; soon is_seat_lent
keep 'people lending (a lender)' i people board lending; keep 'delegate --back' i delegate board --back
keep 'delegate --seat' b delegate orchard --to ann --seat --allow-concentration; keep 'people end' a people choir end dan
cut -d ' ' -f 1 newcomers >leavers; keep 'people remove --file' a people board remove --file leavers
keep 'page carry-over' a page carry-over "$(cat choir.id)" "$(cat successor.id)"; keep 'page renew --rename' a page renew ourclub --rename newclub --yes
stop a b c i

set_clock $((3 * 365 * 86400)); rm -r a; mkdir home-e
keep restore e restore a.backup --same-node --yes; start e; works e clock confirm; is_whole e; keep autostart e autostart
grep -q '"token"' json/autostart || fail "the backup lacks the token"

finish "a tree, link hosts, a parent, lent seats, a batch, grants, a theft, a successor, known keys, a token, settings, ports, a backup"
