"""Tests that mostly wait. Each class has a machine of its own, and the classes of a file run side by side.

The judge of a lookup is a direct query for a twin name, at the same moment. It goes to `control`, a second copy of the upstream that djdns
never asks. So no cache helps, and if djdns harms its upstream, that does not lower the bar.
"""

import collections
import concurrent.futures
import contextlib
import multiprocessing
import os
import pathlib
import socket
import sys
import traceback

import clients
import lab
import origin
from clients import DJDNS, HOST, NEIGHBOUR, look_up, look_up_all, repeating
from origin import new_name, twin

UPSTREAM, CONTROL = "192.168.1.3", "192.168.1.4"
ORIGIN, COMPANY, PUBLIC = "198.51.100.53", "10.0.0.53", "192.0.2.53"
ESTABLISHED = "01"

Pair = collections.namedtuple("Pair", "through direct")


def tally(results):
    statuses = collections.Counter(result.status for result in results)
    counts = ", ".join(f"{count} {status}" for status, count in statuses.most_common())
    return f"{counts} within {max(result.seconds for result in results):.1f} s"


def failures(results):
    return sum(not result.is_resolved for result in results)


class Story(lab.Test):
    """A subclass has `prepare()`. That and the tests run in a process of their own, in the machine's network. unittest gets the results."""

    # The tests that unittest has chosen and that have not started, by class.
    waiting = collections.defaultdict(list)

    def __init__(self, name):
        super().__init__(name)
        self.body, self.notes = getattr(self, name), []
        setattr(self, name, self.report)
        self.waiting[type(self)].append(self)

    @classmethod
    def setUpClass(cls):
        # Each reading of /proc/net/tcp walks the kernel's whole table. Since Linux 6.1, new namespaces can have small tables of their own.
        with contextlib.suppress(OSError):
            pathlib.Path("/proc/sys/net/ipv4/tcp_child_ehash_entries").write_text("1024")
        for story in cls.waiting:
            story.home = lab.Home(story.__name__, serve=None)
        while cls.waiting:
            story, tests = cls.waiting.popitem()
            story.results, sender = multiprocessing.Pipe(duplex=False)
            multiprocessing.get_context("fork").Process(target=story.perform, args=(tests, sender)).start()
            sender.close()

    @classmethod
    def perform(cls, tests, results):
        def failure_of(work):
            try:
                work()
            except Exception:
                return traceback.format_exc()

        # A mock that waits for the processor makes every name slow, and the resolvers then fail without djdns too.
        with contextlib.suppress(PermissionError):
            os.nice(-10)
        with cls.home.network():
            unprepared = failure_of(cls.set_up_machine)
            for test in tests:
                results.send((unprepared or failure_of(test.body), test.notes))

    def report(self):
        failure, notes = self.results.recv()
        print("".join(f"\n    {note}" for note in notes), end=" " * bool(notes), file=sys.stderr)
        if failure:
            self.fail(failure)

    @classmethod
    def set_up_machine(cls):
        cls.key, cls.certificate = cls.home.folder / "key.pem", cls.home.folder / "certificate.pem"
        subject = ["-subj", f"/CN={HOST}", "-addext", f"subjectAltName=DNS:{HOST}", "-addext", "basicConstraints=CA:FALSE"]
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", cls.key]
        cls.home.execute("openssl", "req", "-x509", *subject, *key, "-out", cls.certificate)
        cls.home.environment["SSL_CERT_FILE"] = str(cls.certificate)
        cls.add_address(NEIGHBOUR)
        cls.prepare()

    @classmethod
    def add_address(cls, address):
        cls.home.execute("ip", "address", "replace", address, "dev", "lo")

    @classmethod
    def mock(cls, address, answer=origin.answer):
        cls.add_address(address)
        return origin.Origin(address, answer)

    @classmethod
    def start_resolvers(cls, kind, forward_to=ORIGIN, more="", addresses=(UPSTREAM, CONTROL)):
        cls.upstream, cls.control = (kind(cls, address, forward_to, more) for address in addresses)

    @classmethod
    def start_djdns(cls, *upstreams):
        """Without upstreams, djdns uses those of /etc/resolv.conf."""
        file = cls.home.folder / ".config/djdns/djdns.toml"
        file.parent.mkdir(parents=True)
        listed = f"upstreams = {list(upstreams)}" if upstreams else ""
        file.write_text(f'dns = ["{DJDNS}:53"]\n{listed}\n[peers]\nlisten = "off"\ndht = "off"\nlan = false\nport-mapping = false\n')
        cls.home.start()

    def warm_up(self, count=20):
        """Shows djdns a fast upstream, so that it is as impatient as it gets."""
        for _ in range(count):
            result = look_up(DJDNS, new_name())
            self.assertEqual(result.records, (origin.ADDRESS,), f"an ordinary name got {result}")

    def pairs(self, names, pause=0, rtypes=("A",), edns=False):
        """Looks each name up through djdns, and its twin directly. A lookup begins after each pause."""
        lookups = []
        for name in names:
            for rtype in rtypes:
                lookups += [(DJDNS, name, rtype, edns), (self.control.address, twin(name), rtype, edns)]
        results = look_up_all(lookups, pause / 2)
        return list(map(Pair, results[0::2], results[1::2]))

    def pair(self, name, rtype="A", edns=False):
        return self.pairs([name], 0, [rtype], edns)[0]

    def judge(self, *pairs):
        """If a twin has resolved, djdns must have given the same answer."""
        wrong = [pair for pair in pairs if pair.direct.is_resolved and pair.through.answer != pair.direct.answer]
        lines = [f"{through.name}: {through}, but directly {direct}" for through, direct in wrong[:5]]
        if wrong:
            self.fail("\n".join([f"{len(wrong)} of {len(pairs)} lookups differ", *lines]))

    def all_resolve(self, *pairs):
        """Like `judge`, for names whose twins are sure to resolve."""
        self.judge(*pairs)
        self.assertEqual([f"{direct.name}: {direct}" for _, direct in pairs if not direct.is_resolved], [], "direct queries have failed")

    def note(self, *pairs):
        self.notes += [f"{through.name}: {through}, directly {direct}" for through, direct in pairs]

    @contextlib.contextmanager
    def other_traffic(self):
        """Ten ordinary lookups a second, which must all resolve."""
        with repeating(lambda: look_up(DJDNS, new_name()), 0.1) as results:
            yield
        self.assertEqual({result.records for result in results}, {(origin.ADDRESS,)}, f"the other lookups: {tally(results)}")

    def bystander(self, transport, pause):
        """Another client of the upstream, and one of the control, with ordinary names. It gives their results in pairs."""
        servers = self.upstream.address, self.control.address

        def ask_both():
            if transport == "udp":
                return look_up_all([(server, new_name()) for server in servers])
            with concurrent.futures.ThreadPoolExecutor() as pool:
                return list(pool.map(lambda server: clients.connect_and_ask(transport, server, new_name(), self.certificate), servers))

        return repeating(ask_both, pause)

    def connections(self):
        """How many connections to its upstream djdns has now."""
        rows = [line.split() for line in pathlib.Path(f"/proc/{self.home.holder.pid}/net/tcp").read_text().splitlines()[1:]]

        def address(field):
            return socket.inet_ntoa(int(field[:8], 16).to_bytes(4, sys.byteorder))

        def is_upstream(field):
            return address(field) == self.upstream.address and int(field[9:], 16) in (53, 443, 853)

        # The kernel may list a connection twice while its table changes.
        return len({near for _, near, far, state, *_ in rows if state == ESTABLISHED and is_upstream(far) and address(near) != NEIGHBOUR})
