#!/bin/sh
# Has two agents turn a list of games into a league table, and proposes the table as a site.
#
#   ./publish.sh games.csv league.ourclub
set -eu
games=${1:?give the file with the games}
name=${2:?give the name of the site}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/site"

# If a task fails, the script ends here, and nothing is proposed.
djdns agent ask league.score --input "$games" -o "$work/standings.csv"
djdns agent ask league.render --input "$work/standings.csv" -o "$work/site/index.html"

djdns site publish "$work/site" "$name"
