"""Writes the history of a page with test keys, by src/protocol.md. It checks nothing, so it also writes false histories.

    ann, ben = Key.named("ann"), Key.named("ben")
    history = History.found("ourclub", {ann: 1, ben: 1}, {"www": address("192.0.2.1")})
    history.seal(history.presence(ann), history.presence(ben))

    rival = history.copy()
    history.decide(history.set_entry(ann, "www", address("192.0.2.2")), ann, ben)
    rival.seal(rival.set_entry(ann, "www", address("192.0.2.66")))      # no one has voted

`bundle()` and `snapshot()` return files for `djdns page carry`, and `History.read` continues a bundle that djdns has exported.
A method that signs takes any field as a keyword, in place of the correct value. Needs python3-cryptography and python3-msgpack.
"""

import copy
import dataclasses
import functools
import hashlib
import ipaddress
import time

import msgpack
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

MAGIC = b"djdns bundle 1\n"
ZERO = bytes(32)
DAY = 86400

ENTRIES, GENESIS, OPERATION, BALLOT, BATCH, PRESENCE, SEAL = 0, 1, 2, 3, 4, 6, 7
LEAVES, PASSAGE, SNAPSHOT_END = 0x20, 0x21, 0x22
WORDS = {OPERATION: "operation", BALLOT: "ballot", BATCH: "batch", PRESENCE: "presence"}
SET_ENTRY, SET_ROSTER, SET_LINK = 1, 2, 3
ADD, REMOVE, SET_POWER, REPLACE, SET_PARAMETERS = 1, 2, 3, 4, 5
APPROVE, REJECT, WITHDRAW = 1, 2, 3
PAGE = 65280
PARAMETERS = dict(track1_bp=3001, track2_bp=7000, min_voters=2, seal_interval=1, soft_ttl_max=300, open_operations_max=256)

pack, unpack = msgpack.packb, msgpack.unpackb


def digest(data):
    return hashlib.sha256(data).digest()


def id_of(word, body):
    return digest(f"djdns/1/id/{word}\0".encode() + body)


def array(correct, changed):
    """The values of the fields `correct`, of which `changed` replaces some."""
    assert changed.keys() <= correct.keys(), f"unknown fields among {list(changed)}"
    return list((correct | changed).values())


def wire(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".") if label)


def address(text, ttl=300):
    """The record sets of an entry with one IPv4 address."""
    return [[1, ttl, [ipaddress.IPv4Address(text).packed]]]


def link(page, *texts, ttl=300):
    """The record sets of a link, with these texts as its beacons."""
    beacons = b"".join(bytes([len(text)]) + text.encode() for text in texts)
    return [[PAGE, ttl, [page + beacons]]]


def write_bundle(records):
    framed = [bytes([kind]) + len(data).to_bytes(4, "big") + data for kind, data in records]
    body = MAGIC + b"".join(framed) + b"\xff"
    return body + digest(body)


def read_bundle(bundle):
    records = []
    at = len(MAGIC)
    while bundle[at] != 0xFF:
        end = at + 5 + int.from_bytes(bundle[at + 1 : at + 5], "big")
        records.append((bundle[at], bundle[at + 5 : end]))
        at = end
    return records


def state_key(kind, name=b""):
    return digest(f"djdns/1/state/{kind}/".encode() + name)


def children(leaves, depth):
    parts = [{} for _ in range(16)]
    for key, value in leaves.items():
        parts[int(key.hex()[depth], 16)][key] = value
    return parts


def trie_hash(leaves, depth=0):
    if not leaves:
        return digest(b"\2")
    if len(leaves) == 1:
        [(key, value)] = leaves.items()
        return digest(b"\0" + key + digest(value))
    return digest(b"\1" + b"".join(trie_hash(child, depth + 1) for child in children(leaves, depth)))


def excerpt_parts(leaves, shown, depth=0):
    if shown.isdisjoint(leaves):
        return [[0, trie_hash(leaves, depth)]]
    if len(leaves) == 1:
        return [[2, *leaves.items()]]

    mask, parts = 0, []
    for nibble, child in enumerate(children(leaves, depth)):
        if child:
            mask |= 1 << nibble
            parts += excerpt_parts(child, shown, depth + 1)
    return [[1, mask], *parts]


