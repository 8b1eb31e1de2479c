"""The little of the DNS wire format that the client and the mock need."""

import asyncio
import random
import struct

A, NS, SOA, AAAA, DS, RRSIG, NSEC, DNSKEY = 1, 2, 6, 28, 43, 46, 47, 48
NOERROR, NXDOMAIN, REFUSED = 0, 3, 5
# The flag AD, in the fourth byte of a message.
AUTHENTIC = 0x20


def wire_name(name: str) -> bytes:
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".") if label) + b"\0"


def labels_of(name: bytes) -> list[str]:
    return [name[1 : 1 + name[0]].decode("latin-1"), *labels_of(name[1 + name[0] :])] if name[0] else []


def record(owner: bytes, kind: int, ttl: int, data: bytes) -> bytes:
    return owner + struct.pack("!2HI", kind, 1, ttl) + framed(data)


def question_of(message: bytes) -> tuple[bytes, int]:
    end = message.index(0, 12) + 1
    return message[12:end].lower(), int.from_bytes(message[end : end + 2])


def query_for(name: bytes, kind: int, flags: int = 0) -> bytes:
    return random.randbytes(2) + struct.pack("!5H", 0x100 | flags, 1, 0, 0, 0) + name + struct.pack("!2H", kind, 1)


def addresses_in(response: bytes) -> list[bytes]:
    at, found = response.index(0, 12) + 5, []
    for _ in range(int.from_bytes(response[6:8])):
        while 0 < response[at] < 0xC0:
            at += response[at] + 1
        at += 12 if response[at] else 11
        found.append(response[at : at + int.from_bytes(response[at - 2 : at])])
        at += len(found[-1])
    return sorted(found)


def framed(message: bytes) -> bytes:
    return len(message).to_bytes(2) + message


async def unframed(reader: asyncio.StreamReader) -> bytes:
    return await reader.readexactly(int.from_bytes(await reader.readexactly(2)))
