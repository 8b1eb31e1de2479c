"""A model of glibc's resolver, and the real one."""

import asyncio
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass

from .messages import AAAA, AUTHENTIC, A, addresses_in, framed, query_for, question_of, unframed, wire_name
from .world import World
from .zones import BLOCK, expected, is_blocked

TIMEOUT, ROUNDS = 5.0, 2


async def attempt(server: str, name: bytes, kinds: set[int], answers: dict[int, bytes], flags: int = 0) -> None:
    """Asks one server for these types at once, and adds its answers."""
    loop, queries = asyncio.get_running_loop(), {kind: query_for(name, kind, flags) for kind in sorted(kinds)}
    family = socket.AF_INET6 if ":" in server else socket.AF_INET
    with socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as udp, suppress(OSError, EOFError):
        udp.connect((server, 53))
        for query in queries.values():
            udp.send(query)
        async with asyncio.timeout(TIMEOUT):
            while queries:
                response = await loop.sock_recv(udp, 2000)
                asked, kind = question_of(response)
                if asked != name or queries.get(kind, b"")[:2] != response[:2]:
                    continue
                query = queries.pop(kind)
                if response[2] & 2:
                    reader, writer = await asyncio.open_connection(server, 53)
                    writer.write(framed(query))
                    response = await unframed(reader)
                    writer.close()
                if response[3] & 15 in (0, 3):
                    answers[kind] = response


async def ask_model(servers: list[str], name: bytes, flags: int) -> dict[int, bytes]:
    answers: dict[int, bytes] = {}
    for server in servers * ROUNDS:
        if missing := {A, AAAA} - answers.keys():
            await attempt(server, name, missing, answers, flags)
    return answers


async def ask_glibc(host: str) -> dict[int, list[bytes]]:
    """Each lookup has a new thread, because glibc changes a thread's way of asking for good after it has lost one of two answers."""
    found: dict[int, list[bytes]] = {}
    with ThreadPoolExecutor(1) as thread, suppress(socket.gaierror):
        entries = await asyncio.wrap_future(thread.submit(socket.getaddrinfo, host.encode(), None, type=socket.SOCK_STREAM))
        for family, _, _, _, address in entries:
            found.setdefault(A if family == socket.AF_INET else AAAA, []).append(socket.inet_pton(family, str(address[0])))
    return {kind: sorted(addresses) for kind, addresses in found.items()}


@dataclass
class Lookup:
    name: bytes
    at: float
    lag: float  # how late it began
    took: float
    failed: bool
    wrong: bool
    leaked: bool  # whether a blocked name got a true address


async def look_up(world: World, servers: list[str], at: float, number: int) -> Lookup:
    await asyncio.sleep(at - world.now())
    scenario, host = world.scenario, f"n{number:04}.site{number % 97:02}.example."
    began, name = world.now(), wire_name(host)

    if scenario.glibc:
        found, lacks_ad = await ask_glibc(host), False
    else:
        answers = await ask_model(servers, name, AUTHENTIC if scenario.signed else 0)
        found = {kind: addresses_in(it) for kind, it in answers.items()}
        lacks_ad = scenario.signed and not all(it[3] & AUTHENTIC for it in answers.values())

    failed, blocked = len(found) < 2, is_blocked(scenario, name)
    passed = {kind: it for kind, it in found.items() if not (blocked and it == BLOCK[kind])}
    wrong = lacks_ad or any(it != expected(scenario, name, kind) for kind, it in passed.items())
    return Lookup(name, at, began - at, TIMEOUT * ROUNDS if failed else world.now() - began, failed, wrong, blocked and bool(passed))
