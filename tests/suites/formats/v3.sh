# shellcheck shell=bash
# The data of version 0.3: a site, a share, claimed names, a light copy, a playlist, a confined agent.
# shellcheck source=tests/suites/formats/check.sh
. "$(dirname "$0")/check.sh"
patience=20 command_seconds=30 needs_data_dir=yes

# start_at NODE DIGIT OPTION...
start_at() {
    serve "$1" --dns "127.0.0.1:530$2" --http "127.0.0.1:805$2" --content "127.0.0.1:806$2" --web "127.0.0.1:807$2" --dht off \
        --listen "127.0.0.1:3150$2" --upstream 127.0.0.1:9 "${@:3}"
}
dyndns() { curl -s -m 10 -u "$(cat "$2.secret")" "http://127.0.0.1:805$1/nic/update?hostname=$3&myip=$4"; }
player() { curl -s -m 10 "http://127.0.0.1:806$1/rest/$2?v=1.16.1&c=check&f=json&apiKey=$(cat player.password)&$3"; }
asked() { player "$1" "$2" "$3" | pick "(lambda r: $4)(j['subsonic-response'])"; }
# The response code of an RFC 2136 update that adds an address below home.ourclub, signed with a stored secret.
signed() {
    "$python" - "$(cat "$1.secret")" "$2" "$3" "$offset" <<'END'
import base64, hmac, socket, struct, sys, time
(key, secret), (name, address, offset) = sys.argv[1].split(":"), sys.argv[2:]
wire = lambda name: b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"
head = lambda more: struct.pack(">6H", 7, 5 << 11, 1, 0, 1, more)
body = wire("home.ourclub") + struct.pack(">2H", 6, 1) + wire(name) + struct.pack(">HHIH", 1, 1, 60, 4) + socket.inet_aton(address)
when = wire("hmac-sha256") + struct.pack(">HIH", 0, int(time.time()) + int(offset), 300)
mac = hmac.digest(base64.b64decode(secret), head(0) + body + wire(key) + struct.pack(">HI", 255, 0) + when + bytes(4), "sha256")
data = when + struct.pack(">H", 32) + mac + struct.pack(">3H", 7, 0, 0)
with socket.socket(type=socket.SOCK_DGRAM) as udp:
    udp.settimeout(10)
    udp.sendto(head(1) + body + wire(key) + struct.pack(">HHIH", 250, 255, 0, len(data)) + data, ("127.0.0.1", 5301))
    print({0: "NOERROR", 5: "REFUSED", 9: "NOTAUTH"}.get(udp.recv(4096)[3] & 15, "another code"))
END
}
# What one node has by itself: the site, the names, the secrets and what a player saved.
is_whole() {
    local node=$1 n=$2
    is "the site on $node" "$(web "$n" www.ourclub /)" '<h1>second</h1>'
    is "the site's long file on $node" "$(web "$n" www.ourclub /long.txt | sum)" "$(cat long.sha256)"
    need 192.0.2.3 "$node" resolve home.ourclub; need 192.0.2.10 "$node" resolve old.home.ourclub; need 192.0.2.1 "$node" resolve n1200.homelab
    is "the revoked secret on $node" "$(dyndns "$n" revoked home.ourclub 192.0.2.66)" badauth
    is "the secret for AAAA on $node" "$(dyndns "$n" narrow nas.home.ourclub 192.0.2.66)" nohost
    is "the playlist on $node" "$(asked "$n" getPlaylist "id=$(cat playlist.id)" "[(s['title'], s['discNumber']) for s in r['playlist']['entry']]")" \
        "[('Take 2-1', 2), ('Take 1-1', 1)]"
    is "the star on $node" "$(asked "$n" getStarred2 '' "[(s['id'], s['userRating'], s['playCount']) for s in r['starred2']['song']]")" "[('$(cat song.id)', 4, 1)]"
    is "the queue on $node" "$(asked "$n" getPlayQueue '' "r['playQueue']['position']")" 500
    is "the song on $node" "$(player "$n" stream "id=$(cat song.id)" | sum)" "$(cat song.sha256)"
    need /sys "$node" agent show shell; need later "$node" proposals ourclub
}

# Each node first answers alone, so that no peer makes up for what it has lost.
set_clock 120
start_at c 3 --peer 127.0.0.1:31501; need 192.0.2.1 c resolve n77.homelab; need light c page list
start_at b 2 --peer 127.0.0.1:31501; is "the host's copy of the site" "$(web 2 www.ourclub /long.txt | sum)" "$(cat long.sha256)"
need 192.0.2.3 b resolve home.ourclub
stop b c
# Some metrics appear only with an upstream that responds, and with a secondary. One server that agrees to everything is both.
"$python" -c '
import socket
udp = socket.socket(type=socket.SOCK_DGRAM); udp.bind(("127.0.0.1", 5309))
while True: query, sender = udp.recvfrom(4096); udp.sendto(query[:2] + bytes([query[2] | 128, 128]) + query[4:], sender)' & daemons[upstream]=$!
(umask 077; cut -d : -f 2 lab.secret >home-a/.config/djdns/mirror.key)
printf '%s\n' '[transfer]' 'key = "mirror"' 'secret-file = "mirror.key"' 'notify = ["127.0.0.1:5309"]' >home-a/.config/djdns/djdns.toml
start_at a 1 --upstream 127.0.0.1:5309; is_whole a 1
start_at b 2 --peer 127.0.0.1:31501; start_at c 3 --peer 127.0.0.1:31501
verify a ourclub home.ourclub homelab
is "the participants" "$(on b page participants ourclub --json | pick "sorted((p['name'], p['share_bp']) for p in j)")" "[('ann', 5000), ('ben', 5000)]"
album=$(asked 1 getSong "id=$(cat song.id)" "r['song']['albumId']") || fail "the song has no album"
is "the album" "$(asked 1 getAlbum "id=$album" "(lambda a: (a['name'], a['artist'], a['year'], a['genre'], a['songCount'], [d['title'] for d in a['discTitles']]))(r['album'])")" \
    "('Two Discs', 'The Examples', 2001, 'Folk', 3, ['Evening 1', 'Evening 2'])"

