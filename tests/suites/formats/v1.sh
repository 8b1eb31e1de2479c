# shellcheck shell=bash
# The data of version 0.1: pages, keys, a proposal, a request.
# shellcheck source=tests/suites/formats/check.sh
. "$(dirname "$0")/check.sh"
patience=10 needs_data_dir=yes

mv home home-data
# On this day its petition and its open proposal were valid.
echo 1797629400 >made; set_clock 0
serve data --dns 127.0.0.1:5301 --http off --listen off --upstream 127.0.0.1:9

resolves() { is "$1" "$(field '" ".join(sorted(a["data"] for a in j["answers"]))' data resolve "$1" A)" "$2"; }
# The demonstration has stopped, and the real page that was reached through it has an anchor.
resolves brickwindows.ff.ct ''
resolves www.club.ff.ct 192.0.2.80
works data demo
resolves brickwindows.ff.ct '192.0.2.42 198.51.100.42'
resolves www.club.ff.ct 192.0.2.80
resolves x.guests.club.ff.ct 192.0.2.9
resolves n777.many 192.0.2.1
resolves n11999.many 192.0.2.1
verify data . ct ff.ct club.ff.ct many
keep participants data page participants club.ff.ct; [ -s json/participants ] || fail "no participants"
[[ $(field '[o["change"] for o in j["operations"]]' data proposals club.ff.ct) = *later* ]] || fail "the open proposal is gone"
keep requests data requests club.ff.ct; grep -q friend json/requests || fail "the petition is gone"

op=$(on data set after.club.ff.ct A 192.0.2.90 --as ann) || fail "keys of then do not sign"
works data vote club.ff.ct "$op" --approve --as ben || fail "keys of then do not vote"
resolves after.club.ff.ct 192.0.2.90
echo "opens whole: 5 pages, keys, an open proposal, a petition"
