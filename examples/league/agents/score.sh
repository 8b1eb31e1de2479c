#!/bin/sh
# The first agent. It reads games as `white,black,result`, and writes `player,games,points`, with the best player first.
set -eu
export LC_ALL=C

# With status 65, the requester sees the output as the reason why the input was refused.
awk -F, '
    # A spreadsheet may write a byte order mark, and people type spaces beside commas. Neither is a part of a name.
    NR == 1 { sub(/^\357\273\277/, "") }
    {
        gsub(/[ \t]*,[ \t]*/, ",")
        gsub(/^[ \t]+|[ \t\r]+$/, "")
    }
    $0 == "" { next }
    NF != 3 || $1 == "" || $2 == "" || $3 !~ /^(1-0|0-1|1\/2-1\/2)$/ { bad = NR; exit }
    {
        white = $3 == "1-0" ? 1 : $3 == "0-1" ? 0 : 0.5
        games[$1]++
        games[$2]++
        points[$1] += white
        points[$2] += 1 - white
    }
    END {
        if (bad) {
            print "line " bad " is not white,black,result with the result 1-0, 0-1 or 1/2-1/2"
            exit 65
        }
        for (player in games) print player "," games[player] "," points[player] > "unsorted"
    }
'
if [ ! -s unsorted ]; then
    echo "the input has no games"
    exit 65
fi
sort -t, -k3,3nr -k1,1 unsorted
