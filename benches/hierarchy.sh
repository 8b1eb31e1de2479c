#!/usr/bin/env bash
# Measures a new reader of a hierarchy, beside Unbound that recurses through NSD with the same zones.
#
#     benches/hierarchy.sh
#     ROUNDS=1 NAMES=60 PAGES=5 LINKS=10 HOSTS=2 IDLE=5 benches/hierarchy.sh     a short run
#
# The pages `.`, `ct` and `ff.ct` have a host each. So has `wide`, which links LINKS [1000] pages on HOSTS [10] more hosts.
# Every host runs NSD too, and is given only the addresses of the root's host and its parent's host. Links have no
# beacons, and there is no DHT. A round trip between two machines takes RTT [50] ms.
#
# Each of ROUNDS [5] starts a new reader that has only the root page, and a new Unbound that has only the root's servers.
# They are asked for NAMES [1000] different names in turn: of the three pages, and from another cold start, of PAGES [100]
# linked pages. The first name is two unknown pages deep. A failed query is repeated for up to TIMEOUT [30] seconds, which
# count. Last, one reader resolves a name in every linked page. The script fails if a name does not resolve.
#
# The hosts get IDLE [30] seconds to find each other, and the parent's idle cost is measured for as long. LINKS=0 leaves
# out the linked pages. With KNOWN_SEALS=1, each link has a known seal. DJDNS is the measured program.
#
# Everything runs in network namespaces without a route out. This needs root or user namespaces, and /dev/net/tun.
# shellcheck source=benches/common.sh
. "$(dirname "$0")/common.sh"

need ip nsd python3 unbound unshare
need_djdns
DJDNS=$djdns exec python3 -B benches/hierarchy.py
