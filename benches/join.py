#!/usr/bin/python3 -B
"""Measures a new reader's first answer from a page with a long history, beside a released version.

    DJDNS=PROGRAM DJDNS_RELEASED=PROGRAM benches/join.py

Three members have changed one name SEALS [20000] times. Each version has a source with that history. In each of ROUNDS [41], a new
reader of each version joins by its source's invitation. The time runs from the start of `djdns join` to the first answer.
The last reader of DJDNS then fetches and replays the whole history, while it is asked for the name.

Build both programs with the same profile. Everything runs in network namespaces without a route out. This needs root, dig,
python3-cryptography and python3-msgpack.
"""

import os
import pathlib
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests/support"))

import lab
from histories import History, Key, address

SEALS = int(os.environ.get("SEALS", 20_000))
ROUNDS = int(os.environ.get("ROUNDS", 41))
CLUB = "ourclub"
ADDRESS = "192.0.2.1"
TIMEOUT = 1800


def long_history() -> History:
    ann, ben, cat = map(Key.named, ["ann", "ben", "cat"])
    history = History.found(CLUB, {ann: 1, ben: 1, cat: 1}, created=int(time.time()) - 3600 * (SEALS + 1))
    history.seal(*map(history.presence, [ann, ben, cat]))

    while history.height < SEALS:
        change = history.set_entry(ann, "www", address(ADDRESS, 100 + history.height))
        history.decide(change, ann, ben, time=history.time + 3600)
    return history


def machine(name: str, program: str) -> lab.Home:
    home = lab.Home(name, serve=None)
    (home.folder / "djdns").symlink_to(pathlib.Path(program).resolve())
    home.environment["PATH"] = f"{home.folder}:{home.environment['PATH']}"

    # Without the DHT, a reader meets only the source of its own version.
    home.run("config", "set", "peers.dht", "off")
    home.start()
    return home


def invitation(program: str, history: History) -> str:
    source = machine("source", program)
    source.execute("djdns", "page", "carry", "-", input=history.bundle(), text=False, timeout=TIMEOUT)
    source.run("page", "join", CLUB, history.id.hex())
    return source.run("page", "invite", CLUB)


def resolves(reader: lab.Home) -> bool:
    return reader.execute("dig", "+short", "@127.0.0.1", f"www.{CLUB}", check=False).stdout.strip() == ADDRESS


def time_join(reader: lab.Home, line: str) -> float:
    start = time.monotonic()
    reader.run("join", line, "--only-follow")
    lab.wait_for(lambda: resolves(reader), "the first answer", pause=0.01)
    return time.monotonic() - start


def time_backfill(reader: lab.Home) -> None:
    start = time.monotonic()
    slowest = 0.0
    reader.run("page", "follow", CLUB, "--history", "whole")

    while "counted the votes" not in reader.log.read_text():
        asked = time.monotonic()
        assert resolves(reader) and asked < start + TIMEOUT
        slowest = max(slowest, time.monotonic() - asked)
        time.sleep(0.2)
    print(f"the whole history: {time.monotonic() - start:.1f} s, the slowest dig meanwhile: {slowest:.3f} s")


def main() -> None:
    lab.enter()
    history = long_history()
    programs = [os.environ["DJDNS_RELEASED"], os.environ["DJDNS"]]
    lines = [invitation(program, history) for program in programs]

    ratios = []
    for _ in range(ROUNDS):
        seconds = []
        for program, line in zip(programs, lines, strict=True):
            reader = machine("reader", program)
            seconds.append(time_join(reader, line))
            reader.stop()

        ratios.append(seconds[1] / seconds[0])
        print(f"released: {seconds[0]:.3f} s, this version: {seconds[1]:.3f} s", flush=True)
    print(f"the first answer: {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})", flush=True)

    reader.environment["DJDNS_LOG"] = "info"
    reader.start()
    time_backfill(reader)


if __name__ == "__main__":
    main()
