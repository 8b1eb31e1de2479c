#!/usr/bin/python3 -B
"""Compares djdns as a forwarder with Unbound, dnsmasq and no resolver at all (`direct`), on bad networks.

    DJDNS=target/release/djdns benches/bad_networks.py [SCENARIO...]

SEED [1] chooses the lookups and the losses. JOBS [6] scenarios run at the same time. ALSO names more programs to judge, such as an
older djdns; `unbound` is a second Unbound. weather/scenarios.py has the scenarios, and the word `basic` stands for the first 35.

Each contestant gets a network namespace without a route out, with its own client, link and upstream. The contestants of a
scenario run side by side, and get the same lookups and the same weather. The link is a TUN device that delays and drops IP
packets, so TCP and TLS suffer too. The client is modelled on glibc: A and AAAA together, 5 s for each server, two rounds,
the next try at once after an error, and TCP after truncation. A lookup fails unless it gets both types, which is stricter
than glibc. The scenarios `glibc-*` call the real getaddrinfo, and also ask for both types.

The exit code is 0 if in every scenario DJDNS

  - gives no wrong answer. In `dnssec-*`, an answer without the flag AD is wrong;
  - fails no more lookups than any peer, apart from chance. If two programs are equally good, each of the n lookups that
    only one of them fails is a coin toss, so the difference of their failures has the standard deviation sqrt(n). Twice
    that is allowed: 4 against 0 passes, and 5 does not;
  - has a p95 of at most twice the best peer's, plus 1.2 s, because djdns waits a second by design before it asks a spare upstream.
    A failed lookup counts as 10 s;
  - sends at most three times as many queries upstream as the median peer;
  - in `filter-*`, lets the spare resolve no more blocked names than two sends to the filter explain. Without loss that is none.
    With loss it is the expected number of names for which both sends of A or of AAAA get no response, plus two standard
    deviations. A name does not count if the filter was down in the 3 s before its lookup, or in the second after it;

and if in sum it fails at most a third as many lookups as Unbound, both in the basic scenarios and in all. A sum is judged only
if all its scenarios have run.

It is 1 if not, and 2 if the setup fails or the machine is too busy to keep time. Each peer is judged by the same rule against
the other peers, for information. Unbound is the only peer with an encrypted upstream (always over TLS), with validation, with
DNS64, and with expired answers (after the 1.8 s of RFC 8767). Beside a filter dnsmasq has --strict-order, and Unbound has no such setting.

Needs root or user namespaces, /dev/net/tun, Python 3.11, and Debian's iproute2, openssl, unbound, dnsmasq-base and python3-cryptography.
"""

import math
import multiprocessing
import os
import resource
import shutil
import signal
import statistics
import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from weather.contestants import make_certificates, peers_in
from weather.race import Result, race
from weather.scenarios import BASIC, SCENARIOS, SEED, Scenario

DJDNS = os.path.abspath(os.environ.get("DJDNS", Path(__file__).resolve().parents[1] / "target/release/djdns"))
PACKAGES = {"unshare": "util-linux", "ip": "iproute2", "openssl": "openssl", "unbound": "unbound", "dnsmasq": "dnsmasq-base"}
LAG_MAX, RUNS_MAX = 0.2, 2  # a scenario is run again if a twentieth of its lookups began later than this


def leaks_allowed(scenario: Scenario, names: int) -> int:
    unanswered = 1 - (1 - scenario.loss) ** 2
    share = 1 - (1 - unanswered**2) ** 2
    return int(names * share + 2 * math.sqrt(names * share * (1 - share)))


def faults(scenario: Scenario, own: Result, peers: list[Result]) -> list[str]:
    rules = {
        "wrong answers": own.wrong > 0,
        "failures": any(len(own.failed) - len(it.failed) > 2 * math.sqrt(len(own.failed ^ it.failed)) for it in peers),
        "p95": own.p95 > 2 * min(peer.p95 for peer in peers) + 1.2,
        "load": own.queries > 3 * statistics.median(peer.queries for peer in peers),
        "leaks": own.leaked > leaks_allowed(scenario, own.blocked),
    }
    return [rule for rule, is_broken in rules.items() if is_broken]


