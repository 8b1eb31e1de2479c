#!/bin/sh
# The second agent. It reads the standings that score.sh writes, and writes them as a web page.
set -eu

echo '<!doctype html><meta charset="utf-8"><title>League table</title>'
echo '<h1>League table</h1>'
echo '<table><tr><th>Player</th><th>Games</th><th>Points</th></tr>'
# The input comes from another person, so it must not become markup.
sed -e 's/&/\&amp;/g' -e 's/</\&lt;/g' -e 's/>/\&gt;/g' -e 's|,|</td><td>|g' -e 's|.*|<tr><td>&</td></tr>|'
echo '</table>'
