"""Runs the contestants of a scenario side by side, each in namespaces of its own."""

import asyncio
import ctypes
import multiprocessing
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from multiprocessing.connection import Connection
from multiprocessing.synchronize import Barrier
from pathlib import Path
from threading import BrokenBarrierError

from .clients import Lookup, attempt, look_up
from .contestants import encrypted_upstream, resolver
from .messages import A, wire_name
from .scenarios import DOWN, Scenario, lookups
from .world import World
from .zones import is_blocked

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000


@dataclass
class Result:
    lookups: int
    failed: set[int]
    wrong: int
    median: float
    p95: float
    queries: int
    lag: float
    recovery: float  # from the end of an outage until no new lookup takes more than a second
    blocked: int  # names that the filter could block
    leaked: int  # the ones among them that the spare resolved


def p95(times: list[float]) -> float:
    return sorted(times)[len(times) * 95 // 100]


def blockable(scenario: Scenario, done: list[Lookup]) -> set[bytes]:
    """The blocked names, unless the filter was down in the 3 s before a lookup of the name, or in the second after it."""
    excused = {it.name for it in done if any(scenario.rtt(it.at + tenths / 10, 0) == DOWN for tenths in range(-30, 11))}
    return {it.name for it in done if is_blocked(scenario, it.name)} - excused


def unshare(flags: int) -> None:
    if ctypes.CDLL(None).unshare(flags):
        sys.exit("cannot make namespaces")


def replace_in_etc(name: str, text: str) -> None:
    descriptor, path = tempfile.mkstemp(dir=".")
    with open(descriptor, "w") as file:
        file.write(text)
    subprocess.run(["mount", "--bind", path, f"/etc/{name}"], check=True)


def set_nameservers(servers: list[str]) -> None:
    replace_in_etc("resolv.conf", "".join(f"nameserver {it}\n" for it in servers))


async def measure(scenario: Scenario, contestant: str, barrier: Barrier, stack: ExitStack) -> Result:
    world = World(scenario)
    await asyncio.start_server(world.serve_tcp, scenario.laptop, 53)
    commands = [encrypted_upstream(scenario)] if scenario.scheme else []
    servers = scenario.servers
    if contestant != "direct":
        commands, servers = [*commands, resolver(contestant, scenario)], ["127.0.0.1"]

    env = {"PATH": os.environ["PATH"], "HOME": os.getcwd(), "SSL_CERT_FILE": os.path.abspath("../ca.pem")}
    for command in commands:
        process = subprocess.Popen(command, env=env, stdout=open("log", "a"), stderr=subprocess.STDOUT, start_new_session=True)
        stack.callback(os.killpg, process.pid, signal.SIGKILL)
        await asyncio.sleep(1)

    if scenario.glibc:
        unshare(CLONE_NEWNS)  # The contestant keeps the resolv.conf that names the upstreams.
        set_nameservers(servers)
        replace_in_etc("nsswitch.conf", "hosts: files dns\n")

    answers: dict[int, bytes] = {}
    deadline = time.monotonic() + 60
    while not answers:
        if time.monotonic() > deadline:
            barrier.abort()
            sys.exit(f"{contestant} does not answer: {Path('log').read_text()[-500:]}")
        await attempt(servers[0], wire_name("localhost" if scenario.cold else "ready.example.net"), {A}, answers)
        await asyncio.sleep(0.3)
    place = await asyncio.to_thread(barrier.wait, 90)

    world.start = time.monotonic() + 0.5 + place * scenario.stagger
    done = await asyncio.gather(*(look_up(world, servers, *it) for it in lookups(scenario)))
    times = [it.took for it in done]
    recovery = max([0, *(it.at - scenario.calm for it in done if it.took > 1)])
    failed, wrong = {n for n, it in enumerate(done) if it.failed}, sum(it.wrong for it in done)
    lag = p95([it.lag for it in done])
    blocked = blockable(scenario, done)
    leaked = blocked & {it.name for it in done if it.leaked}
    return Result(len(done), failed, wrong, statistics.median(times), p95(times), world.queries, lag, recovery, len(blocked), len(leaked))


def contend(scenario: Scenario, contestant: str, barrier: Barrier, pipe: Connection) -> None:
    """Runs in a process of its own, which it moves into new network and mount namespaces."""
    unshare(CLONE_NEWNET | CLONE_NEWNS)
    os.setsid()  # Linux then gives each contestant an equal share of the processors.
    os.chdir(tempfile.mkdtemp(dir="."))
    Path("log").touch()
    set_nameservers(scenario.servers)
    replace_in_etc("hosts", "127.0.0.1 localhost\n")
    subprocess.run("mount -t tmpfs none /run".split(), check=True)
    with ExitStack() as stack, suppress(BrokenBarrierError):
        pipe.send(asyncio.run(measure(scenario, contestant, barrier, stack)))


def race(scenario: Scenario, contestants: list[str]) -> dict[str, Result]:
    barrier, pipes = multiprocessing.Barrier(len(contestants)), {}
    for contestant in contestants:
        pipes[contestant], sender = multiprocessing.Pipe(duplex=False)
        with sender:
            multiprocessing.Process(target=contend, args=(scenario, contestant, barrier, sender)).start()
    return {contestant: pipe.recv() for contestant, pipe in pipes.items()}
