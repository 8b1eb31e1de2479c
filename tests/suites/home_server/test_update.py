"""An installation of version 0.7, with the lines that it advised, keeps its names after the update."""

import re

import household
from household import NAS, PRINTER, PUBLIC, ROUTER, SERVER, laptop_finds

RELAY, GATEWAY = "198.19.0.53", "198.18.0.53"
SETTINGS = "/etc/docker/daemon.json"
# The lines that version 0.7 has printed for dnsmasq.
FORWARDING = "".join(f"server=/{domain}/127.0.0.1#5300\n" for domain in ("ct", "example-net", "hello", "ourclub", "djdns.alt"))


class Update(household.Test):
    def start_beside_resolved(self):
        self.server = household.with_club("docker", resolved=True)
        self.server.write(SETTINGS, f'{{ "dns": ["{RELAY}"] }}')
        self.server.boot_with_setup("0.7-resolved")

    def update(self):
        self.server.type("djdns serve --restart")
        self.server.sh("cmp /usr/local/bin/djdns /usr/local/sbin/djdns-service")

    def check_names(self, *containers):
        for container in containers:
            self.eventually(lambda it=container: it.finds("nas.ourclub"), NAS)
            self.assertEqual(container.finds("*.printer.lan"), PRINTER)

    def test_the_line_keeps_working(self):
        self.start_beside_resolved()
        self.server.sh("docker network create named")
        containers = [self.server.container(network, f"--network={network}") for network in ("bridge", "named", "host")]
        self.check_names(*containers)

        self.update()
        self.assertNotIn("198.19", self.server.sh("ip route"))
        self.check_names(*containers)
        self.assertIn("all is well", self.server.run("status"))
        self.server.reboot()
        self.check_names(*containers)

        self.assertIn(f"Remove {RELAY} from {SETTINGS}", self.server.type("djdns system disable"))
        self.assertIn(f"Remove {RELAY} from {SETTINGS}", self.server.run("system", "status"))

    def test_status_names_what_the_line_has_cut_off(self):
        self.start_beside_resolved()
        self.server.sh(f"docker network create --driver macvlan --subnet 192.168.1.0/24 --gateway {ROUTER} -o parent=eth0 lan")
        container = self.server.container("lan", "--network=lan", "--ip=192.168.1.9")
        self.assertIsNone(container.finds("*.printer.lan"))

        self.update()
        status = self.server.run("status")
        self.assertIn("Docker's network lan (macvlan)", status)
        self.assertIn(f"Remove {RELAY} from {SETTINGS}", status)

        # A stopped engine cannot be asked, but its network is still cut off.
        self.server.sh("sudo systemctl stop docker.socket docker")
        self.assertIn("Docker's network lan (macvlan)", self.server.type("djdns system enable"))

        self.server.path(SETTINGS).unlink()
        self.server.sh(re.search(r"Then run `(.*?)`", status)[1])
        self.eventually(lambda: container.finds("*.printer.lan"), PRINTER)
        self.assertIn("all is well", self.server.run("status"))

    def test_status_names_a_dns_server_in_a_circle(self):
        self.server = server = household.with_club("docker", "dnsmasq", nameserver="127.0.0.1")
        server.boot_with_setup("0.7-dnsmasq")
        server.write("/srv/image/djdns.conf", FORWARDING)
        server.write(SETTINGS, f'{{ "dns": ["{RELAY}"] }}')

        # This dnsmasq takes its upstream from the container's resolv.conf.
        server.sh("""set -e
            systemctl stop dnsmasq
            systemctl restart docker
            cp --parents /usr/sbin/dnsmasq /etc/passwd /etc/group $(ldd /usr/sbin/dnsmasq | grep -o '/[^ ]*') /srv/image
            tar -c -C /srv/image . | docker import - hole
            docker run --detach --network host hole /usr/sbin/dnsmasq -k --conf-file=/djdns.conf --pid-file=/pid
        """, user="root")

        self.update()
        status = server.run("status")
        self.assertIn("in a circle", status)
        self.assertIn(f"Remove {RELAY} from {SETTINGS}", status)

    def test_the_household_gets_its_address_back(self):
        self.server = server = household.with_club("docker", "dnsmasq", nameserver="127.0.0.1")
        server.sh("mkdir site && echo 'our club' > site/index.html")
        server.sh(f"djdns site publish site www.ourclub && djdns site publish site films.ourclub && djdns set films.ourclub {SERVER}")
        server.boot_with_setup("0.7-dnsmasq-https")
        self.eventually(lambda: laptop_finds("films.ourclub"), GATEWAY)

        self.update()
        self.assertEqual(server.curl("https://www.ourclub/").text.strip(), "our club")
        server.type(re.search(r"keep it, run `(.*?)`", server.run("status"))[1])
        server.sh("sudo systemctl restart dnsmasq")

        self.assertEqual([laptop_finds("films.ourclub"), laptop_finds("*.example.com")], [SERVER, PUBLIC])
        self.assertEqual(server.curl("https://www.ourclub/").text.strip(), "our club")
        self.assertNotIn(GATEWAY, server.sh("ip address"))
        self.assertIn("all is well", server.run("status"))


household.main()