def compare(name: str, programs: list[str]) -> tuple[str, str, dict[str, Result]]:
    """Runs a scenario. Returns its table, the verdict on the first program, and the results."""
    scenario = SCENARIOS[name]
    peers = peers_in(scenario)
    for _ in range(RUNS_MAX):
        results = race(scenario, programs + peers)
        if (lag := max(it.lag for it in results.values())) <= LAG_MAX:
            break
    else:
        return f"{name}: the machine is too busy, and began lookups {lag:.1f} s late", "not judged", {}

    title = f"{name}, {results[programs[0]].lookups} lookups"
    lines, broken = [f"{title:32}failed  wrong  median ms  p95 ms  queries"], {}
    for contestant, it in results.items():
        others = [results[peer] for peer in peers if peer != contestant]
        broken[contestant] = faults(scenario, it, others or [it])
        verdict = "WORSE: " + ", ".join(broken[contestant]) if broken[contestant] else "ok"
        recovery = f" (recovers in {it.recovery:.1f} s)" if scenario.calm < math.inf else ""
        allowed = leaks_allowed(scenario, it.blocked)
        leaks = f" (the spare resolves {it.leaked} of {it.blocked} blocked names, and may {allowed})" if scenario.blocked else ""
        numbers = f"{len(it.failed):6}{it.wrong:7}{it.median * 1000:11.0f}{it.p95 * 1000:8.0f}{it.queries:9}"
        lines.append(f"  {Path(contestant).name:30}{numbers}  {verdict}{recovery}{leaks}")
    return "\n".join(lines), "worse" if broken[programs[0]] else "passed", results


def sum_up(title: str, scenarios: dict[str, Scenario], results: dict[str, dict[str, Result]]) -> bool:
    """Prints the sums of these scenarios. Returns whether DJDNS fails too many lookups."""
    ran = [results[name] for name in scenarios if results.get(name)]
    if not ran:
        return False

    print(f"{f'{title}, {len(ran)} of {len(scenarios)}':32}failed  lookups")
    failed = {}
    for contestant in dict.fromkeys(contestant for it in ran for contestant in it):
        own = [it[contestant] for it in ran if contestant in it]
        failed[contestant] = sum(len(it.failed) for it in own)
        print(f"  {Path(contestant).name:30}{failed[contestant]:6}{sum(it.lookups for it in own):9}")

    is_complete, is_worse = len(ran) == len(scenarios), 3 * failed[DJDNS] > failed["unbound"]
    verdict = "not judged" if not is_complete else "WORSE" if is_worse else "ok"
    print(f"  failed lookups of djdns / unbound (at most a third): {failed[DJDNS]} / {failed['unbound']}, {verdict}")
    return is_complete and is_worse


def main() -> int:
    names = [name for word in sys.argv[1:] for name in (BASIC if word == "basic" else [word])] or list(SCENARIOS)
    if not set(names) <= SCENARIOS.keys():
        print(__doc__, "Scenarios:", *SCENARIOS, file=sys.stderr)
        return 2
    if not os.access(DJDNS, os.X_OK):
        print(f"{DJDNS} is missing: cargo build --release", file=sys.stderr)
        return 2
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    if missing := [package for program, package in PACKAGES.items() if not shutil.which(program)]:
        print("these Debian packages are missing:", *missing, file=sys.stderr)
        return 2

    if "BAD_NETWORKS_APART" not in os.environ:
        # With a namespace for processes too, nothing outlives this program.
        options = ["-npf" if os.geteuid() == 0 else "-rnpf", "--kill-child", "--mount-proc"]
        os.execvpe("unshare", ["unshare", *options, sys.executable, "-B", *sys.argv], os.environ | {"BAD_NETWORKS_APART": "1"})

    given = [DJDNS, *os.environ.get("ALSO", "").split()]
    programs = ["unbound again" if it == "unbound" else os.path.abspath(it) for it in given]
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    multiprocessing.set_start_method("fork")
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: os._exit(2))
    subprocess.run("mount -t tmpfs none /dev/shm".split(), check=True)  # a scratch directory that only this program sees
    os.chdir("/dev/shm")
    make_certificates()

    verdicts: dict[str, list[str]] = {"passed": [], "worse": [], "not judged": []}
    results = {}
    with ProcessPoolExecutor(int(os.environ.get("JOBS", 6))) as pool:
        for name, outcome in zip(names, pool.map(compare, names, [programs] * len(names)), strict=True):
            table, verdict, results[name] = outcome
            print(table, flush=True)
            verdicts[verdict].append(name)
    for verdict, scenarios in verdicts.items():
        print(f"seed {SEED}, {verdict} ({len(scenarios)}):", *scenarios)
    worse_sums = [sum_up("basic scenarios", BASIC, results), sum_up("all scenarios", SCENARIOS, results)]
    return 1 if verdicts["worse"] or any(worse_sums) else 2 if verdicts["not judged"] else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (EOFError, OSError, subprocess.CalledProcessError) as error:
        print(f"the setup failed: {error!r}", file=sys.stderr)
        sys.exit(2)
