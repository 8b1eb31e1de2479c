"""The household's DNS server runs in a container that publishes port 53. Ann follows "A Pi-hole in a container" of the guide."""

import re

import household
from household import NAS, PUBLIC, ROUTER, SERVER
from nodes import ROOT

# dnsmasq stands in for the Pi-hole.
START = f"""set -e
    dpkg --purge dnsmasq
    mkdir /srv/image /srv/settings
    cp --parents /usr/sbin/dnsmasq /etc/passwd /etc/group $(ldd /usr/sbin/dnsmasq | grep -o '/[^ ]*') /srv/image
    tar -c -C /srv/image . | docker import - hole
    docker run --detach --name hole --restart always --stop-signal KILL -p 53:53/udp -p 53:53/tcp -v /srv/settings:/settings hole \\
        /usr/sbin/dnsmasq --keep-in-foreground --conf-dir /settings --pid-file=/pid --no-resolv --server {ROUTER} --stop-dns-rebind
"""


def commands_of_the_guide():
    section = (ROOT / "docs/guide/home-server.md").read_text().split("### A Pi-hole in a container")[1]
    return re.search(r"```sh\n(.*?)```", section, re.DOTALL)[1].splitlines()


class Bridge(household.Test):
    @classmethod
    def setUpClass(cls):
        cls.server = household.Server("docker", nameserver=SERVER).boot()
        cls.server.sh(START, user="root")

    def check_all_names(self):
        for finds in (household.laptop_finds, self.server.finds):
            self.eventually(lambda finds=finds: finds("*.example.com"), PUBLIC)
            self.eventually(lambda finds=finds: finds("nas.ourclub"), NAS)

    def test_the_container_keeps_its_port(self):
        self.server.install_package()
        self.server.found(user="root")
        self.server.reboot()
        self.eventually(lambda: household.laptop_finds("*.example.com"), PUBLIC)

    def test_the_printed_lines_work(self):
        for command in ("djdns system enable", *commands_of_the_guide()):
            self.server.type(command, user="root")

        lines = re.findall(r"(?m)^ +((?:server|rebind-domain-ok)=.*\n)", self.server.sh("sudo djdns status"))
        self.server.write("/srv/settings/djdns.conf", "".join(lines))
        self.server.sh("docker restart hole")

        self.check_all_names()
        self.assertNotIn("port 53", self.server.sh("sudo djdns status"))

    def test_the_laptop_cannot_ask_djdns_directly(self):
        self.assertNotIn(NAS, household.on_laptop(f"dig +short +time=2 +tries=1 -p 5300 @{SERVER} nas.ourclub"))

    def test_the_address_comes_late_at_boot(self):
        # As from a router that starts slowly after a power cut.
        self.server.sh("sudo systemctl disable systemd-networkd")
        self.server.write("/etc/systemd/system/late.service", "[Service]\nExecStart=sh -c 'sleep 20; systemctl start systemd-networkd'\n")
        self.server.sh("sudo systemctl add-wants multi-user.target late.service")

        self.server.reboot()
        self.check_all_names()


household.main()
