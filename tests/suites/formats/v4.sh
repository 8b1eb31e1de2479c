# shellcheck shell=bash
# The data of version 0.4: a recovery code, machines, notices, owners, passes, a public domain.
# shellcheck source=tests/suites/formats/check.sh
. "$(dirname "$0")/check.sh"
patience=30

phone() { curl -sf -m 10 -H "Host: $1.ourclub.club.example" -b "__Secure-djdns-pass=$(cat "$2")" http://127.0.0.1:8056/ >said; }
# Transfers the public domain, and writes its serial, and whether it has the address of the subpage, to the file `zone`.
zone() {
    "${then[@]}" "$python" - "$(cat home-a/.config/djdns/mirror.key)" 2>said >zone <<'END'
import base64, hmac, socket, struct, sys, time
head, question = lambda more: struct.pack(">6H", 7, 0, 1, 0, 0, more), b"\7example\3org\0" + struct.pack(">2H", 252, 1)
key, when = b"\6mirror\0", b"\x0bhmac-sha256\0" + struct.pack(">HIH", 0, int(time.time()), 300)
mac = hmac.digest(base64.b64decode(sys.argv[1]), head(0) + question + key + struct.pack(">HI", 255, 0) + when + bytes(4), "sha256")
data = when + struct.pack(">H", 32) + mac + struct.pack(">3H", 7, 0, 0)
query = head(1) + question + key + struct.pack(">HHIH", 250, 255, 0, len(data)) + data
with socket.create_connection(("127.0.0.1", 5301), 10) as tcp:
    tcp.sendall(struct.pack(">H", len(query)) + query)
    stream, got, timers = tcp.makefile("rb"), b"", struct.pack(">2I", 7200, 600)
    while got.count(timers) < 2:
        message = stream.read(struct.unpack(">H", stream.read(2))[0])
        assert message[3] & 15 == 0
        got += message
print(int.from_bytes(got.split(timers)[0][-4:], "big"), socket.inet_aton("192.0.2.50") in got)
END
}
# What Ann's machine has by itself.
is_whole() {
    soon shows 1 www.ourclub '<h1>second</h1>'
    need 192.0.2.40 "$1" resolve first.notes; need 'turn 24' "$1" resolve long.notes TXT
    need 192.0.2.8 "$1" resolve www.shop.registry; need "$(cat zoe.key)" "$1" resolve shop._owners.registry TXT
    need 'For my diary' "$1" requests registry --all --json; need 'Not here' "$1" requests registry --all --json
    verify "$1" ourclub notes registry
    is "the shares on $1" "$(on "$1" share list --json | pick "sorted((s['url'], s['public'], bool(s.get('pin'))) for s in j)")" \
        "[('http://127.0.0.1:8123', False, False), ('https://127.0.0.1:8443', False, True)]"
    for page in example.org notes registry; do keep 'page confirm' "$1" page confirm $page; done
    soon zone; read -r serial has_name <zone
    [ "$serial" -gt "$(cat serial)" ] || fail "the serial on $1 falls from $(cat serial) to $serial"
    is "whether the zone on $1 has the name of its lost subpage" "$has_name" True
}
"$python" application.py >/dev/null 2>&1 & touch posted

# Each node first answers alone, so that no peer makes up for what it has lost. With a slow clock only the stored serial can rise.
set_clock -240; start a; is_whole a; stop a
set_clock 120
start z; for words in 'Not here' blog; do need "$words" z request status; done; stop z
start g; soon phone www /dev/null
is "why the gateway keeps two pages" "$(for page in chosen queried; do on g page show $page.ourclub --json | pick "j['kept']"; done | xargs)" 'wished asked'
stop g
start c; need kitchen c machines; is "the recovery code" "$(on c key code)" "$(cat ben.code)"; stop c
start a b c g z
need_no_damage a b c g z

soon shows 3 lamps.ourclub 'lamps.ourclub.localhost ben True'; soon shows 3 nas.ourclub 'nas.lan ben False'
on a gateway pass club.example | sed -n 's/^https.*#//p' >ann.pass; soon phone lamps ann.pass
phone lamps replaced.pass && fail "a pass that was replaced works again"
phone lamps newest.pass || fail "the pass of then is refused"
phone nas newest.pass && fail "the gateway serves a share that did not admit it"

# The watcher starts as its entry of then says. It tells what is new, and nothing twice.
start_watcher
soon works c set fresh.ourclub A 192.0.2.82; soon grep -q '^/topic .' posted
is "the notices" "$(grep -c fresh posted) of $(wc -l <posted)" '1 of 1'

# The owner of then moves her name without a person, and her open request is granted.
keep request z request registry set shop A 192.0.2.10
is_moved() { works a watch --once --no-desktop --approve-owners registry; has 192.0.2.10 a resolve shop.registry; }; soon is_moved
keep_each a status inbox 'people ourclub' machines 'invite ourclub' 'share list' 'site versions www.ourclub' 'requests registry' 'requests registry --all' \
    'page history registry' 'page show notes' 'page participants ourclub' 'proposals ourclub' 'explain lamps.ourclub' 'key code' \
    'gateway pass club.example' 'config show' 'uninstall --dry-run' repair autostart
keep 'machines (two)' c machines; keep 'request status' z request status; on g gateway --json >json/gateway 2>said || true
keep_metrics 8041 8044
keep 'requests --approve' a requests registry --only new --approve --yes; need "$(cat zoe.key)" a resolve blog._owners.registry TXT
keep 'site get' a site get www.ourclub first --version "$(pick 'j[1]["version"]' <'json/site versions www.ourclub')"
is "the first version of the site" "$(cat first/index.html)" '<h1>first</h1>'

# The code and the invitation of then add a third machine. Then the replacement of that key passes, and Ben's machine completes it.
new_home d 6; start d; keep 'join --recover' d join "$(cat invitation)" --recover <ben.code; soon shows 6 nas.ourclub 'nas.lan ben False'
keep 'machines add' d machines add --name attic; soon has attic c machines; keep 'machines remove' c machines remove attic; stop d
keep undo c undo --yes
soon works a vote ourclub "$(cat later.id)"; soon has 192.0.2.81 g resolve later.ourclub
works a vote ourclub "$(cat replacement.id)" || fail "keys of then do not vote"
is_replaced() { works b status; [ "$(on b key list --json | pick "[k['name'] for k in j if k['key'] != '$(cat ben.key)']")" = "['ben']" ]; }; soon is_replaced
keep share a share http://127.0.0.1:8123 --at wiki.ourclub --no-check; soon has wiki b proposals ourclub
on b watch --once --no-desktop --json | sed -n 1p >json/watch
# Ann's proposal names Ben's as its rival only when his has arrived.
keep 'key replace' b key replace; soon has "$(grep -o '"id": *"[0-9a-f]*"' 'json/key replace' | grep -oEm 1 '[0-9a-f]{64}')" a proposals ourclub --json
keep 'people leave' a people ourclub leave; keep backup a backup new.backup --keys
stop watch a b c g z

# The backup brings the settings, but not the file of the transfer key.
set_clock $((3 * 365 * 86400)); rm -r a; mkdir home-e
keep restore e restore a.backup --same-node --yes; cp -p home-a/.config/djdns/mirror.key home-e/.config/djdns/
start e; works e clock confirm; is_whole e; need 8123/topic e autostart --json

finish "a code, machines, a new key, notices, owners, requests, shares, passes, a serial, chosen pages, a short log, a backup"
