"""The same tests for each real upstream: what resolves directly resolves through djdns, and the upstream's other clients do not suffer."""

import concurrent.futures
import contextlib
import multiprocessing
import signal
import threading
import time

import lab
import resolvers
from clients import repeating
from origin import RECORDS, new_name
from stories import ORIGIN, Story, failures, tally

CONNECTIONS_MAX = 4
BURST = 240
# The bursts start one after the other, so that a small machine can keep up.
burst_turn = multiprocessing.Semaphore()


class Shared:
    # How other clients connect to the upstream. djdns uses the same, but starts with UDP if this is "tcp".
    transport = "tcp"

    @classmethod
    def prepare(cls):
        cls.origin = cls.mock(ORIGIN)
        cls.start_resolvers(cls.kind)
        cls.start_djdns(cls.upstream.url(cls.transport))

    @contextlib.contextmanager
    def considerate(self):
        """Meanwhile djdns must hold few connections, and bystanders must fare no worse than at the control."""
        with self.bystander("udp", 0.25) as plain, self.bystander(self.transport, 1) as connected:
            with repeating(self.connections, 0.2) as counts:
                yield
        self.notes.append(f"at most {max(counts)} connections")
        for transport, pairs in (("udp", plain), (self.transport, connected)):
            beside, alone = zip(*pairs, strict=True)
            words = f"a bystander by {transport} got {tally(beside)}, and without djdns {tally(alone)}"
            self.assertLessEqual(failures(beside), failures(alone), words)
            # A lost datagram costs 5 s. The margin is for a busy machine.
            self.assertLess(max(it.seconds for it in beside), max(it.seconds for it in alone) + 2, words)
        self.assertLessEqual(max(counts), CONNECTIONS_MAX, "djdns holds too many connections")

    def restart(self, how, meanwhile=lambda: None):
        """The control is away for longer than the upstream, so it has no advantage."""
        self.control.stop(how)
        self.upstream.stop(how)
        meanwhile()
        self.upstream.start()
        self.control.start()

    def ordinary_names_resolve(self):
        self.all_resolve(*self.pairs([new_name() for _ in range(10)], 0.02))

    def test_ordinary_names(self):
        pairs = [self.pair(new_name(behaviour), rtype) for behaviour in ("www", "alias") for rtype in RECORDS]
        self.all_resolve(*pairs)
        self.assertTrue(all(direct.records for _, direct in pairs))

    def test_absent_names_and_types(self):
        pairs = self.pair(new_name("absent")), self.pair(new_name(), "CAA")
        self.all_resolve(*pairs)
        self.assertEqual([through.answer for through, _ in pairs], [("NXDOMAIN", ()), ("NOERROR", ())])

    def test_large_answers(self):
        for size in (1000, 3000, 20000):
            for edns in (False, True):
                pair = self.pair(new_name(f"large{size}"), "TXT", edns)
                self.all_resolve(pair)
                self.assertEqual(len(pair.through.records), size // 250)

    def test_slow_names_alone(self):
        pairs = []
        with self.considerate():
            # The last name meets whatever the slowest name has left behind.
            for milliseconds in (400, 3000, 6000, 1500):
                self.warm_up()
                pairs.append(self.pair(new_name(f"slow{milliseconds}")))
                self.note(pairs[-1])
            self.all_resolve(*pairs)

    def test_slow_names_beside_other_traffic(self):
        self.warm_up()
        with self.considerate(), self.other_traffic():
            pairs = self.pairs([new_name(f"slow{milliseconds}") for milliseconds in (400, 1500, 3000, 6000)])
            self.note(*pairs)
            self.all_resolve(*pairs)

    def test_a_burst(self):
        self.warm_up()
        behaviours = ("slow400", "www", "slow1500", "www", "slow3000", "www")
        burst_turn.acquire()
        threading.Timer(2.5, burst_turn.release).start()
        with self.considerate():
            pairs = self.pairs([new_name(behaviours[n % len(behaviours)]) for n in range(BURST)], 0.002)
            through, direct = zip(*pairs, strict=True)
            self.notes.append(f"{tally(through)}, directly {tally(direct)}")
            self.assertLess(failures(direct), BURST // 4, "too many direct queries have failed for a comparison")
            # If the upstream cannot take the whole burst, chance decides which names fail.
            self.judge(*(pair for pair in pairs if pair.through.is_resolved or failures(through) > failures(direct)))
        self.ordinary_names_resolve()

    def test_refused_and_failing_names(self):
        self.warm_up()
        with self.considerate():
            pairs = self.pairs([new_name(behaviour) for behaviour in ("refused", "failing", "www") * 8], 0.05)
            self.note(*pairs[:2])
            self.all_resolve(*pairs[2::3])
            for through, _ in pairs[0::3] + pairs[1::3]:
                self.assertIn(through.status, ("REFUSED", "SERVFAIL"), through.name)

    def test_a_run_of_refusals_is_no_outage(self):
        self.pairs([new_name("refused", f"site{n}.example") for n in range(12)], 0.05)
        self.ordinary_names_resolve()

    def test_a_restart_between_lookups(self):
        self.warm_up()
        self.restart(signal.SIGTERM)
        self.ordinary_names_resolve()

    def test_lookups_while_the_upstream_is_away(self):
        self.warm_up()
        with concurrent.futures.ThreadPoolExecutor() as pool:

            def ask_in_vain():
                for _ in range(5):
                    pool.submit(self.pair, new_name())
                    time.sleep(0.2)

            self.restart(signal.SIGTERM, ask_in_vain)
            self.ordinary_names_resolve()

    def test_a_restart_during_lookups(self):
        self.warm_up()
        names, before = [new_name(f"slow{milliseconds}") for milliseconds in (1500, 3000) * 2], len(self.origin.first_asked)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            lookups = pool.submit(self.pairs, names)
            lab.wait_for(lambda: len(self.origin.first_asked) >= before + 2 * len(names), "the names and their twins", pause=0.05)
            time.sleep(0.3)
            self.restart(signal.SIGKILL, lambda: time.sleep(1))
            self.ordinary_names_resolve()
        self.note(*lookups.result()[:2])
        self.judge(*lookups.result())


class Unbound(Shared, Story):
    kind = resolvers.Unbound


class UnboundOverTls(Shared, Story):
    kind, transport = resolvers.Unbound, "tls"


class UnboundOverHttps(Shared, Story):
    kind, transport = resolvers.Unbound, "https"


class Dnsmasq(Shared, Story):
    kind = resolvers.Dnsmasq


class Bind(Shared, Story):
    kind = resolvers.Bind


class PowerDns(Shared, Story):
    kind = resolvers.PowerDns


class Dnsdist(Shared, Story):
    kind = resolvers.Dnsdist


lab.main()