class Key:
    """An identity key or a node key."""

    def __init__(self, seed):
        self.seed = seed
        self.secret = Ed25519PrivateKey.from_private_bytes(seed)
        self.public = self.secret.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)

    @classmethod
    def named(cls, name):
        return cls(digest(f"test key {name}".encode()))

    @functools.cached_property
    def node(self):
        """The key of the node that seals for this person. A test may assign another key."""
        return Key(digest(b"node" + self.seed))

    def sign(self, word, page, body):
        return self.secret.sign(f"djdns/1/sig/{word}\0".encode() + page + digest(body))


@dataclasses.dataclass(frozen=True)
class Statement:
    kind: int
    page: bytes
    body: bytes
    signature: bytes

    @property
    def id(self):
        return id_of(WORDS[self.kind], self.body + self.signature if self.kind == PRESENCE else self.body)

    @property
    def author(self):
        return unpack(self.body)[0]

    @property
    def envelope(self):
        return pack([self.kind, self.page, self.body, self.signature])

    def covered(self):
        return dataclasses.replace(self, signature=bytes(64))


class State:
    """The leaves of P9. A seat is its power, a list of no or one operation id, and a list of no or one envelope."""

    def __init__(self, roster, parameters, entries):
        self.seats = {key: (power, [], []) for key, power in roster}
        self.parameters = parameters
        self.roster_version = ZERO
        self.entries = {owner: (version, sets) for owner, version, sets in entries}

    def leaves(self):
        total = sum(power for power, _, _ in self.seats.values())
        leaves = {state_key("parameters"): b"\2" + pack([self.parameters, total, self.roster_version])}
        for key, (power, joined_by, presence) in self.seats.items():
            tag = b"\3" if joined_by else b"\1"
            leaves[state_key("participant", key)] = tag + pack([key, power, *joined_by, presence])
        for owner, (version, sets) in self.entries.items():
            leaves[state_key("entry", owner)] = b"\0" + pack([owner, version, sets])
        return leaves

    def apply(self, statement):
        if statement.kind == PRESENCE and statement.author in self.seats:
            power, joined_by, _ = self.seats[statement.author]
            self.seats[statement.author] = (power, joined_by, [statement.envelope])
        if statement.kind != OPERATION:
            return

        tag, change = unpack(statement.body)[3]
        if tag == SET_ROSTER:
            self.change_roster(statement.id, *change[1])
        elif tag == SET_ENTRY:
            owner, _, sets = change
            self.entries[owner] = (statement.id, sets)
        elif tag == SET_LINK:
            owner, _, pages = change
            _, [(_, ttl, _), *_] = self.entries[owner]
            self.entries[owner] = (statement.id, link(pages[0], ttl=ttl) if pages else [])

    def change_roster(self, version, tag, change):
        self.roster_version = version
        if tag == ADD:
            key, power, _ = change
            self.seats[key] = (power, [version], [])
        elif tag == REMOVE:
            self.seats.pop(change, None)
        elif tag == SET_POWER:
            key, power = change
            self.seats[key] = (power, *self.seats[key][1:])
        elif tag == REPLACE:
            old, new, _ = change
            power, _, _ = self.seats.pop(old)
            self.seats[new] = (power, [version], [])
        elif tag == SET_PARAMETERS:
            self.parameters = change


def place_in_seal(operation):
    tag, change = unpack(operation.body)[3]
    return (1, b"") if tag == SET_ROSTER else (0, change[0])


