"""What the upstreams know: the addresses of all names below `example`, and the signed zones around them."""

import functools
import hashlib
import struct
import time
from base64 import b64encode
from dataclasses import dataclass, field
from ipaddress import IPv6Network

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

from .messages import AAAA, DNSKEY, DS, NOERROR, NS, NSEC, NXDOMAIN, RRSIG, SOA, A, labels_of, record, wire_name
from .scenarios import Scenario, dice

ROOT, EXAMPLE, IPV4_ONLY = map(wire_name, (".", "example", "ipv4only.arpa"))
# A pointer to the name in the question.
ASKED = b"\xc0\x0c"
NAT64 = IPv6Network("2001:db8:64::/96")
BLOCK = {A: [bytes(4)], AAAA: [bytes(16)]}
SOA_DATA = wire_name("ns.example") + wire_name("host.example") + struct.pack("!5I", 1, 3600, 600, 86400, 300)

# All zones have the same key, for ECDSA with P-256.
ALGORITHM, KEY = 13, ec.generate_private_key(ec.SECP256R1())
PUBLIC_KEY = KEY.public_key().public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)[1:]
KEY_DATA = struct.pack("!H2B", 257, 3, ALGORITHM) + PUBLIC_KEY
KEY_SUM = sum(struct.unpack("!34H", KEY_DATA))
KEY_TAG = (KEY_SUM + (KEY_SUM >> 16)) & 0xFFFF
TRUST_ANCHOR = f". 300 IN DNSKEY 257 3 {ALGORITHM} {b64encode(PUBLIC_KEY).decode()}\n"


@dataclass
class Reply:
    rcode: int
    answers: list[bytes] = field(default_factory=list)
    authority: list[bytes] = field(default_factory=list)


def truth(scenario: Scenario, name: bytes, kind: int) -> list[bytes]:
    """The addresses of a name. Only the names that the client looks up have any."""
    digest = hashlib.sha256(name).digest()
    if not name.endswith(b"\7example\0") or kind not in (A, AAAA):
        return []
    if kind == AAAA:
        return [] if scenario.dns64 and digest[2] % 2 else [b"\x20\x01\x0d\xb8" + digest[:12]]
    return [bytes([198, 18, digest[0], n]) for n in range(scenario.addresses[digest[1] % len(scenario.addresses)])]


def translated(addresses: list[bytes]) -> list[bytes]:
    return [NAT64.network_address.packed[:12] + address for address in addresses]


def expected(scenario: Scenario, name: bytes, kind: int) -> list[bytes]:
    """The addresses that a client should get, unless the name is blocked."""
    return truth(scenario, name, kind) or translated(truth(scenario, name, A))


def is_blocked(scenario: Scenario, name: bytes) -> bool:
    return scenario.blocked > 0 and name.endswith(EXAMPLE) and dice("blocked", name).random() < scenario.blocked


def blocked_reply(kind: int) -> Reply:
    """As a Pi-hole blocks, but with a TTL that outlasts the scenario."""
    return Reply(NOERROR, [record(ASKED, kind, 300, address) for address in BLOCK.get(kind, [])])


def plain_reply(scenario: Scenario, name: bytes, kind: int) -> Reply:
    addresses = truth(scenario, name, kind)
    if scenario.dns64 and name == IPV4_ONLY:
        well_known = [bytes([192, 0, 0, 170]), bytes([192, 0, 0, 171])]
        addresses = {A: well_known, AAAA: translated(well_known)}.get(kind, [])

    if addresses:
        return Reply(NOERROR, [record(ASKED, kind, scenario.ttl, address) for address in addresses])
    if scenario.dns64 and truth(scenario, name, A):
        return Reply(NOERROR, authority=[record(EXAMPLE, SOA, 300, SOA_DATA)])
    return Reply(NXDOMAIN)


@functools.cache
def signed(zone: bytes, owner: bytes, kind: int, *data: bytes) -> list[bytes]:
    """The records of a set, and then their signature (RFC 4034 section 3)."""
    records, now = [record(owner, kind, 300, it) for it in sorted(data)], int(time.time())
    head = struct.pack("!H2B3IH", kind, ALGORITHM, len(labels_of(owner)), 300, now + 86400, now - 3600, KEY_TAG) + zone
    r, s = utils.decode_dss_signature(KEY.sign(head + b"".join(records), ec.ECDSA(hashes.SHA256())))
    return [*records, record(owner, RRSIG, 300, head + r.to_bytes(32) + s.to_bytes(32))]


def nsec(zone: bytes, owner: bytes, following: bytes, *kinds: int) -> list[bytes]:
    bitmap = sum(1 << (55 - kind) for kind in {*kinds, RRSIG, NSEC}).to_bytes(7).rstrip(b"\0")
    return signed(zone, owner, NSEC, following + bytes([0, len(bitmap)]) + bitmap)


def signed_reply(scenario: Scenario, name: bytes, kind: int, has_do: bool) -> Reply:
    """The root, `example` and each name directly below it are zones, so each new site needs its DS and DNSKEY records."""
    labels = labels_of(name)
    exists = name == ROOT or labels[-1] == "example"
    zone = wire_name(".".join(labels[-2:])) if exists else ROOT

    if name != zone:
        data = truth(scenario, name, kind)
    elif kind == DS and labels:
        zone, data = wire_name(".".join(labels[1:])), [struct.pack("!H2B", KEY_TAG, ALGORITHM, 2) + hashlib.sha256(name + KEY_DATA).digest()]
    else:
        data = {DNSKEY: [KEY_DATA], SOA: [SOA_DATA], NS: [wire_name("ns.example")]}.get(kind, [])
    if data:
        records = signed(zone, name, kind, *data)
        return Reply(NOERROR, records if has_do else records[:-1])

    if zone == ROOT:
        proof = nsec(ROOT, ROOT, EXAMPLE, NS, SOA, DNSKEY) + nsec(ROOT, EXAMPLE, ROOT, NS, DS)
    else:
        proof = nsec(zone, name, b"\1\0" + name, *((NS, SOA, DNSKEY) if name == zone else (A, AAAA)))
    soa = signed(zone, zone, SOA, SOA_DATA)
    return Reply(NOERROR if exists else NXDOMAIN, authority=soa + proof if has_do else soa[:-1])
