"""Stands in for the public DHT, in a network namespace: libtorrent nodes, a resolver, and strangers.

    /usr/bin/python3 public_dht.py [--ipv6]

It adds its addresses to eth0. They lie in the last /26 of each network for documentation (RFC 5737), and in
2001:db8:ffff::/48. The resolver leads the names of the entries that djdns ships to four of the nodes. The strangers
are announced in the rendezvous slots and never answer, like most nodes behind routers.

It prints `ready`, then `CLIENT NAME` for each DNS query, and ends when its standard input is closed.
"""

import hashlib
import os
import random
import socket
import struct
import subprocess
import sys
import threading
import time

import libtorrent

NETWORKS = ("192.0.2", "198.51.100", "203.0.113")
RESOLVER, RESOLVER_IPV6 = "203.0.113.253", "2001:db8:ffff::53"
ENTRIES = {
    "router.bt.ouinet.work": 6881,
    "dht.transmissionbt.com": 6881,
    "relay.pkarr.org": 6881,
    "dht.libtorrent.org": 25401,
}
# The first nodes are the entries.
PORTS = [*ENTRIES.values(), *[6881] * 14]
NODES = [(f"{NETWORKS[n % 3]}.{200 + n}", f"2001:db8:ffff:{n + 1}::1", port) for n, port in enumerate(PORTS)]
STRANGERS = [f"{NETWORKS[n % 3]}.{224 + n}" for n in range(12)]
# An ordinary name, for queries that djdns forwards.
ADDRESSES = {"www.example.com": ("192.0.2.250", "2001:db8:ffff::80")}
ADDRESSES.update((name, node[:2]) for name, node in zip(ENTRIES, NODES))
SLOT_SECONDS = 900
TYPE_A, TYPE_AAAA = 1, 28

has_ipv6 = "--ipv6" in sys.argv


def configure_interface():
    # libtorrent talks only to the network of its own address, so the prefix covers all three networks and 240/4.
    ipv4 = [RESOLVER, *STRANGERS, *(node[0] for node in NODES)]
    lines = [f"address add {address}/2 dev eth0 noprefixroute" for address in ipv4]
    if has_ipv6:
        ipv6 = [RESOLVER_IPV6, *(node[1] for node in NODES)]
        lines += [f"address add {address}/32 dev eth0 noprefixroute nodad" for address in ipv6]
    subprocess.run(["ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)
    silent = "table ip strangers { chain input { type filter hook input priority 0; udp dport 31415 drop; }; }"
    subprocess.run(["nft", silent], check=True)


def serve_dns(udp):
    while True:
        query, client = udp.recvfrom(1500)
        labels, at = [], 12
        while length := query[at]:
            labels.append(query[at + 1 : at + 1 + length].decode("ascii", "replace").lower())
            at += 1 + length
        name, (kind,) = ".".join(labels), struct.unpack_from("!H", query, at + 1)
        print(client[0], name or ".", flush=True)
        data = b""
        if name in ADDRESSES and kind == TYPE_A:
            data = socket.inet_pton(socket.AF_INET, ADDRESSES[name][0])
        if name in ADDRESSES and kind == TYPE_AAAA and has_ipv6:
            data = socket.inet_pton(socket.AF_INET6, ADDRESSES[name][1])
        record = data and struct.pack("!HHHIH", 0xC00C, kind, 1, 60, len(data)) + data
        flags = 0x8180 if name in ADDRESSES or not name else 0x8183
        header = query[:2] + struct.pack("!5H", flags, 1, bool(record), 0, 0)
        udp.sendto(header + query[12 : at + 5] + record, client)


def start_resolver(family, address):
    udp = socket.socket(family, socket.SOCK_DGRAM)
    udp.bind((address, 53))
    threading.Thread(target=serve_dns, args=(udp,), daemon=True).start()


def start_node(ipv4, ipv6, port):
    # The ban of clients that send 50 packets in 10 s stays in force.
    return libtorrent.session({
        "listen_interfaces": f"{ipv4}:{port}" + (f",[{ipv6}]:{port}" if has_ipv6 else ""),
        "dht_bootstrap_nodes": "",
        "enable_lsd": False,
        "enable_upnp": False,
        "enable_natpmp": False,
        # All nodes are in three networks.
        "dht_restrict_routing_ips": False,
        "dht_restrict_search_ips": False,
        "dht_upload_rate_limit": 1_000_000,
        "aio_threads": 1,
    })


def krpc(udp, node, method, **arguments):
    """The response of a node to a read-only query (BEP 5, BEP 43), or None."""
    transaction = os.urandom(2)
    arguments = {key.encode(): value for key, value in dict(arguments, id=os.urandom(20)).items()}
    query = {b"t": transaction, b"y": b"q", b"q": method.encode(), b"ro": 1, b"a": arguments}
    udp.sendto(libtorrent.bencode(query), (node[0], node[2]))
    try:
        while (response := libtorrent.bdecode(udp.recv(1500))).get(b"t") != transaction:
            pass
    except TimeoutError:
        return None
    return response.get(b"r")


def client_at(address):
    udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    udp.bind((address, 0))
    udp.settimeout(0.5)
    return udp


def connect_nodes(sessions):
    """Introduces nodes to each other until each names at least six."""
    with client_at(RESOLVER) as udp:
        for _ in range(60):
            known = [(krpc(udp, node, "find_node", target=os.urandom(20)) or {}).get(b"nodes", b"") for node in NODES]
            lonely = [session for session, nodes in zip(sessions, known) if len(nodes) < 6 * 26]
            if not lonely:
                return
            for session in lonely:
                for ipv4, ipv6, port in random.sample(NODES, 10):
                    for address in (ipv4, ipv6) if has_ipv6 else (ipv4,):
                        session.add_dht_node((address, port))
            time.sleep(0.5)
    sys.exit("the nodes of libtorrent do not find each other")


def announce_strangers():
    now = int(time.time()) // SLOT_SECONDS
    keys = [hashlib.sha256(b"djdns/1/dht/slot/" + struct.pack("!Q", now + n)).digest()[:20] for n in (-1, 0, 1)]
    for stranger in STRANGERS:
        with client_at(stranger) as udp:
            for key in keys:
                for node in NODES:
                    if response := krpc(udp, node, "get_peers", info_hash=key):
                        krpc(udp, node, "announce_peer", info_hash=key, port=31415, token=response[b"token"])


def keep_announcing():
    while True:
        time.sleep(SLOT_SECONDS / 2)
        announce_strangers()


configure_interface()
start_resolver(socket.AF_INET, RESOLVER)
if has_ipv6:
    start_resolver(socket.AF_INET6, RESOLVER_IPV6)
running = [start_node(*node) for node in NODES]
connect_nodes(running)
announce_strangers()
threading.Thread(target=keep_announcing, daemon=True).start()
print("ready", flush=True)
sys.stdin.read()
# libtorrent takes seconds for an orderly end.
os._exit(0)
