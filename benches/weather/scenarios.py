"""The networks, and the lookups that are made on them."""

import math
import os
import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

SEED = os.environ.get("SEED", "1")
DOWN = math.inf


@dataclass(frozen=True)
class Scenario:
    """Times are in seconds since the first lookup."""

    seconds: float = 15
    rate: float = 10  # lookups per second; a fifth of them repeat a recent name
    bursts: tuple[tuple[float, int], ...] = ()  # when, and how many new names, one every 2 ms
    stagger: float = 0  # between the starts of the contestants, if all together would need too much processor time
    rtt: Callable[[float, int], float] = lambda now, upstream: 0.02  # with 30 % of jitter
    loss: float = 0  # of the packets in each direction
    upstreams: int = 1
    slow: tuple[float, float, float] = (0, 0, 0)  # the share of names that need recursion, its least and its longest time
    limit: tuple[int, float] = (10**9, 1)  # queries that the upstream takes in so many seconds
    refuses: bool = False  # whether further queries are refused, and not dropped
    addresses: tuple[int, ...] = (1,)  # how many A records a name may have
    tcp: bool = True
    mtu: int = 1500  # fragments are always dropped
    calm: float = math.inf  # the end of an outage, from which the recovery is measured
    scheme: str = ""  # `tls` or `https`
    cuts: tuple[float, ...] = ()  # when all open connections die silently
    stalls: bool = False  # whether the first connection after each cut dies in its TLS handshake
    idle: float = 60  # after which the encrypted upstream closes a connection
    cold: bool = False  # whether the contestants get no forwarded name before the first lookup
    signed: bool = False  # whether the zones are signed, and the contestants validate
    ttl: int = 300
    known: int = 0  # if not 0, so many names are looked up first, and all lookups from the fourth second on repeat them
    ipv6: bool = False  # whether the link has only IPv6
    dns64: bool = False  # whether half of the names have no IPv6 address, so that the contestants have to make one
    order: str = ""  # the `upstream-order` of djdns, whose settings then list the upstreams
    blocked: float = 0  # the share of names that the first upstream blocks
    glibc: bool = False  # whether the client is the real getaddrinfo

    @property
    def laptop(self) -> str:
        return "fd00::1" if self.ipv6 else "10.0.0.1"

    @property
    def servers(self) -> list[str]:
        """The addresses of the upstreams."""
        return (["fd00::2", "fd00::3"] if self.ipv6 else ["10.0.0.2", "10.0.0.3"])[: self.upstreams]


def steady(rtt: float) -> Callable[[float, int], float]:
    return lambda now, _: rtt


def gaps(*spans: tuple[float, float]) -> Callable[[float, int], float]:
    return lambda now, _: DOWN if any(0 <= now - start < length for start, length in spans) else 0.02


def over_tls_and_https(scenarios: dict[str, Scenario]) -> dict[str, Scenario]:
    schemes = {"dot": "tls", "doh": "https"}
    return {f"{label}-{name}": replace(it, scheme=scheme) for label, scheme in schemes.items() for name, it in scenarios.items()}


