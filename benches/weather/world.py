"""A link that delays and drops packets, and the mock upstreams behind it."""

import asyncio
import fcntl
import math
import os
import socket
import struct
import subprocess
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from ipaddress import ip_address

from .messages import REFUSED, framed, question_of, unframed
from .scenarios import DOWN, Scenario, dice
from .zones import Reply, blocked_reply, is_blocked, plain_reply, signed_reply


class World:
    """The link and the upstreams of one contestant.

    The link swaps the two addresses of each packet, which keeps its checksums valid. So servers that listen on the
    laptop's own address appear at the addresses of the upstreams.
    """

    def __init__(self, scenario: Scenario) -> None:
        self.scenario, self.loop = scenario, asyncio.get_running_loop()
        self.start, self.queries = math.inf, 0
        self.upstreams = [ip_address(it).packed for it in scenario.servers]
        self.counts: Counter[object] = Counter()
        self.deaths: dict[int, float] = {}  # of connections, by the laptop's port
        self.ready: dict[object, float] = {}  # when an upstream has resolved a question

        self.tun = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(self.tun, 0x400454CA, struct.pack("16sH", b"air", 0x1001))  # TUNSETIFF, bare IP packets
        address = f"{scenario.laptop}/64 dev air nodad" if scenario.ipv6 else f"{scenario.laptop}/24 dev air"
        commands = ["link set lo up", f"address add {address}", f"link set air up mtu {scenario.mtu} txqueuelen 20000"]
        if scenario.dns64:
            commands.append("route add ::/0 dev air")  # `carry` drops all that is not for an upstream
        subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)
        self.udp = socket.socket(socket.AF_INET6 if scenario.ipv6 else socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self.udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
        self.udp.bind((scenario.laptop, 53))
        self.loop.add_reader(self.tun, self.drain, lambda: self.carry(os.read(self.tun, 2000)))
        self.loop.add_reader(self.udp, self.drain, self.serve_udp)

    def now(self) -> float:
        return time.monotonic() - self.start

    def count(self, *key: object) -> int:
        self.counts[key] += 1
        return self.counts[key]

    def drain(self, read: Callable[[], None]) -> None:
        with suppress(BlockingIOError):
            while True:
                read()

    def carry(self, packet: bytes) -> None:
        is_fragment = int.from_bytes(packet[6:8]) & 0x3FFF
        if packet[0] == 0x45 and not is_fragment:
            protocol, head, sender, receiver, payload = packet[9], packet[:12], packet[12:16], packet[16:20], packet[20:]
        elif packet[0] >> 4 == 6:
            protocol, head, sender, receiver, payload = packet[6], packet[:8], packet[8:24], packet[24:40], packet[40:]
        else:
            return
        if receiver not in self.upstreams:
            return

        source, target = struct.unpack("!2H", payload[:4])
        is_outbound = target in (53, 443, 853)
        if protocol == socket.IPPROTO_UDP:
            key: object = question_of(payload[8:])
            self.queries += is_outbound and self.now() >= 0
        elif protocol == socket.IPPROTO_TCP and self.passes(source if is_outbound else target, payload[13]):
            key = "tcp"
        else:
            return

        chance = dice(key, is_outbound, self.count(key, is_outbound))
        delay = self.scenario.rtt(self.now(), self.upstreams.index(receiver)) / 2 * chance.uniform(0.7, 1.3)
        if delay != DOWN and chance.random() >= self.scenario.loss:
            self.loop.call_later(delay, os.write, self.tun, head + receiver + sender + payload)

    def passes(self, port: int, flags: int) -> bool:
        """Whether the firewall and the NAT let a TCP segment through."""
        now, cuts, is_syn = self.now(), self.scenario.cuts, bool(flags & 2)
        if port not in self.deaths:
            past = sum(cut <= now for cut in cuts)
            stalls = self.scenario.stalls and past and self.count("connections", past) == 1
            self.deaths[port] = now if stalls else (*cuts, math.inf)[past]
        return self.scenario.tcp and (is_syn or now < self.deaths[port])

    def serve_udp(self) -> None:
        query, client = self.udp.recvfrom(2000)
        self.queries += client[0] == self.scenario.laptop and self.now() >= 0  # from the encrypted upstream
        self.respond(query, client[0], True, lambda response: self.udp.sendto(response, client))

    async def serve_tcp(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, EOFError, asyncio.CancelledError):
            while query := await unframed(reader):
                self.queries += 1
                self.respond(query, writer.get_extra_info("peername")[0], False, lambda it: writer.write(framed(it)))
        writer.close()

    def respond(self, query: bytes, upstream: str, is_udp: bool, send: Callable[[bytes], object]) -> None:
        (name, kind), now = question_of(query), time.monotonic()
        end, has_edns = 16 + len(name), query[11]
        has_do = bool(self.scenario.signed and has_edns and query[end + 7] & 0x80)
        opt = struct.pack("!B2HIH", 0, 41, 1232, has_do << 15, 0) * has_edns

        (share, least, longest), chance = self.scenario.slow, dice(name)
        recursion = chance.uniform(least, longest) if chance.random() < share else 0
        if upstream == self.scenario.servers[0] and is_blocked(self.scenario, name):
            reply, recursion = blocked_reply(kind), 0
        elif self.scenario.signed:
            reply = signed_reply(self.scenario, name, kind, has_do)
        else:
            reply = plain_reply(self.scenario, name, kind)

        most, period = self.scenario.limit
        if self.now() >= 0 and self.count(upstream, self.now() // period) > most:
            if not self.scenario.refuses:
                return
            reply, ready = Reply(REFUSED), now
        else:
            ready = self.ready.setdefault((upstream, name, kind), now + recursion)

        room = int.from_bytes(query[end + 3 : end + 5]) if has_edns else 512
        flags, records = 0x8180 | reply.rcode, b"".join(reply.answers + reply.authority)
        counts = len(reply.answers), len(reply.authority)
        if is_udp and end + len(records) + len(opt) > room:
            flags, records, counts = flags | 0x200, b"", (0, 0)
        header = query[:2] + struct.pack("!5H", flags, 1, *counts, has_edns)
        self.loop.call_at(ready, send, header + query[12:end] + records + opt)
