"""djdns takes no port that another server had, and the household gets the page names through that server."""

import re
import textwrap

import household
from household import NAS, PUBLIC, ROUTER, SERVER, laptop_finds
from nodes import poll

# The units and scripts of version 0.6.
COMMIT_0_6 = "1f7d2501"
# A validating server rejects the names of the DHT's nodes, which the router does not sign.
WITHOUT_DHT = '[peers]\ndht = "off"\n'
WARNING = "do not get all page names"


def start_late(server, unit):
    """Lets djdns win the race for the port at each boot."""
    server.write(f"/etc/systemd/system/{unit}.service.d/late.conf", "[Service]\nExecStartPre=/bin/sleep 3\n")


def instructions(message):
    """The file, the lines and the command in a message of djdns."""
    found = re.search(r"into (\S+), in place of[^\n]*\n(.*?)\n *Then run `(.*?)`", message, re.S)
    assert found, message
    return found[1], textwrap.dedent(found[2]) + "\n", found[3]


class Case(household.Test):
    user = "ann"

    def djdns(self, words):
        return self.server.sh(f"djdns {words}", user=self.user, check=False)

    def addresses(self):
        return self.server.json("status", user=self.user)["dns"]

    def follow(self, message, without="no line has these words"):
        file, lines, command = instructions(message)
        self.server.write(file, "".join(line for line in lines.splitlines(keepends=True) if without not in line))
        self.server.sh("sudo systemctl reset-failed; " + command)

    def reboot(self):
        self.server.reboot()
        self.eventually(lambda: "no daemon" in self.djdns("status"), False)
        self.assertEqual(self.server.sh("systemctl --failed --no-legend"), "", self.server.journal())

    def assert_household_works(self, status="all is well"):
        self.eventually(lambda: laptop_finds("nas.ourclub"), NAS)
        self.assertEqual(laptop_finds("*.example.com"), PUBLIC)
        self.assertEqual(self.server.finds("nas.ourclub"), NAS)
        self.assertEqual(self.server.finds("*.example.com"), PUBLIC)
        poll(lambda: status in self.djdns("status"), 10, pause=1)
        self.assertIn(status, self.djdns("status"))


class PackageBesideDnsmasq(Case):
    """dnsmasq is set up like a Pi-hole with all protections. It is also the machine's nameserver, and so the upstream of djdns."""

    user = "root"

    @classmethod
    def setUpClass(cls):
        cls.server = household.Server("dnsmasq", nameserver="127.0.0.1")
        # The router signs nothing. A server for single domains is not validated.
        validation = f"dnssec\ntrust-anchor=.,20326,8,2,{64 * 'A'}\nserver=/example.com/{ROUTER}\n"
        settings = "stop-dns-rebind\ndomain-needed\nlocal=//\nbogus-priv\n" + validation
        cls.server.write("/etc/djdns/djdns.toml", WITHOUT_DHT)
        cls.server.write("/etc/dnsmasq.d/protections.conf", settings)
        start_late(cls.server, "dnsmasq")
        cls.server.boot()

    def test_the_package_leaves_the_port_at_each_boot(self):
        self.assertIn("Port 53 stays", self.server.install_package())
        self.assertEqual(self.server.sh("systemctl --failed --no-legend"), "")
        self.reboot()
        self.assertEqual(laptop_finds("*.example.com"), PUBLIC)
        self.assertEqual(self.addresses(), ["127.0.0.1:5300"])

    def test_enable_names_dnsmasq_and_changes_no_settings(self):
        self.server.found(user="root")
        files = "cat /etc/resolv.conf /etc/dnsmasq.conf /etc/dnsmasq.d/*"
        before = self.server.sh(files)

        self.assertIn("nameserver stays as it is", self.djdns("system enable --dry-run"))
        self.assertIn("dnsmasq has port 53", self.server.sh("djdns system enable", user="root"))
        self.assertEqual(self.server.sh(files), before)
        self.assertIn(WARNING, self.djdns("status"))

    def test_status_notices_the_rebind_protection(self):
        self.follow(self.djdns("status"), without="rebind")
        self.assertIsNone(laptop_finds("nas.ourclub"))
        self.assertRegex(self.djdns("status"), r"it does not find \S+\.\w+")

    def test_the_printed_lines_work_also_after_a_boot(self):
        self.follow(self.djdns("system enable"))
        self.assert_household_works()
        self.reboot()
        self.assert_household_works()
        self.assertIn("uses djdns at 127.0.0.1:5300", self.djdns("system status"))

    def test_a_missing_name_causes_no_loop(self):
        for name in ("nothing.ourclub", "nothing.djdns.alt"):
            self.assertIn("NXDOMAIN", household.on_laptop(f"dig +time=2 +tries=1 @{SERVER} {name}"))

    def test_status_follows_the_pages(self):
        self.server.found("second", user="root")
        self.eventually(lambda: "it does not find second" in self.djdns("status"), True)
        self.follow(self.djdns("status"))
        self.assertEqual(laptop_finds("nas.second"), NAS)

        self.server.run("page", "forget", "second", "--untrust", "--yes", user="root")
        self.eventually(lambda: "Queries for second" in self.djdns("status"), True)
        self.follow(self.djdns("status"))
        # A query may have gone in a circle meanwhile. The next answer ends that warning.
        self.djdns("resolve new.example.com")
        self.assert_household_works()

    def test_the_household_outlives_the_daemon(self):
        self.server.sh("sudo systemctl stop djdns")
        self.assertEqual(laptop_finds("*.example.com"), PUBLIC)
        self.assertEqual(self.server.finds("*.example.com"), PUBLIC)

    def test_a_stopped_dnsmasq_keeps_its_port(self):
        self.server.sh("sudo systemctl stop dnsmasq")
        self.assertIn("does not answer", self.djdns("system enable"))
        self.assertEqual(self.addresses(), ["127.0.0.1:5300"])

    def test_the_user_can_ask_for_the_port(self):
        self.server.sh("sudo systemctl disable dnsmasq")
        self.server.write("/etc/resolv.conf", f"nameserver {ROUTER}\n")
        commands = re.findall(r"`(djdns (?:config set|serve --restart).*?)`", self.djdns("status"))
        self.server.sh(" && ".join(commands), user="root")
        self.eventually(lambda: self.server.finds("nas.ourclub"), NAS)

        self.reboot()
        self.assertEqual(self.addresses(), ["127.0.0.1:53"])
        self.eventually(lambda: self.server.finds("nas.ourclub"), NAS)