is "an update by dyndns2" "$(dyndns 1 good home.ourclub 192.0.2.4)" 'good 192.0.2.4'
is "a signed update" "$(signed good new.home.ourclub 192.0.2.5)" NOERROR
is "an update signed with the revoked secret" "$(signed revoked new.home.ourclub 192.0.2.66)" NOTAUTH
soon has 192.0.2.5 b resolve new.home.ourclub; soon has 192.0.2.1 c resolve n1111.homelab
need lan.home.ourclub a name list --json

mkdir films; echo 'a film' >films/index.html
"$python" -m http.server -b 127.0.0.1 -d films 8096 >/dev/null 2>&1 & daemons[films]=$!
soon shows 2 films.ourclub 'a film'
is "who may use the share" "$(on a share list --json | pick "[(s['port'], s['public']) for s in j]")" '[(8096, False)]'

# The agent's program is a shell. Its task tries a folder that is allowed, one that is not, and the server above.
# shellcheck disable=SC2016
echo 'for try in "ls /sys" "ls /var" ": >/dev/tcp/127.0.0.1/8096"; do (eval "$try") >&2 && echo yes || echo no; done' >task
on b agent ask text.run --to shell.ourclub --input task -o result >said 2>&1 || fail "the agent does not work: $(tail -n 1 said)"
is "what a task may do" "$(xargs <result)" 'yes no no'
keep 'agent show' a agent show shell; is "who may give tasks" "$(pick "j['only_from']" <'json/agent show')" "['participants']"
{ echo exit; head -c 3M /dev/zero; } >task
need '2 MiB' a agent ask text.run --to shell.ourclub --input task -o large

on a resolve www.example.org >said 2>&1 || true
keep_each a status stats inbox peers 'site list' 'share list' 'name list' 'name secrets' 'open www.ourclub --print' 'page list' \
    'page show ourclub' 'page participants ourclub' 'page history ourclub' 'proposals ourclub' 'explain www.ourclub' 'track list' 'track player' \
    'agent list' 'agent tasks' 'config show' 'config reload' 'cache flush'
keep 'page show (light)' c page show homelab; keep 'page list (light)' c page list; keep 'inbox (to vote)' b inbox
keep_metrics 8051

# The club goes on: the open proposal passes, and the first version of the site comes back. Both nodes seal that.
on b vote ourclub "$(cat later.id)" >/dev/null || fail "keys of then do not vote"
op=$(on b propose ourclub revert "$(cat second-version.id)") || fail "the site cannot be reverted"
votes() { on a vote ourclub "$op" >said 2>&1; }; soon votes
soon has '"open_operations":0' b page show ourclub --json; need 192.0.2.81 b resolve later.ourclub
soon shows 2 www.ourclub 'only in the first' /old.txt

# The commands of 0.3 that change something. The last person joins with the invitation of then.
keep 'site publish' a site publish films new.ourclub; keep 'site list (proposed)' a site list; keep 'site unpublish' a site unpublish www.ourclub
keep share a share 8097 --at wiki.ourclub; keep unshare a unshare films.ourclub
keep 'name claim' a name claim more.ourclub; keep 'name secret' a name secret x.homelab --types A,AAAA,TXT
keep 'name revoke' a name revoke "$(cut -d : -f 1 narrow.secret)"; keep 'name follow' a name follow x.homelab --lan
keep 'name release' a name release more.ourclub --yes; keep 'agent restrict' a agent restrict shell --allow-write "/mnt/films" --no-network --only-from participants
keep found b found otherclub --friends 2; keep join c join "$(cat invitation)" --name cleo
soon has cleo a requests ourclub; keep 'admit (list)' a admit ourclub; keep admit a admit ourclub cleo
keep backup a backup new.backup --keys
stop a b c upstream films

set_clock $((3 * 365 * 86400))
keep restore d restore a.backup --yes; start_at d 4; keep 'clock confirm' d clock confirm
keep 'name claim (again)' d name claim home.ourclub     # moves the name to the new node
is_whole d 4
is "an update after the restore" "$(dyndns 4 good home.ourclub 192.0.2.6)" 'good 192.0.2.6'
on d set after.ourclub A 192.0.2.90 --as ann >said 2>&1 || fail "the restored key does not sign: $(tail -n 1 said)"

finish "a club that seals on, a site, a share, secrets, a light copy, a playlist, a confined agent, a backup"
