#!/usr/bin/python3
"""Checks the whole history of a djdns page, and prints its final records as a zone file.

    djdns page export ourclub --format bundle -o ourclub.bundle
    verify_history.py ourclub.bundle --page PAGE-ID

This is a second implementation of src/protocol.md, whose rule ids it cites. It shares no code with djdns.
docs/reference/trust.md says what a result proves. The exit code is 1 if the history is refused.

Needs Python 3.11, and Debian's python3-cryptography, python3-dnspython and python3-msgpack.
"""

# The verifier checks that the file is intact and canonically encoded, that each seal follows the previous seal and has enough
# signers, that each sealed change is valid and has enough votes, and that these changes give the state that was signed. It needs every
# vote, so it refuses a snapshot, and a bundle with skipped seals or a shortened history. It also refuses the file of a tree, and the
# demonstration pages. The printed zone has no SOA or NS record for the page's own name.
#
# djdns checks a little more, and so can refuse a bundle that the verifier accepts. The verifier:
#
# - checks a proposal or a vote that no seal includes only for its form, and for a member's signature;
# - ignores a listed vote or batch that has no effect on any change of its seal;
# - has no limits on the size of a seal or a founding, or on the number of members;
# - checks the first records of a page that was fetched before its first seal, but not that their proof is empty;
# - does not parse the key in an AGENT record.
#
# dnspython parses the data of standard record types. For unusual data it can be stricter or more lenient than djdns.

import argparse
import bisect
import functools
import hashlib
import itertools
import pathlib
import sys
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Annotated, Any, NamedTuple, TypeVar, get_args, get_origin

import dns.exception
import dns.name
import dns.rdata
import dns.rdatatype
import msgpack  # type: ignore[import-not-found]
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from dns.rdataclass import IN
from dns.rdatatype import CNAME, DNAME, NS, OPT, SOA


class Refusal(Exception):
    """The history breaks a rule."""


def require(condition: object, rule: str, problem: str) -> None:
    if not condition:
        raise Refusal(f"{problem} ({rule})")


# Formats. Each class is a P1 array, and `decode` checks a value against its annotations.

ENTRIES, GENESIS, OPERATION, BALLOT, BATCH, PRESENCE, SEAL = 0, 1, 2, 3, 4, 6, 7
LEAVES, PASSAGE, SNAPSHOT_END = 0x20, 0x21, 0x22
APPROVE, REJECT, WITHDRAW = 1, 2, 3
PAGE, TRACK, BEACON, AGENT = 65280, 65281, 65282, 65283
ZERO = bytes(32)
DAY = 86400

T = TypeVar("T")
Id = Annotated[bytes, lambda octets: len(octets) == 32]
Key = Id
Signature = Annotated[bytes, lambda octets: len(octets) == 64]
U16 = Annotated[int, lambda number: number < 2**16]
U32 = Annotated[int, lambda number: number < 2**32]
OneOrNone = Annotated[list[Id], lambda items: len(items) <= 1]
RecordSets = list[tuple[U16, U32, list[bytes]]]


class Parameters(NamedTuple):
    track1_bp: int
    track2_bp: int
    min_voters: int
    seal_interval: int
    soft_ttl_max: int
    open_operations_max: int


class Genesis(NamedTuple):
    format: int
    demonstration: bool
    name: bytes
    roster: list[tuple[Key, U32]]
    parameters: Parameters
    created: int
    salt: Id
    state_root: Id


class Entry(NamedTuple):
    owner: bytes
    version: Id
    sets: RecordSets


class Add(NamedTuple):
    key: Key
    power: U32
    acceptance: Signature


class SetPower(NamedTuple):
    key: Key
    power: U32


class Replace(NamedTuple):
    old: Key
    key: Key
    acceptance: Signature


class SetEntry(NamedTuple):
    owner: bytes
    parent: Id
    sets: RecordSets


class SetRoster(NamedTuple):
    parent: Id
    change: Add | Key | SetPower | Replace | Parameters  # The tags 1 to 5. A bare key is a removal.


class SetLink(NamedTuple):
    owner: bytes
    parent: Id
    page: OneOrNone


class Operation(NamedTuple):
    author: Key
    slot: U32
    base: Id
    change: SetEntry | SetRoster | SetLink  # The tags 1 to 3.


class Ballot(NamedTuple):
    author: Key
    sequence: int
    rows: list[tuple[Id, int]]
    reason: str


