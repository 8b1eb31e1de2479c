"""A first server that knows better than the second: a company's resolver, or a filter. Its answers must count, even if they are late."""

import signal
import subprocess
import threading
import time

import lab
import origin
import resolvers
from origin import new_name
from stories import COMPANY, ORIGIN, PUBLIC, Story, tally


def internal_name(milliseconds):
    return new_name(f"slow{milliseconds}", "corp.example")


class StrictOrder(Story):
    """dnsmasq takes a repeated query for a sign that its first server is dead, and asks the next server."""

    addresses = "192.168.122.1", "192.168.122.2"

    @classmethod
    def prepare(cls):
        cls.mock(COMPANY)
        cls.public = cls.mock(PUBLIC, origin.deny_company)
        cls.start_resolvers(resolvers.Dnsmasq, COMPANY, f"--server={PUBLIC} --strict-order", cls.addresses)
        cls.start_djdns(cls.upstream.address)

    def stays_inside(self, milliseconds, rounds):
        pairs = []
        for _ in range(rounds):
            self.warm_up()
            pairs.append(self.pair(internal_name(milliseconds)))
        self.all_resolve(*pairs)
        self.assertEqual({through.records for through, _ in pairs}, {(origin.ADDRESS,)})
        self.assertEqual(len(self.public.arrivals_of(*(through.name for through, _ in pairs))), 0, "the public server was asked")

    def test_a_late_name_alone(self):
        self.stays_inside(400, rounds=4)

    def test_a_late_name_beside_other_traffic(self):
        with self.other_traffic():
            self.stays_inside(400, rounds=4)

    def test_a_slow_name_alone(self):
        self.stays_inside(3000, rounds=2)

    def test_a_slow_name_beside_other_traffic(self):
        with self.other_traffic():
            self.stays_inside(3000, rounds=2)


class StrictOrderOnLoopback(StrictOrder):
    addresses = "127.0.1.1", "127.0.1.2"


class StrictOrderBeforeASpare(Story):
    """Before the spare, djdns tries TCP. The company's server has none, so dnsmasq passes that query to its public server."""

    @classmethod
    def prepare(cls):
        cls.mock(COMPANY)
        cls.mock(PUBLIC, origin.deny_company)
        chain = f"type filter hook output priority 0; ip daddr {COMPANY} tcp dport 53 reject with tcp reset;"
        subprocess.run(["nft", f"table ip company {{ chain output {{ {chain} }}; }}"], check=True)
        cls.start_resolvers(resolvers.Dnsmasq, COMPANY, f"--server={PUBLIC} --strict-order", StrictOrder.addresses)
        cls.start_djdns(cls.upstream.address, PUBLIC)

    def test_a_slow_name(self):
        self.warm_up()
        self.all_resolve(self.pair(internal_name(3000)))


class PublicSpare(Story):
    """glibc would wait 5 s for the company's resolver before it asks the spare, which denies the company's names."""

    @classmethod
    def prepare(cls):
        cls.mock(COMPANY)
        cls.mock(PUBLIC, origin.deny_company)
        cls.start_resolvers(resolvers.Bind, COMPANY)
        cls.list_upstreams(cls.upstream.address, PUBLIC)

    @classmethod
    def list_upstreams(cls, *addresses):
        cls.start_djdns(*addresses)

    def test_a_slow_name_alone(self):
        self.warm_up()
        self.all_resolve(self.pair(internal_name(2000)))

    def test_a_slow_name_beside_other_traffic(self):
        self.warm_up()
        with self.other_traffic():
            self.all_resolve(*self.pairs([internal_name(2000) for _ in range(3)], 0.5))


class PublicSpareOfTheNetwork(PublicSpare):
    @classmethod
    def list_upstreams(cls, *addresses):
        cls.home.path("/etc/resolv.conf").write_text("".join(f"nameserver {address}\n" for address in addresses))
        cls.start_djdns()


class LimitedFilter(Story):
    """dnsdist blocks a domain. Like AdGuard Home, it drops a client's datagrams above 20 a second, and has no limit for TCP."""

    @classmethod
    def prepare(cls):
        cls.mock(ORIGIN)
        cls.mock(PUBLIC)
        rules = """
            addAction(AndRule({TCPRule(false), MaxQPSIPRule(20)}), DropAction())
            addAction(AndRule({makeRule("ads.example"), QTypeRule(DNSQType.A)}), SpoofAction("0.0.0.0"))
            addAction("ads.example", RCodeAction(DNSRCode.NOERROR))"""
        cls.start_resolvers(resolvers.Dnsdist, more=rules)
        cls.start_djdns(cls.upstream.address, PUBLIC)

    def test_blocked_names_below_the_limit(self):
        pairs = self.pairs([new_name(domain="ads.example") for _ in range(20)], 0.15)
        self.all_resolve(*pairs)
        self.assertEqual({through.records for through, _ in pairs}, {("0.0.0.0",)})

    def test_blocked_names_above_the_limit(self):
        self.wait_for_allowance()
        self.load_page_with_many_hosts()

    def test_blocked_names_while_djdns_has_no_processor(self):
        """The stall covers the time from the filter's last chance to the spare's turn."""
        self.wait_for_allowance()
        for seconds, number in (0.5, signal.SIGSTOP), (1.3, signal.SIGCONT):
            threading.Timer(seconds, self.home.daemon.send_signal, [number]).start()
        self.load_page_with_many_hosts()

    def wait_for_allowance(self):
        time.sleep(1.5)

    def load_page_with_many_hosts(self):
        names = [new_name(domain=domain) for domain in ("example.org", "ads.example") * 15]
        pairs = self.pairs(names, 0.005, ("A", "AAAA", "HTTPS"))
        through, direct = zip(*pairs, strict=True)
        self.notes.append(f"{tally(through)}, directly {tally(direct)}")
        self.assertGreater(max(result.seconds for result in direct), 4, "the filter has dropped nothing")
        unblocked = [f"{it.name}: {it}" for it in through if it.name.endswith("ads.example") and it.records not in ((), ("0.0.0.0",))]
        self.assertEqual(len(unblocked), 0, f"lookups have passed the filter, such as {unblocked[:3]}")
        self.judge(*pairs)


lab.main()