class History:
    """A page with the id `id`. Its newest seal has the id `head`, and `height` and `time`."""

    def __init__(self, genesis, entries):
        _, _, _, roster, parameters, self.time, _, _ = unpack(genesis)
        self.id = self.head = id_of("genesis", genesis)
        self.height = 0
        self.records = [(GENESIS, genesis), (ENTRIES, pack([pack(entry) for entry in entries]))]
        self.state = State(roster, parameters, entries)

        # The key of the node that seals for each participant's public key.
        self.nodes = {}
        # Gives each statement a slot and a sequence of its own.
        self.signed = 0

        # What a snapshot needs.
        self.first_leaves = self.previous_leaves = self.leaves = self.state.leaves()
        self.seals = []
        self.roster_changes = []

    @classmethod
    def found(cls, name, powers, entries=None, parameters=None, **fields):
        """A new page, which is 100 days old unless `created` is given."""
        roster = sorted([key.public, power] for key, power in powers.items())
        values = array(PARAMETERS, parameters or {})
        entries = [[wire(owner), ZERO, sets] for owner, sets in (entries or {}).items()]

        genesis = dict(
            format=1,
            demonstration=False,
            name=wire(name) + b"\0",
            roster=roster,
            parameters=values,
            created=int(time.time()) - 100 * DAY,
            salt=ZERO,
            state_root=trie_hash(State(roster, values, entries).leaves()),
        )
        return cls(pack(array(genesis, fields)), entries)

    @classmethod
    def read(cls, bundle, height=None):
        """The sealed history in a bundle without snapshots, up to a height. To seal on, sign a presence or fill `nodes`."""
        records = read_bundle(bundle)
        entries = [unpack(entry) for kind, data in records if kind == ENTRIES for entry in unpack(data)]
        history = cls(dict(records)[GENESIS], entries)

        statements = {}
        for kind, data in records:
            assert kind != SNAPSHOT_END, "the bundle has a snapshot"
            if kind in WORDS:
                statement = Statement(*unpack(data))
                statements[statement.id] = statement
            elif kind == SEAL and history.height != height:
                seal, contents, certificate = unpack(data)
                history.apply([statements[id] for ids in contents for id in ids])
                history.append_seal(seal, contents, certificate)
        return history

    def copy(self):
        keys = {id(key): key for key in self.nodes.values()}
        return copy.deepcopy(self, keys)

    # Statements. They become a part of the history only by `add` or `seal`.

    def sign(self, kind, key, body):
        self.signed += 1
        return Statement(kind, self.id, body, key.sign(WORDS[kind], self.id, body))

    @property
    def sequence(self):
        return (self.time + 1) * 1000 + self.signed

    def presence(self, key, away=None, **fields):
        """Names `key.node`. `away` has the basis points of each delegate."""
        self.nodes[key.public] = key.node
        _, joined_by, _ = self.state.seats.get(key.public, (0, [], []))
        rows = sorted([delegate.public, share] for delegate, share in (away or {}).items())

        body = dict(participant=key.public, joined_by=joined_by, sequence=self.sequence, node=[key.node.public], beacons=[], away=rows, until=0)
        return self.sign(PRESENCE, key, pack(array(body, fields)))

    def operation(self, key, change, **fields):
        body = dict(author=key.public, slot=self.signed % self.state.parameters[-1], base=self.head, change=change)
        return self.sign(OPERATION, key, pack(array(body, fields)))

    def version(self, owner):
        version, _ = self.state.entries.get(wire(owner), (ZERO, []))
        return version if version != ZERO else digest(b"djdns/1/origin" + self.id + wire(owner))

    def set_entry(self, key, owner, sets, parent=None, **fields):
        return self.operation(key, [SET_ENTRY, [wire(owner), parent or self.version(owner), sets]], **fields)

    def set_link(self, key, owner, page, parent=None, **fields):
        return self.operation(key, [SET_LINK, [wire(owner), parent or self.version(owner), [page] if page else []]], **fields)

    def set_roster(self, key, tag, change, parent=None, **fields):
        version = self.state.roster_version
        if version == ZERO:
            version = digest(b"djdns/1/origin-roster" + self.id)
        return self.operation(key, [SET_ROSTER, [parent or version, [tag, change]]], **fields)

    def acceptance(self, key):
        return key.sign("acceptance", self.id, pack([key.public]))

    def admit(self, key, newcomer, power=1, **fields):
        return self.set_roster(key, ADD, [newcomer.public, power, self.acceptance(newcomer)], **fields)

    def remove(self, key, participant, **fields):
        return self.set_roster(key, REMOVE, participant.public, **fields)

    def set_power(self, key, participant, power, **fields):
        return self.set_roster(key, SET_POWER, [participant.public, power], **fields)

    def replace(self, key, old, new, **fields):
        return self.set_roster(key, REPLACE, [old.public, new.public, self.acceptance(new)], **fields)

    def set_parameters(self, key, **values):
        current = dict(zip(PARAMETERS, self.state.parameters, strict=True))
        return self.set_roster(key, SET_PARAMETERS, array(current, values))

    def batch(self, key, *operations, **fields):
        body = dict(author=key.public, slot=self.signed % 64, base=self.head, operations=sorted(one.id for one in operations))
        return self.sign(BATCH, key, pack(array(body, fields)))

    def ballot(self, key, *targets, choice=APPROVE, **fields):
        body = dict(voter=key.public, sequence=self.sequence, rows=sorted([target.id, choice] for target in targets), reason="")
        return self.sign(BALLOT, key, pack(array(body, fields)))

    def add(self, *statements):
        """Writes statements without sealing them."""
        self.records += [(statement.kind, statement.envelope) for statement in statements]

    # Seals.

    def decide(self, operation, *voters, **options):
        """Seals an operation with the approval of these voters."""
        return self.seal(operation, *(self.ballot(voter, operation) for voter in voters), **options)

    def seal(self, *statements, signers=None, enclosed=None, lists=None, **fields):
        """Writes the statements and their seal, and returns the seal's id.

        `signers` are participants, by default all whose node keys are known. The certificate has the presences `enclosed`, by
        default those among the statements. `lists` replaces the four lists of statements in the seal's contents.
        """
        if lists is None:
            lists = []
            for kind in (PRESENCE, OPERATION, BATCH, BALLOT):
                order = place_in_seal if kind == OPERATION else lambda statement: statement.id
                lists.append(sorted((one for one in statements if one.kind == kind), key=order))
        contents = [[statement.id for statement in listed] for listed in lists]

        seats = self.nodes.keys() & self.state.seats.keys() if signers is None else [key.public for key in signers]
        if enclosed is None:
            enclosed = [one for one in statements if one.kind == PRESENCE and one.author in seats]
        self.apply(statements)

        correct = dict(
            page=self.id,
            height=self.height + 1,
            previous=self.head,
            time=self.time + 60,
            state_root=trie_hash(self.leaves),
            contents_root=digest(b"djdns/1/contents/" + pack(contents)),
        )
        seal = array(correct, fields)
        self.append_seal(seal, contents, [0, self.commits(seal, seats), sorted(one.envelope for one in enclosed)])
        return self.head

    def commits(self, seal, seats, step=2):
        by_node = {}
        for seat in sorted(seats):
            by_node.setdefault(self.nodes[seat], []).append(seat)

        vote = pack([seal[1], 0, step, id_of("seal", pack(seal))])
        return sorted([node.public, own, node.sign("vote", self.id, vote)] for node, own in by_node.items())

    def apply(self, statements):
        self.add(*statements)
        for statement in statements:
            self.state.apply(statement)
            if statement.id == self.state.roster_version:
                self.roster_changes.append(statement.envelope)
        self.previous_leaves, self.leaves = self.leaves, self.state.leaves()

    def append_seal(self, seal, contents, certificate):
        """The record stays a list until a file is written, so a test can still alter it in `seals`."""
        self.seals.append([seal, contents, certificate])
        self.records.append((SEAL, self.seals[-1]))
        self.head = id_of("seal", pack(seal))
        _, self.height, _, self.time, _, _ = seal

    # Files.

    def bundle(self):
        return write_bundle((kind, data if isinstance(data, bytes) else pack(data)) for kind, data in self.records)

    def proof(self):
        """The proof of the newest seal from the genesis (T1). It holds if the signers have a quorum among the founders too."""
        seal, _, certificate = self.seals[-1]
        shown = {state_key("participant", seat) for _, seats, _ in certificate[1] for seat in seats}
        shown.add(state_key("parameters"))

        below = [[previous, [excerpt_parts(self.previous_leaves, shown)]] for previous, _, _ in self.seals[-2:-1]]
        return [seal, certificate, [excerpt_parts(self.first_leaves, shown)], below]

    def snapshot(self):
        """A bundle with the newest state and its proof, and without the votes (N5)."""
        window = [[[seal, contents] for seal, contents, _ in reversed(self.seals)], self.roster_changes[::-1]]
        proofs, newest = ([self.proof()], self.head) if self.seals else ([], ZERO)
        passage = pack([proofs, window])

        records = [self.records[0], (LEAVES, pack(sorted(self.leaves.items())))]
        for offset in range(0, len(passage), 2**18):
            records.append((PASSAGE, offset.to_bytes(8, "big") + passage[offset : offset + 2**18]))

        gone = sorted(self.first_leaves.keys() - self.leaves.keys())
        records.append((SNAPSHOT_END, pack([self.height, newest, digest(passage), gone])))
        return write_bundle(records)