class Batch(NamedTuple):
    author: Key
    slot: U32
    base: Id
    operations: list[Id]


class Presence(NamedTuple):
    author: Key
    joined_by: OneOrNone
    sequence: int
    node: OneOrNone
    beacons: list[str]
    away: list[tuple[Key, U16]]
    until: int


class Seal(NamedTuple):
    page: Id
    height: int
    previous: Id
    time: int
    state_root: Id
    contents_root: Id


class Contents(NamedTuple):
    presences: list[Id]
    operations: list[Id]
    batches: list[Id]
    ballots: list[Id]


class Certificate(NamedTuple):
    round: U32
    commits: list[tuple[Key, list[Key], Signature]]
    presences: list[bytes]


def decode(data: bytes, shape: type[T]) -> T:
    try:
        value = msgpack.unpackb(data)
        encoded = msgpack.packb(value)
    except ValueError:
        raise Refusal("a value is not valid MessagePack, or other bytes follow it (P1)") from None

    require(encoded == data, "P1", "a value is not in its shortest encoding")
    return convert(value, shape)


def convert(value: Any, shape: Any) -> Any:
    if shape in (int, bool, bytes, str):
        require(type(value) is shape, "P1", f"expected {shape.__name__}, found {type(value).__name__}")
        require(shape is not int or value >= 0, "P1", "a number is negative")
        return value

    origin, arguments = get_origin(shape), get_args(shape)
    if origin is Annotated:
        plain, fits = arguments
        require(fits(convert(value, plain)), "P1", "a field has the wrong size")
        return value

    require(type(value) is list, "P1", f"expected an array, found {type(value).__name__}")
    if origin is list:
        return [convert(item, arguments[0]) for item in value]
    if origin is tuple:
        require(len(value) == len(arguments), "P1", f"expected {len(arguments)} fields, found {len(value)}")
        return tuple(map(convert, value, arguments))
    if origin is None:
        fields = shape.__annotations__.values()
        require(len(value) == len(fields), "P1", f"{shape.__name__} needs {len(fields)} fields, but has {len(value)}")
        return shape(*map(convert, value, fields))

    # A union is [tag, body], and its tags count from 1.
    require(len(value) == 2 and 1 <= convert(value[0], int) <= len(arguments), "P1", "a change has an unknown tag")
    return convert(value[1], arguments[value[0] - 1])


def is_sorted(items: Iterable[Any]) -> bool:
    return all(first < second for first, second in itertools.pairwise(items))


# Hashes and signatures (P3, P9).


def sha256(*parts: bytes) -> Id:
    return hashlib.sha256(b"".join(parts)).digest()


def make_id(kind: str, body: bytes) -> Id:
    return sha256(b"djdns/1/id/", kind.encode(), b"\0", body)