BASIC = {
    "outage": Scenario(seconds=35, rate=6, rtt=gaps((3, 20)), calm=23),
    "burst-1000": Scenario(seconds=4, bursts=((2, 1000),), slow=(0.5, 0.02, 0.3), stagger=3),
    "roaming": Scenario(seconds=24, rtt=gaps((2, 0.2), (5, 0.5), (8, 1), (12, 2), (18, 3))),
    **{f"loss-{n}": Scenario(seconds=20, loss=n / 100) for n in (2, 10, 30)},
    **{f"rtt-{n}": Scenario(seconds=10, rtt=steady(n / 1000)) for n in (5, 80, 600, 2000)},
    "recursor": Scenario(slow=(0.3, 0.3, 4.5)),
    "bufferbloat": Scenario(rtt=lambda now, _: 1.5 if 3 < now < 7 else 3 if 7 <= now < 12 else 0.02),
    "train": Scenario(seconds=20, rtt=lambda now, _: DOWN if 8 < now < 9.5 else 0.15, loss=0.05, slow=(0.3, 0.02, 1)),
    "first-dead": Scenario(upstreams=2, rtt=lambda now, n: DOWN if n == 0 and now > 2 else 0.02),
    "first-slow": Scenario(upstreams=2, rtt=lambda now, n: 2 if n == 0 and now > 2 else 0.02),
    "two-lossy": Scenario(seconds=20, upstreams=2, loss=0.1),
    "router-limit": Scenario(rate=3, bursts=((2, 40), (8, 70)), limit=(50, 1)),
    "pi-hole-limit": Scenario(rate=35, rtt=lambda now, _: 0.003, slow=(0.4, 0.02, 0.2), limit=(1000, 60), refuses=True),
    "large": Scenario(seconds=8, addresses=(1, 40, 72, 120)),
    "large-no-tcp": Scenario(seconds=8, addresses=(1, 1, 40, 72, 120), tcp=False),
    "fragments": Scenario(seconds=8, addresses=(1, 40, 72, 120), mtu=1200),
    "burst-100": Scenario(seconds=4, bursts=((2, 100),), slow=(0.5, 0.02, 0.3)),
    "burst-1000-bloat": Scenario(seconds=4, bursts=((2, 1000),), rtt=lambda now, _: 1.2 if now > 2 else 0.02, stagger=4),
}
ENCRYPTED = {
    "idle": Scenario(rate=0, bursts=tuple((n * 1.03 + n * n * 0.002, 4) for n in range(14)), idle=1),
    "nat": Scenario(seconds=18, cuts=(3, 11)),
    "nat-far": Scenario(seconds=18, cuts=(3, 11), rtt=lambda now, _: 0.6),
    "handshake": Scenario(seconds=18, cuts=(3, 11), stalls=True),
    "roaming": BASIC["roaming"],
    "burst": Scenario(seconds=4, bursts=((2, 150),), slow=(0.5, 0.02, 0.3), rtt=lambda now, _: 0.08),
}
BASIC |= over_tls_and_https(ENCRYPTED)

FILTER = Scenario(seconds=20, upstreams=2, order="listed", blocked=0.4)
FASTEST = Scenario(upstreams=2, order="fastest")
SCENARIOS = BASIC | {
    **{f"dnssec-{name}": replace(BASIC[name], signed=True) for name in ("roaming", "loss-10", "rtt-2000")},
    "expired-outage": Scenario(seconds=16, ttl=2, known=40, rtt=gaps((3, 12)), calm=15),
    "expired-roaming": replace(BASIC["roaming"], seconds=20, ttl=2, known=40),
    "ipv6-roaming": replace(BASIC["roaming"], ipv6=True),
    "dns64-roaming": replace(BASIC["roaming"], ipv6=True, dns64=True),
    "filter-loss-10": replace(FILTER, loss=0.1),
    "filter-slow-names": replace(FILTER, slow=(0.2, 1.5, 3)),
    "filter-dead": replace(FILTER, rtt=lambda now, n: DOWN if n == 0 and 2 < now < 10 else 0.02),
    "fastest-dead": replace(FASTEST, rtt=lambda now, n: 0.06 if n else DOWN if now > 2 else 0.02),
    "fastest-slow": replace(FASTEST, rtt=lambda now, n: 0.06 if n else 2 if now > 2 else 0.02),
    **over_tls_and_https({name: BASIC[name] for name in ("loss-10", "burst-1000")}),
    **over_tls_and_https({"rtt-2000": replace(BASIC["rtt-2000"], seconds=15, cold=True)}),
    **{f"glibc-{name}": replace(BASIC[name], glibc=True) for name in ("roaming", "rtt-2000")},
}


def dice(*key: object) -> random.Random:
    """Chance that depends only on the seed and the key, and so is the same for all contestants."""
    return random.Random(repr((SEED, key)))


def lookups(scenario: Scenario) -> Iterator[tuple[float, int]]:
    """The time of each lookup, and the number of its name."""
    chance, count = dice("lookups"), int(scenario.seconds * scenario.rate)
    if scenario.known:
        yield from ((n / 50, n) for n in range(scenario.known))
        yield from ((4 + chance.uniform(0, scenario.seconds), chance.randrange(scenario.known)) for _ in range(count))
        return

    for n, at in enumerate(sorted(chance.uniform(0, scenario.seconds) for _ in range(count))):
        yield at, max(0, n - chance.randint(1, 20)) if chance.random() < 0.2 else n
    for at, names in scenario.bursts:
        yield from ((at + n / 500, count + n) for n in range(names))
        count += names
