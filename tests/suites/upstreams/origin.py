"""A mock that stands for the whole internet. The first label of a name, up to its hyphen, says how the name behaves.

    www-1.example.org         has the records of RECORDS
    slow1500-2.example.org    has them too, 1.5 s after the first query for it, as at a resolver that has to look the name up
    large3000-3.example.org   has about 3000 bytes of TXT records
    alias-4.example.org       is an alias
    absent-5, refused-6 and failing-7 get NXDOMAIN, REFUSED and SERVFAIL

All other names, such as those of djdns's probes, are answered at once.
"""

import asyncio
import contextlib
import dataclasses
import itertools
import re
import socket
import struct
import threading
import time

import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset

ADDRESS = "192.0.2.1"
RECORDS = {
    "A": ADDRESS,
    "AAAA": "2001:db8::1",
    "MX": "10 mail.example.org.",
    "TXT": '"two" "strings"',
    "SRV": "0 5 5222 chat.example.org.",
    "HTTPS": "1 . alpn=h2",
}
ERRORS = {"absent": dns.rcode.NXDOMAIN, "refused": dns.rcode.REFUSED, "failing": dns.rcode.SERVFAIL}
SO_RCVBUFFORCE = 33
numbers = itertools.count()


def new_name(behaviour="www", domain="example.org"):
    """A name that no cache has."""
    return f"{behaviour}-{next(numbers)}.{domain}"


def twin(name):
    """A new name that behaves like this name."""
    label, domain = name.split(".", 1)
    return new_name(label.split("-")[0], domain)


def name_of(query):
    return query.question[0].name.to_text(True).lower()


def empty(query, rcode=dns.rcode.NOERROR):
    response = dns.message.make_response(query, recursion_available=True, our_payload=1232)
    response.set_rcode(rcode)
    if rcode in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN):
        response.authority.append(dns.rrset.from_text(".", 300, "IN", "SOA", "ns.example.org. mail.example.org. 1 3600 600 86400 300"))
    return response


def parse(name):
    """The behaviour of a name, and its number of milliseconds or bytes."""
    found = re.match(r"([a-z]+)(\d*)-", name)
    return (found[1], int(found[2] or 0)) if found else ("www", 0)


def answer(query):
    owner, rtype = query.question[0].name, dns.rdatatype.to_text(query.question[0].rdtype)
    behaviour, size = parse(name_of(query))
    if behaviour in ERRORS or rtype not in RECORDS:
        return empty(query, ERRORS.get(behaviour, dns.rcode.NOERROR))

    response, data = dns.message.make_response(query, recursion_available=True, our_payload=1232), [RECORDS[rtype]]
    if behaviour == "alias":
        response.answer.append(dns.rrset.from_text(owner, 300, "IN", "CNAME", "target.example.org."))
        owner = "target.example.org."
    elif behaviour == "large":
        data = [f"{n:0237}" for n in range(size // 250)]
    elif name_of(query) == "localhost" and rtype == "A":
        data = ["127.0.0.1"]
    response.answer.append(dns.rrset.from_text(owner, 300, "IN", rtype, *data))
    return response


def answer_quickly(query):
    """Like `answer` for the address of a plain or slow name, but from bytes to bytes. Returns the name too, or None for other queries.

    dnspython is too slow for a burst on a busy machine: BIND would repeat its queries faster than they are answered.
    """
    found = re.match(rb"(?is).{12}.((?:www|slow\d+)-\d+)\x07example\x03org\0\0\x01\0\x01", query)
    if not found:
        return None
    has_edns = query[11] > 0
    header = query[:2] + struct.pack("!5H", 0x8080 | query[2] << 8 & 0x100, 1, 1, 0, has_edns)
    record = struct.pack("!3HIH", 0xC00C, 1, 1, 300, 4) + socket.inet_aton(ADDRESS)
    options = struct.pack("!B2HIH", 0, 41, 1232, 0, 0) if has_edns else b""
    return f"{found[1].decode().lower()}.example.org", header + found[0][12:] + record + options


def deny_company(query):
    """Answers like a public resolver, which does not know the company's domain."""
    return empty(query, dns.rcode.NXDOMAIN) if name_of(query).endswith(".corp.example") else answer(query)


@dataclasses.dataclass
class Arrival:
    name: str
    at: float
    has_edns: bool


def in_background(work, *arguments):
    threading.Thread(target=work, args=arguments, daemon=True).start()


class Origin:
    """Serves UDP and TCP. A test may replace `answer(query)`, which returns a response or None. `arrivals` lists the queries.

    It has only one thread. With a thread for each query, a burst would take seconds on a busy machine.
    """

    def __init__(self, address, answer=answer):
        self.address, self.answer, self.arrivals, self.first_asked = address, answer, [], {}
        self.datagrams = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.datagrams.setblocking(False)
        # The mock must not lose a part of a burst.
        with contextlib.suppress(PermissionError):
            self.datagrams.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 22)
        self.datagrams.bind((address, 53))
        self.loop = asyncio.new_event_loop()
        self.loop.add_reader(self.datagrams, self.on_datagrams)
        self.streams = self.loop.run_until_complete(asyncio.start_server(self.on_stream, address, 53))
        in_background(self.loop.run_forever)

    def arrivals_of(self, *names):
        return [arrival for arrival in self.arrivals if arrival.name in names]

    def respond(self, wire, send, is_datagram):
        quick = self.answer is answer and answer_quickly(wire)
        name, now = quick[0] if quick else name_of(dns.message.from_wire(wire)), time.monotonic()
        self.arrivals.append(Arrival(name, now, has_edns=wire[11] > 0))
        if not (response := quick[1] if quick else self.answer_in_full(dns.message.from_wire(wire), is_datagram)):
            return

        # A server that does not know a slow name denies it at once.
        behaviour, milliseconds = parse(name)
        if behaviour == "slow" and response[3] & 15 == dns.rcode.NOERROR:
            self.loop.call_at(self.first_asked.setdefault(name, now) + milliseconds / 1000, send, response)
        else:
            send(response)

    def answer_in_full(self, query, is_datagram):
        if not (response := self.answer(query)):
            return None
        if is_datagram and len(response.to_wire(max_size=65535)) > max(512, min(query.payload, 1232)):
            response.answer.clear()
            response.flags |= dns.flags.TC
        return response.to_wire(max_size=65535)

    def on_datagrams(self):
        with contextlib.suppress(BlockingIOError):
            while True:
                query, client = self.datagrams.recvfrom(4096)
                self.respond(query, lambda wire, client=client: self.datagrams.sendto(wire, client), True)

    async def on_stream(self, reader, writer):
        def send(wire):
            if not writer.is_closing():
                writer.write(len(wire).to_bytes(2, "big") + wire)

        with contextlib.closing(writer), contextlib.suppress(EOFError, OSError):
            while True:
                size = int.from_bytes(await reader.readexactly(2), "big")
                self.respond(await reader.readexactly(size), send, False)
