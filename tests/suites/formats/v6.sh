# shellcheck shell=bash
# The data of version 0.6: corrections, kept music, reverse names, web addresses, tree files.
# shellcheck source=tests/suites/formats/check.sh
. "$(dirname "$0")/check.sh"
export SSL_CERT_FILE=/mnt/web.pem

player() { curl -s -m 20 "http://127.0.0.1:8061/rest/$1?v=1.16.1&c=check&f=json&apiKey=$(cat player.password)&$2" | pick "(lambda r: $3)(j['subsonic-response'])"; }
# Takes away every way over UDP.
move() { rm -f "$1/peers"; sed -i "/^contact/d; s/:315[0-9]*/:$2/" "home-$1/.config/djdns/djdns.toml"; }
"$python" web.py >/dev/null 2>&1 &

# Hal's machine has listened for a week, so after a month it knows that Kim is gone. Its backup knows since when. A verdict needs a peer.
set_clock $((40 * 86400)); new_home m 8 /^contact/d; echo "contact = ['127.0.0.1:31507']" >>home-m/.config/djdns/djdns.toml
start h m; works h clock confirm; works m page join duet "$(cat duet.id)" || true; soon has 'page renew' h status; stop m h
restore h; start h m; works h clock confirm; soon has '\(39\|40\) days' h status; stop m h

# Each node first answers alone, so that no peer makes up for what it has lost.
set_clock 120; start r; need www.valley r resolve 10.20.0.7; keep 'resolve ADDRESS' r resolve 10.20.0.7; stop r
start j; lacks www.valley j resolve 10.20.0.7; lacks reverse-names j status; stop j
start b; copies b 'Rain Snow' || fail "Ben's machine lacks its copies"
is "Ben's copy" "$(on b track get Snow -o - | sha256sum | cut -d ' ' -f 1)" "$(cat song.sha256)"
for id in correction import-2; do need "$(cut -c -8 $id.id)" b inbox; done
lacks "\"id\":\"$(cat replaced.id)" b inbox --json; lacks 192.0.2.21 b inbox; stop b
start a; is "the playlist" "$(player getPlaylist "id=$(cat playlist.id)" "[(s['track'], s['title']) for s in r['playlist']['entry']]")" "[(1, 'Snow'), (2, 'Rain')]"
is "the stars" "$(player getStarred2 '' "' '.join(it['id'] for kind in ('song', 'album') for it in r['starred2'][kind])")" "$(cat song.id) $(cat album.id)"
is "the album" "$(player getAlbum "id=$(cat album.id)" "r['album']['name']")" Weather
need batch a agent list --json; need 'Runs batches' a agent find batch
verify a ourclub ourband choir board orchard valley .; stop a

for file in root root-snapshots; do
    rm -rf n; new_home n 8 /^contact/d; keep 'page carry (a tree)' n page carry $file.tree --replace; need 192.0.2.50 n resolve www.valley
done
works s config check || fail "the settings of then are refused: $(tail -n 1 said)"
need socks5 s config get peers.proxy; need https://club.example s config get peers.contact; need off s config get peers.web-address
keep 'config get' s config get peers.contact; keep 'config set' s config set dnssec on; keep 'config unset' s config unset dnssec

# Only the stored web address, or that of the invitation, leads to g.
move g 31609; move w 31600; mv home-g/.config/djdns/keys/retired aside; start g; need retired g status; mv aside home-g/.config/djdns/keys/retired
need 0.0.0.0 g resolve ads.example; works g page confirm campus; soon works g set fresh.campus 192.0.2.82
start w; soon has 192.0.2.82 w resolve fresh.campus; stop w g
restore w; move w 31610; move g 31619; start g w; soon has 192.0.2.82 w resolve fresh.campus; stop w
start n; soon works n join "$(cat campus.invitation)" --only-follow; soon has 192.0.2.82 n resolve fresh.campus; keep 'connect URL' n connect https://127.0.0.1:8443/djdns; stop n g

start a b c d j
need_no_damage a b c d j
soon all_are_on
keep_each a names machines status inbox 'proposals ourclub' 'requests orchard' 'explain www.valley' 'track list' 'agent list'
keep_metrics 8041

# A new change still includes the open correction, and a co-author's change what he has proposed too.
keep add a add nas.ourclub 192.0.2.19; soon works b vote ourclub "$(pick 'j["id"]' <json/add)"; soon works b vote ourclub "$(cat import-2.id)"
soon has 2001:db8::20 d resolve nas.ourclub AAAA; need 192.0.2.20 d resolve nas.ourclub; soon has 192.0.2.22 d resolve two.ourclub
works b add wiki.board 192.0.2.41; agree c board; soon has 192.0.2.41 d resolve wiki.board; need 192.0.2.40 d resolve wiki.board
# The job's next file replaces its request of then, and makes it no owner.
need 192.0.2.32 a requests orchard; echo 'pond A 192.0.2.33' >orchard.zone; keep 'request apply --whole' j request orchard apply orchard.zone --whole
is_replaced() { has pond a requests orchard && ! grep -q shed said; }; soon is_replaced
works a requests orchard --approve --yes; agree b orchard; soon has 192.0.2.33 a resolve pond.orchard; lacks "$(cat j.key)" a page export orchard

# Hosts keep new music unasked, also Ben's restored machine. Cleo's does not.
stop b; restore b; start b
works a track add Later --page choir; agree d choir; works a track add Later --page ourband; agree c ourband
soon copies d Dawn; soon copies b 'Dawn Rain Snow'; copies c '' || fail "Cleo's machine keeps music that she has declined"

keep 'track edit' a track edit Weather --title Seasons; keep 'agent edit' a agent edit shell --words 'Runs jobs'
works a page confirm valley || true; keep set a set files.valley gone.valley; keep 'names (a dead alias)' a names valley; keep 'names rename' a names rename files.valley share.valley
echo '192.0.2.60 printer' >hosts; keep 'names import' a names valley import hosts; keep delete a delete share.valley
keep 'set (a request)' j set gate.orchard 192.0.2.34; keep 'page follow --reverse-names' j page follow . --reverse-names
stop a b c d j

set_clock $((3 * 365 * 86400)); restore r; start r; works r clock confirm; need www.valley r resolve 10.20.0.7

finish "corrections, a job's file, a corrected album, kept music, an agent, reverse names, web addresses, settings, tree files, backups"