@functools.lru_cache(maxsize=4096)
def is_strong(point: bytes) -> bool:
    """Whether this is a point of Ed25519 (RFC 8032, 5.1.3) whose order does not divide 8. OpenSSL accepts weak points."""
    p = 2**255 - 19
    y = int.from_bytes(point, "little") % 2**255
    x_squared = 121666 * (y * y - 1) * pow(121666 - 121665 * y * y, -1, p)

    # The orders 1 and 2 have x = 0, the order 4 has y = 0, and the order 8 has x^2 + y^2 = 0.
    has_nonzero_x = pow(x_squared, (p - 1) // 2, p) == 1
    return has_nonzero_x and y % p != 0 and (x_squared + y * y) % p != 0


def check_signature(key: Key, kind: str, page: Id, body: bytes, signature: Signature) -> None:
    require(is_strong(key), "P3", f"the key that signed the {kind} is weak or invalid")
    message = b"djdns/1/sig/" + kind.encode() + b"\0" + page + sha256(body)
    try:
        Ed25519PublicKey.from_public_bytes(key).verify(signature, message)
    except InvalidSignature:
        raise Refusal(f"the signature of the {kind} is wrong (P3)") from None
    require(is_strong(signature[:32]), "P3", f"the signature of the {kind} is weak")


class Trie:
    """The state. Paths are hexadecimal, and the hash of a subtree is cached until a leaf below it changes."""

    def __init__(self) -> None:
        self.paths: list[str] = []
        self.hashes: dict[str, Id] = {}

    def put(self, name: bytes, value: bytes | None) -> None:
        key = sha256(b"djdns/1/state/", name)
        path = key.hex()
        if path in self.hashes:
            del self.paths[bisect.bisect_left(self.paths, path)]
        for length in range(len(path) + 1):
            self.hashes.pop(path[:length], None)

        if value is not None:
            bisect.insort(self.paths, path)
            self.hashes[path] = sha256(b"\0", key, sha256(value))

    def root(self, prefix: str = "") -> Id:
        first = bisect.bisect_left(self.paths, prefix)
        leaves = [path for path in self.paths[first : first + 2] if path.startswith(prefix)]
        if not leaves:
            return sha256(b"\2")
        if len(leaves) == 1:
            return self.hashes[leaves[0]]

        if prefix not in self.hashes:
            self.hashes[prefix] = sha256(b"\1", *(self.root(prefix + nibble) for nibble in "0123456789abcdef"))
        return self.hashes[prefix]


# Names and records (P7, P8).


def split_strings(data: bytes) -> list[bytes]:
    strings = []
    while data:
        end = 1 + data[0]
        require(end <= len(data), "P8", "a label or a string is cut off")
        strings.append(data[1:end])
        data = data[end:]
    return strings


def read_name(wire: bytes) -> dns.name.Name:
    labels = split_strings(wire)
    require(labels[-1:] == [b""] and all(labels[:-1]), "P8", "a name has an empty label, or no end")
    require(len(wire) <= 255 and max(map(len, labels)) <= 63, "P8", "a name or a label is too long")
    require(wire == wire.lower(), "P7", "a name has capitals")
    return dns.name.Name(labels)


def is_valid_data(rtype: int, data: bytes) -> bool:
    try:
        if rtype == PAGE:
            beacons = [beacon.decode() for beacon in split_strings(data[32:])]
            return len(data) >= 32 and len(beacons) <= 8
        if rtype == TRACK:
            return bool(decode(data, tuple[str, str, str, U32, Id, int, str, int, Id]))
        if rtype in (BEACON, AGENT):
            return len(split_strings(data)) >= (1 if rtype == BEACON else 3)
        return dns.rdata.from_wire(IN, dns.rdatatype.RdataType.make(rtype), data, 0, len(data)).to_wire() == data
    except (dns.exception.DNSException, ValueError):
        return False


def check_entry(entry: Entry, page_name: bytes) -> None:
    labels = split_strings(entry.owner)
    name = read_name(entry.owner + page_name)
    require(b"*" not in labels[1:], "P8", f"{name} has a wildcard that is not its first label")
    require(len(msgpack.packb(entry)) <= 2**16, "P5", f"the entry of {name} is too large")

    types = [rtype for rtype, _, _ in entry.sets]
    require(is_sorted(types), "P8", f"the record sets of {name} are not sorted")
    require(CNAME not in types or len(types) == 1, "P8", f"the CNAME of {name} is not alone")
    if PAGE in types:
        require(len(labels) == 1 and set(types) <= {PAGE, BEACON}, "G3", f"the link at {name} needs one label and no other records")

    forbidden = {0, SOA, OPT, *range(128, 256)}
    if not labels:
        forbidden |= {NS, CNAME, DNAME, PAGE}
    elif labels[0] == b"*":
        forbidden |= {NS, DNAME, PAGE}

    for rtype, ttl, records in entry.sets:
        what = f"type {rtype} at {name}"
        require(rtype not in forbidden, "P8", f"{what} is not allowed")
        require(ttl <= 7 * DAY, "P8", f"the TTL of {what} is over a week")
        require(records and is_sorted(records), "P8", f"the records of {what} are missing or not sorted")
        require(len(records) == 1 or rtype not in (CNAME, DNAME, PAGE), "P8", f"{what} has several records")
        require(all(is_valid_data(rtype, data) for data in records), "P8", f"the data of {what} is malformed")


def linked_page(sets: RecordSets) -> Id | None:
    return next((records[0][:32] for rtype, _, records in sets if rtype == PAGE and records), None)


def record_text(number: int, data: bytes) -> str:
    """The type and data of a record. The form of RFC 3597 is used if dnspython's text would not give the same data again."""
    rtype = dns.rdatatype.RdataType.make(number)
    try:
        text = dns.rdata.from_wire(IN, rtype, data, 0, len(data)).to_text()
        if text.isascii() and text.isprintable() and dns.rdata.from_text(IN, rtype, text).to_wire() == data:
            return f"{dns.rdatatype.to_text(rtype)}\t{text}"
    except (dns.exception.DNSException, ValueError):
        pass
    return f"TYPE{number}\t\\# {len(data)} {data.hex()}"


# Statements, as far as they can be checked without the page's state.

Body = Operation | Ballot | Batch | Presence
BODIES: dict[int, type[Body]] = {OPERATION: Operation, BALLOT: Ballot, BATCH: Batch, PRESENCE: Presence}


class Statement(NamedTuple):
    id: Id
    body: Body
    envelope: bytes
    is_covered: bool


def read_statement(envelope: bytes, expected_kind: int, page: Id) -> Statement:
    kind, named_page, data, signature = decode(envelope, tuple[int, Id, bytes, Signature])
    require(kind == expected_kind, "P1", f"expected a statement of kind {expected_kind}, found kind {kind}")
    require(named_page == page, "P3", "a statement is for another page")

    word = BODIES[kind].__name__.lower()
    body: Body = decode(data, BODIES[kind])
    is_covered = kind == OPERATION and signature == bytes(64)
    if not is_covered:
        check_signature(body.author, word, page, data, signature)

    require(kind != OPERATION or len(data) <= 2**16, "P5", "an operation is too large")
    require(kind != PRESENCE or len(data) <= 2**12, "P5", "a presence is too large")
    check_body(body, page)

    id = make_id(word, data + signature if kind == PRESENCE else data)
    return Statement(id, body, envelope, is_covered)


def check_body(body: Body, page: Id) -> None:
    match body:
        case Operation(change=SetRoster(change=Add() | Replace() as new)):
            check_signature(new.key, "acceptance", page, msgpack.packb([new.key]), new.acceptance)

        case Ballot(rows=rows, reason=reason):
            require(1 <= len(rows) <= 256 and is_sorted(id for id, _ in rows), "G5", "a ballot needs 1 to 256 sorted rows")
            require(all(choice in (APPROVE, REJECT, WITHDRAW) for _, choice in rows), "G5", "a ballot has an unknown choice")
            require(len(reason.encode()) <= 1000, "G5", "a ballot's reason is too long")

        case Batch(operations=ids):
            require(1 <= len(ids) <= 2**16 and is_sorted(ids), "G5b", "a batch needs 1 to 65536 sorted ids")

        case Presence(author=author, node=node, beacons=beacons, away=away, until=until):
            require(all(map(is_strong, node)), "P3", "a node key is weak or invalid")
            require(len(beacons) <= 8 and all(len(text.encode()) <= 400 for text in beacons), "G6", "the beacons are too many or too long")
            require(len(away) <= 16 and is_sorted(key for key, _ in away), "G6", "the delegates are too many or not sorted")
            require(all(key != author and share > 0 for key, share in away), "G6", "a participant lends nothing, or lends to itself")
            require(sum(share for _, share in away) <= 10000, "G6", "a participant lends more than its power")
            require(away or until == 0, "G6", "an absence has an end, but no delegate")


def check_parameters(values: Parameters) -> None:
    require(max(values.track1_bp, 6666) <= values.track2_bp <= 10000, "G1", "track2_bp is out of range")
    require(values.track1_bp + values.track2_bp > 10000, "G1", "the quorums of the two tracks need not overlap")
    require(1 <= values.min_voters <= 1_000_000, "G1", "min_voters is out of range")
    require(1 <= values.seal_interval <= DAY, "G1", "seal_interval is out of range")
    require(values.soft_ttl_max <= 7 * DAY, "G1", "soft_ttl_max is out of range")
    require(1 <= values.open_operations_max <= 2**17, "G1", "open_operations_max is out of range")


# The page.


class Seat(NamedTuple):
    power: int
    joined_by: list[Id]
    joined_at: int
    presence: Presence | None = None
    envelope: bytes | None = None


class Page:
    """The state under the newest checked seal, whose id is `head`."""

    def __init__(self, data: bytes, entries: Iterable[Entry]) -> None:
        genesis = decode(data, Genesis)
        require(genesis.format == 1, "P6", f"the genesis has the unknown format {genesis.format}")
        require(not genesis.demonstration, "P6", "this is a demonstration page, whose keys are public")
        require(is_sorted(key for key, _ in genesis.roster), "P6", "the founders are not sorted")

        self.id = self.head = make_id("genesis", data)
        self.wire_name = genesis.name
        self.name = read_name(genesis.name)
        self.height = 0
        self.time = genesis.created
        self.trie = Trie()
        self.entries: dict[bytes, Entry] = {}
        self.seats: dict[Key, Seat] = {}

        # For G10: the time of each seal, and each earlier number of slots with the time at which it was replaced.
        self.times = {self.head: self.time}
        self.earlier_slots: list[tuple[int, int]] = []

        for key, power in genesis.roster:
            self.put_seat(key, Seat(power, [], self.time))
        self.put_parameters(genesis.parameters, ZERO)
        for entry in entries:
            require(entry.version == ZERO and entry.sets, "P6", "an initial entry is empty, or has a version")
            require(entry.owner not in self.entries, "P6", "an initial entry appears twice")
            self.put_entry(entry)
        require(self.trie.root() == genesis.state_root, "P6", "the initial contents do not match the genesis")

    def put_entry(self, entry: Entry) -> None:
        check_entry(entry, self.wire_name)
        self.entries[entry.owner] = entry
        self.trie.put(b"entry/" + entry.owner, b"\0" + msgpack.packb(entry))

    def put_seat(self, key: Key, seat: Seat) -> None:
        require(is_strong(key), "P3", "a participant's key is weak or invalid")
        require(seat.power >= 1, "P6", "a participant has no power")
        self.seats[key] = seat

        tag = b"\3" if seat.joined_by else b"\1"
        presence = [seat.envelope] if seat.envelope else []
        self.trie.put(b"participant/" + key, tag + msgpack.packb([key, seat.power, *seat.joined_by, presence]))

    def remove_seat(self, key: Key) -> Seat:
        require(key in self.seats, "G4", "the changed key is not a participant")
        self.trie.put(b"participant/" + key, None)
        return self.seats.pop(key)

    def put_parameters(self, values: Parameters, version: Id) -> None:
        check_parameters(values)
        self.parameters = values
        self.roster_version = version

        self.total = sum(seat.power for seat in self.seats.values())
        require(1 <= self.total < 2**31, "P6", "the total power is out of range")
        self.trie.put(b"parameters/", b"\2" + msgpack.packb([values, self.total, version]))

    def apply_seal(self, seal: Seal, contents: Contents, certificate: Certificate, statements: dict[Id, Statement]) -> None:
        require(seal.page == self.id, "S4", "the seal is for another page")
        require(seal.height == self.height + 1 and seal.previous == self.head, "S4", "the seal does not follow the previous seal")
        require(seal.time > self.time, "S4", "the seal is not later than the previous seal")
        require(seal.time <= time.time() + 600, "T7", "the seal is dated ahead of this machine's clock")
        require(seal.contents_root == sha256(b"djdns/1/contents/", msgpack.packb(contents)), "S1", "the contents do not match the seal")

        id = make_id("seal", msgpack.packb(seal))
        self.check_certificate(certificate, id)
        self.replay(contents, statements, seal.time)
        require(self.trie.root() == seal.state_root, "P9", "the seal's changes do not give its state root")

        self.head, self.height, self.time = id, seal.height, seal.time
        self.times[id] = seal.time

    def check_certificate(self, certificate: Certificate, seal: Id) -> None:
        require(is_sorted(certificate.presences), "S1", "the enclosed presences are not sorted")
        require(is_sorted(node for node, _, _ in certificate.commits), "S1", "the commits are not sorted")

        sealed = {key: seat.presence.node for key, seat in self.seats.items() if seat.presence}
        newest = dict(sealed)
        for envelope in certificate.presences:
            presence = read_statement(envelope, PRESENCE, self.id).body
            if isinstance(presence, Presence) and presence.author in self.seats:
                self.check_newer(presence)
                newest[presence.author] = presence.node

        precommit = msgpack.packb([self.height + 1, certificate.round, 2, seal])
        signers: set[Key] = set()
        for node, listed, signature in certificate.commits:
            check_signature(node, "vote", self.id, precommit, signature)
            seats = listed or [key for key in newest if newest[key] == [node]]
            require(seats and is_sorted(listed), "S1", "the seats of a commit are missing or not sorted")
            for key in seats:
                require([node] in (sealed.get(key), newest.get(key)), "S2", "a node signed for a seat that does not name it")
                require(key not in signers, "S1", "a seat signed twice")
                signers.add(key)

        power = sum(self.seats[key].power for key in signers)
        require(power * 10000 >= self.parameters.track2_bp * self.total, "S3", f"the signers hold only {power} of {self.total} power")

    def check_newer(self, presence: Presence) -> None:
        seat = self.seats[presence.author]
        require(presence.joined_by == seat.joined_by, "G6", "a presence is from before its participant joined")
        require(not seat.presence or presence.sequence > seat.presence.sequence, "G6", "a presence is not newer than the sealed presence")

    def replay(self, contents: Contents, statements: dict[Id, Statement], seal_time: int) -> None:
        """The steps of "S4: Replaying a seal". The roster changes last, so all votes count under the previous roster."""
        presences = self.listed(Presence, contents.presences, statements)
        operations = self.listed(Operation, contents.operations, statements)
        batches = self.listed(Batch, contents.batches, statements)
        ballots = self.listed(Ballot, contents.ballots, statements)

        for id, presence in presences.items():
            self.check_newer(presence)
            require(all(key in self.seats or not is_strong(key) for key, _ in presence.away), "G6", "a delegate is not a participant")
            seat = self.seats[presence.author]
            self.put_seat(presence.author, seat._replace(presence=presence, envelope=statements[id].envelope))

        for body in operations.values():
            self.check_base_and_slot(body)
        for batch in batches.values():
            self.check_base_and_slot(batch)
        check_order(list(operations.values()))

        choices = self.counting_choices(operations, batches, ballots)
        batched = {(batch.author, id) for batch in batches.values() for id in batch.operations}
        for id, (author, _, _, change) in operations.items():
            if statements[id].is_covered:
                require(isinstance(change, SetEntry) and (author, id) in batched, "S1", "no batch proves an unsigned operation")

            threshold = self.parameters.track1_bp if isinstance(change, SetEntry) else self.parameters.track2_bp
            self.check_eligible(id, choices[id], threshold)
            if isinstance(change, SetRoster):
                self.change_roster(id, change, seal_time)
            else:
                self.change_entry(id, change)

    def listed(self, kind: type[T], ids: list[Id], statements: dict[Id, Statement]) -> dict[Id, T]:
        require(is_sorted(sorted(ids) if kind is Operation else ids), "S1", "a list of the seal is not sorted, or repeats an id")

        bodies: dict[Id, T] = {}
        for id in ids:
            require(id in statements, "S1", f"the listed statement {id.hex()[:12]} is missing")
            body = statements[id].body
            require(body.author in self.seats, "S4", f"statement {id.hex()[:12]} is not from a participant")
            if not isinstance(body, kind):
                raise Refusal(f"statement {id.hex()[:12]} is in the list of another kind (S4)")
            bodies[id] = body
        return bodies

    def check_base_and_slot(self, body: Operation | Batch) -> None:
        require(body.base in self.times, "G10", "a base is not an earlier seal of this page")
        base_time = self.times[body.base]
        require(self.time - base_time < 30 * DAY, "G10", "an operation or a batch has expired")
        require(self.seats[body.author].joined_at <= base_time, "G10", "a base is from before its author joined")

        if isinstance(body, Batch):
            require(body.slot < 64, "G5b", "a batch's slot is out of range")
        else:
            earlier = [slots for slots, until in self.earlier_slots if until > base_time]
            require(body.slot < min([self.parameters.open_operations_max, *earlier]), "P5", "an operation's slot is out of range")

    def counting_choices(self, operations: dict[Id, Operation], batches: dict[Id, Batch], ballots: dict[Id, Ballot]) -> dict[Id, dict[Key, int]]:
        """For each operation, the choice of each voter's highest ranking row (G5, G5b)."""
        winners: dict[tuple[Key, int], Id] = {}
        for id in sorted(batches, key=lambda id: (-self.times[batches[id].base], id)):
            winners.setdefault((batches[id].author, batches[id].slot), id)

        named = {id: [id] for id in operations}
        for (author, _), batch in winners.items():
            named[batch] = [id for id in batches[batch].operations if id in operations and operations[id].author == author]

        ranked = []
        for id, ballot in ballots.items():
            for target, choice in ballot.rows:
                ranked.append((-ballot.sequence, id, target in batches, target, ballot.author, choice))

        choices: dict[Id, dict[Key, int]] = {id: {} for id in operations}
        for *_, target, voter, choice in sorted(ranked):
            for id in named.get(target, []):
                choices[id].setdefault(voter, choice)
        return choices

    def check_eligible(self, id: Id, choices: dict[Key, int], threshold: int) -> None:
        voters = {key: choice for key, choice in choices.items() if choice != WITHDRAW}
        power = self.tally(voters)
        approvers = list(voters.values()).count(APPROVE)

        what = f"operation {id.hex()[:12]}"
        require(power[APPROVE] * 10000 >= threshold * self.total * 1_000_000, "G8", f"too little power approves {what}")
        require(power[APPROVE] > power[REJECT], "G8", f"at least as much power rejects {what} as approves it")
        require(approvers >= min(self.parameters.min_voters, len(self.seats)), "G8", f"too few voters approve {what}")

    def tally(self, voters: dict[Key, int]) -> Counter[int]:
        """The power behind each choice, in millionths: the voters' own power, and what reaches them in 8 hops (G7)."""
        power: Counter[int] = Counter()
        balances = {key: seat.power * 1_000_000 for key, seat in self.seats.items()}
        for _ in range(1 + 8):
            passed_on: Counter[Key] = Counter()
            for key, balance in balances.items():
                if key in voters:
                    power[voters[key]] += balance
                else:
                    passed_on.update(self.lend(key, balance))
            balances = passed_on
        return power

    def lend(self, key: Key, balance: int) -> dict[Key, int]:
        presence = self.seats[key].presence if key in self.seats else None
        if not presence or 0 < presence.until <= self.time:
            return {}

        shares = {delegate: balance * bp // 10000 for delegate, bp in presence.away}
        if sum(bp for _, bp in presence.away) == 10000:
            last, _ = presence.away[-1]
            shares[last] += balance - sum(shares.values())
        return shares

    def change_entry(self, id: Id, change: SetEntry | SetLink) -> None:
        old = self.entries.get(change.owner, Entry(change.owner, ZERO, []))
        version = old.version if old.version != ZERO else sha256(b"djdns/1/origin", self.id, change.owner)
        require(change.parent == version, "S4", "an operation's parent is not the entry's current version")

        if isinstance(change, SetEntry):
            sets = change.sets
            require(linked_page(old.sets) in (None, linked_page(sets)), "G3", "a Track 1 operation replaces or removes a link")
        else:
            require(linked_page(old.sets), "G4", "a SetLink changes a name without a link")
            _, ttl, _ = old.sets[0]
            sets = [(PAGE, ttl, [page]) for page in change.page]
        self.put_entry(Entry(change.owner, id, sets))

    def change_roster(self, id: Id, operation: SetRoster, seal_time: int) -> None:
        version = self.roster_version if self.roster_version != ZERO else sha256(b"djdns/1/origin-roster", self.id)
        require(operation.parent == version, "S4", "an operation's parent is not the roster's current version")

        parameters = self.parameters
        match operation.change:
            case Add() | Replace() as new:
                require(new.key not in self.seats, "G4", "the new key is already a participant")
                power = new.power if isinstance(new, Add) else self.remove_seat(new.old).power
                self.put_seat(new.key, Seat(power, [id], seal_time))
            case bytes() as key:
                self.remove_seat(key)
            case SetPower(key, power):
                self.put_seat(key, self.remove_seat(key)._replace(power=power))
            case Parameters() as parameters:
                self.earlier_slots.append((self.parameters.open_operations_max, seal_time))
        self.put_parameters(parameters, id)

    def zone(self) -> Iterator[str]:
        yield f"; page {self.id.hex()}"
        yield f"; seal {self.height}:{self.head.hex()}"
        yield f"$ORIGIN {self.name}"

        names = {read_name(owner + self.wire_name): entry.sets for owner, entry in self.entries.items()}
        for name in sorted(names):
            for rtype, ttl, records in names[name]:
                for data in records:
                    yield f"{name.relativize(self.name)}\t{ttl}\tIN\t{record_text(rtype, data)}"


def check_order(operations: list[Operation]) -> None:
    slots = {(operation.author, operation.slot) for operation in operations}
    require(len(slots) == len(operations), "P5", "two operations of one author have the same slot")

    changes = [operation.change for operation in operations]
    require(not any(isinstance(change, SetRoster) for change in changes[:-1]), "S4", "an operation follows a change of the roster")

    owners = [change.owner for change in changes if not isinstance(change, SetRoster)]
    require(owners == sorted(owners), "S4", "the operations are not in the order of their owners")
    require(all(count <= 64 for count in Counter(owners).values()), "S4", "an entry changes more than 64 times in one seal")


# The bundle (N8).


def read_records(bundle: bytes) -> list[tuple[int, bytes]]:
    beginning = b"djdns bundle 1\n"
    require(bundle.startswith(beginning), "N8", "the file is not a bundle")

    records = []
    at = len(beginning)
    while at < len(bundle) and bundle[at] != 0xFF:
        length = int.from_bytes(bundle[at + 1 : at + 5], "big")
        records.append((bundle[at], bundle[at + 5 : at + 5 + length]))
        at += 5 + length

    require(len(bundle) >= at + 33, "N8", "the bundle is cut off")
    require(bundle[at + 1 : at + 33] == sha256(bundle[: at + 1]), "N8", "the bundle is damaged: its hash does not match")
    require(len(bundle) == at + 33, "N8", "other data follows the bundle, as in the file of a tree")
    for kind, _ in records:
        require(kind in (ENTRIES, GENESIS, *BODIES, SEAL, LEAVES, PASSAGE, SNAPSHOT_END), "N8", f"a record has the unknown kind {kind}")
    return records


def initial_entries(records: list[tuple[int, bytes]]) -> list[Entry]:
    """A node that fetched the page before its first seal has them as a snapshot of height 0, which skips nothing (N5)."""
    entries: list[bytes] = []
    leaves: dict[Id, bytes] = {}
    for kind, data in records:
        if kind == ENTRIES:
            entries += decode(data, list[bytes])
        elif kind == LEAVES:
            leaves.update(decode(data, list[tuple[Id, bytes]]))
        elif kind == SNAPSHOT_END:
            height, _, _, gone = decode(data, tuple[int, Id, Id, list[Id]])
            if height > 0:
                remedy = "Export it with `--format bundle` on a machine that has the whole history"
                raise Refusal(f"the bundle skips to seal {height} by a snapshot, so votes are missing (N5)\n{remedy}")
            entries = [leaves[key][1:] for key in leaves.keys() - gone if leaves[key].startswith(b"\0")]
    return [decode(entry, Entry) for entry in entries]


def replay_records(page: Page, records: list[tuple[int, bytes]]) -> None:
    statements: dict[Id, Statement] = {}
    # The next seal has to list each covered operation. Some later seal has to list each statement whose signer has no seat yet.
    covered: set[Id] = set()
    early: set[Id] = set()

    for kind, data in records:
        if kind in BODIES:
            statement = read_statement(data, kind, page.id)
            statements[statement.id] = statement
            if statement.is_covered:
                require(statement.id not in covered, "S1", "an unsigned operation appears twice")
                covered.add(statement.id)
            if statement.body.author not in page.seats:
                early.add(statement.id)

        elif kind == SEAL:
            seal, contents, certificate = decode(data, tuple[Seal, Contents, Certificate])
            require(covered.issubset(contents.operations), "S1", "the next seal leaves out an unsigned operation")
            page.apply_seal(seal, contents, certificate, statements)
            covered.clear()
            early.difference_update(*contents)

    require(not covered, "S1", "no seal follows an unsigned operation")
    require(not early, "N8", "an unsealed statement is not from a participant")


def verify(bundle: bytes, expected_page: Id | None = None) -> Page:
    records = read_records(bundle)
    geneses = [data for kind, data in records if kind == GENESIS]
    require(len(geneses) == 1, "N8", "a bundle needs exactly one genesis")

    page = Page(geneses[0], initial_entries(records))
    require(expected_page in (None, page.id), "T2", f"this is another page: {page.id.hex()}")

    try:
        replay_records(page, records)
    except Refusal as refusal:
        raise Refusal(f"after seal {page.height}: {refusal}") from None
    return page


def page_id(text: str) -> Id:
    if len(text) != 64:
        raise argparse.ArgumentTypeError("a page id has 64 hexadecimal digits")
    return bytes.fromhex(text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bundle", type=pathlib.Path, help="the exported history")
    parser.add_argument("--page", type=page_id, metavar="PAGE-ID", help="refuse any other page")
    arguments = parser.parse_args()

    try:
        page = verify(arguments.bundle.read_bytes(), arguments.page)
    except OSError as error:
        parser.error(f"cannot read {arguments.bundle}: {error.strerror}")
    except Refusal as refusal:
        sys.exit(f"refused: {refusal}")

    print("\n".join(page.zone()))
    print(f"the history of {page.name} is correct up to seal {page.height}", file=sys.stderr)
    if not arguments.page:
        print("Anyone can found a page of that name. To check that this is your page, give its id with --page", file=sys.stderr)


if __name__ == "__main__":
    main()
