#!/bin/sh
# The story json.md runs this. It prints only the commands that end with an unexpected code.
cd || exit

# ends CODE ARGUMENT...
ends() {
    code=$1
    shift
    djdns --json -q "$@" >out 2>errors
    [ $? = "$code" ] || { echo "$*"; cat errors; }
}
run() { ends 0 "$@"; }
field() { grep -o "\"$1\":\"[^\"]*" out | head -n 1 | cut -d '"' -f 4; }
wait_a_while() { echo $(($(cat clock 2>/dev/null || echo 0) + 100)) >clock; }

for command in status 'page list' 'page list --tree' 'names ff.ct' 'config check' 'config show' 'config example' 'config get dns' \
    'config set dnssec true' 'config unset dnssec' 'explain ff.ct' 'resolve brickwindows.ff.ct --trace' 'attestations ff.ct' 'audit ff.ct' \
    'page show ff.ct' 'page participants ff.ct' 'page verify ff.ct' 'page export ff.ct' 'page follow ff.ct' 'page follow ct --tree' \
    'page follow ct --no-tree' 'page successors ff.ct' 'people ff.ct' 'site list' 'site versions hello' 'track list' 'share list' 'agent list' \
    'agent find' 'agent tasks' 'name secrets' 'system status' 'simulate --list' 'uninstall --dry-run' 'repair' 'beacon' commands; do
    # shellcheck disable=SC2086
    run $command
done

run set nas.lan 192.0.2.1 --local
run add nas.lan TXT hello --local
echo '192.0.2.2 tv.lan' >hosts
run names import hosts --local
run names --local
run delete lan --below --local

run key new zoe
run key list
run key show zoe
run key code zoe
run key name friend z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK
run key name

run set www.ff.ct 192.0.2.1 --as alice
proposal=$(field id)
run inbox --as bob
run inbox "$proposal"
run proposals ff.ct
run vote "$proposal" --as bob
run undo "$proposal" --dry-run --as alice
run add www.ff.ct 192.0.2.2 --as alice
run delete brickwindows.ff.ct --below --as alice
run names rename www.ff.ct web.ff.ct --as bob
run vote "$(grep -o '"batches":\["[^"]*' out | cut -d '"' -f 4)" --as carol
run page history ff.ct --diff
run propose ff.ct participant power bob=2 --as alice
run delegate ff.ct --to bob=100 --as carol
run people ff.ct lending --as carol
run people ff.ct show bob
run people ff.ct remove erin --as alice --yes

run request ff.ct set post A 192.0.2.7 --as zoe
request=$(field id)
run request status
run requests ff.ct
run inbox "$request"
run requests ff.ct "$request" --approve --as alice
run watch --once --no-desktop

run found mylab --alone --as zoe
run invite mylab
run machines
run host mylab --as zoe
run people mylab
mkdir site && echo hello >site/index.html
run site publish site www.mylab --as zoe
run site get www.mylab copy
run site unpublish www.mylab --as zoe
wait_a_while
run name claim --page homelab
run name follow homelab --interface wg0
run name list
run name follow homelab --stop
run name secret nas.homelab
run name secrets
run name revoke "$(field id)"
run share 8080 --at app.mylab --as zoe --no-check --yes
run share list
run unshare app.mylab --as zoe
run agent new helper
run agent list
run agent send helper hello
run agent inbox
run gateway pass https://club.example/
run page create other --participant zoe
run page join other "$(field page_id)"
djdns page export other --format bundle -o bundle
run page carry bundle
run page forget other --untrust --yes
run demo
run backup backup.tar --no-keys
run key replace zoe --yes
run status

ends 2 no-such-command
ends 3 page show missing
ends 4 stats