class OwnDaemonBesideUnbound(Case):
    """Unbound validates, and drops private addresses. The machine itself asks the router."""

    @classmethod
    def setUpClass(cls):
        cls.server = household.Server("unbound")
        cls.server.write("/etc/unbound/unbound.conf.d/rebind.conf", "server:\n    private-address: 192.168.0.0/16\n")
        cls.server.write("/etc/djdns/djdns.toml", WITHOUT_DHT)
        start_late(cls.server, "unbound")
        cls.server.boot().install_program()
        cls.server.run("serve", "--background")
        cls.server.found()

    def test_each_line_is_needed(self):
        message = self.server.type("djdns system enable").replace("\r", "")
        self.assertIn("Unbound has port 53", message)
        for setting in ("do-not-query-localhost", "domain-insecure", "private-domain"):
            self.follow(message, without=setting)
            self.assertIsNone(laptop_finds("nas.ourclub"), setting)
            self.assertIn(WARNING, self.djdns("status"), setting)

    def test_the_machine_is_told_to_ask_unbound(self):
        self.follow(self.djdns("status"))
        self.assertEqual(laptop_finds("nas.ourclub"), NAS)
        self.assertIn("Make 127.0.0.1 the first nameserver", self.djdns("status"))
        self.assertNotIn("nas.ourclub", [name for _, name in household.queries])

        self.server.write("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        self.assert_household_works()

    def test_the_service_leaves_the_port_at_boot(self):
        self.reboot()
        self.assert_household_works()

    def test_disable_leaves_the_household_working(self):
        self.assertIn("/etc/unbound/unbound.conf.d/djdns-pages.conf", self.server.type("djdns system disable"))
        self.assert_household_works()
        self.assertFalse(self.server.path("/var/lib/djdns-system").exists())


class BesideResolved(Case):
    """With systemd-resolved, the machine asks djdns itself on any port. The household still needs the lines."""

    def test_the_household_and_the_machine_get_names(self):
        self.server = household.Server("dnsmasq", resolved=True, nameserver="127.0.0.1")
        start_late(self.server, "dnsmasq")
        self.server.boot().install_program()
        self.server.run("serve", "--background")
        self.server.found()

        self.follow(self.server.type("djdns system enable").replace("\r", ""))
        self.assert_household_works()
        self.reboot()
        self.assert_household_works()


class OnOwnAddresses(Case):
    """dnsmasq binds single addresses, so djdns gets a port 53 and becomes the machine's nameserver."""

    def start(self, settings, resolv_conf):
        self.server = household.Server("dnsmasq")
        self.server.write("/etc/dnsmasq.d/household.conf", "bind-dynamic\nstop-dns-rebind\n" + settings)
        self.server.write("/etc/resolv.conf", resolv_conf)
        start_late(self.server, "dnsmasq")
        self.server.boot().install_program()
        self.server.run("serve", "--background")
        self.server.found()
        return self.server.type("djdns system enable").replace("\r", "")

    def test_a_server_on_the_lan_address_gets_lines(self):
        message = self.start(f"{household.DNSMASQ}interface=eth0\nexcept-interface=lo\n", f"nameserver {ROUTER}\n")
        self.assertEqual(self.addresses()[0], "127.0.0.1:53")
        # The machine works, and the user may not want page names in the household.
        self.assertIn("all is well", self.djdns("status"))
        self.assertIn(WARNING, self.djdns("system status"))

        self.follow(message)
        self.assert_household_works()

    def test_two_servers_that_ask_each_other_keep_names(self):
        # dnsmasq takes its upstream from resolv.conf, where djdns replaces it.
        message = self.start("interface=eth0\n", f"nameserver 127.0.0.1\nnameserver {ROUTER}\n")
        self.assertEqual(self.addresses(), ["127.0.0.153:53"])
        self.assertEqual([laptop_finds("*.example.com") for _ in range(3)], [PUBLIC] * 3)

        self.follow(message)
        self.assert_household_works(status="127.0.0.1 sends queries back to djdns")
        self.reboot()
        self.assert_household_works(status="127.0.0.1 sends queries back to djdns")


class StartAtLogin(Case):
    def test_a_daemon_that_may_use_the_port_leaves_it(self):
        self.server = household.Server("dnsmasq")
        self.server.write("/etc/sysctl.d/ports.conf", "net.ipv4.ip_unprivileged_port_start=53\n")
        start_late(self.server, "dnsmasq")
        self.server.boot().install_program()
        self.server.sh("sudo loginctl enable-linger ann; djdns autostart")

        self.reboot()
        self.assertEqual(self.addresses(), ["127.0.0.1:5300"])
        self.assertEqual(laptop_finds("*.example.com"), PUBLIC)


class Package(Case):
    user = "root"

    def assert_socket_has_the_port(self):
        self.assertEqual(self.addresses(), ["127.0.0.1:53", "[::1]:53"])
        self.assertEqual(self.server.sh("systemctl is-active djdns.socket"), "active")

    def test_a_free_port_goes_to_the_socket_unit(self):
        self.server = household.Server().boot()
        self.assertNotIn("Port 53", self.server.install_package())
        self.assert_socket_has_the_port()
        self.reboot()
        self.assert_socket_has_the_port()

        # The guide's steps for a server that comes after djdns.
        self.server.sh("""sudo systemctl stop djdns.socket djdns.service
            sudo systemctl enable --now dnsmasq
            sudo systemctl start djdns.service""")
        self.reboot()
        self.assertEqual(laptop_finds("*.example.com"), PUBLIC)

    def test_the_port_is_not_shared_with_unbound(self):
        self.server = household.Server("unbound")
        self.server.write("/etc/unbound/unbound.conf.d/household.conf", household.UNBOUND.replace("0.0.0.0\n", "127.0.0.1\n"))
        self.server.boot().install_package()
        self.assertNotIn("djdns", self.server.sh("ss -Hlnpu 'sport = :53'", user="root"))

        self.server.sh("dpkg --purge djdns", user="root")
        self.assertEqual(self.server.sh("find /etc/systemd -name 'djdns*'"), "")

    def test_settings_and_other_ports_are_no_exception(self):
        self.server = household.Server("dnsmasq", "nginx")
        self.server.write("/etc/nginx/conf.d/admin.conf", "server { listen 8053; }\n")
        for unit in ("dnsmasq", "nginx"):
            start_late(self.server, unit)
        self.server.write("/etc/djdns/djdns.toml", 'dns = ["127.0.0.1:5335"]\nhttp = "127.0.0.1:8053"\n')
        self.server.boot().install_package()

        self.reboot()
        self.assertEqual(self.addresses(), ["127.0.0.1:5335"])
        self.assertEqual(laptop_finds("*.example.com"), PUBLIC)

    def test_an_update_keeps_a_working_installation(self):
        self.server = household.Server().boot()
        self.server.install_package(household.package(COMMIT_0_6))
        self.server.found(user="root")
        self.server.boot_with_setup("0.6-package")
        before = self.server.sh("cat /etc/resolv.conf")

        self.server.install_package()
        for _ in range(2):
            self.assert_socket_has_the_port()
            self.eventually(lambda: self.server.finds("nas.ourclub"), NAS)
            self.assertEqual(self.server.sh("cat /etc/resolv.conf"), before)
            self.reboot()

    def test_an_update_saves_dnsmasq_from_the_next_boot(self):
        self.server = household.Server("dnsmasq").boot()
        self.server.install_package(household.package(COMMIT_0_6))
        # Version 0.6 has not noted that the port was taken.
        self.server.sh("systemctl stop djdns.service && rm /var/lib/djdns/port-53-taken", user="root")

        self.server.install_package()
        self.reboot()
        self.assertEqual(laptop_finds("*.example.com"), PUBLIC)


household.main()
