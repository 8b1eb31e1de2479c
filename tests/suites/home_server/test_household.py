"""The household works without djdns. Otherwise the other files of this suite would show nothing."""

import household
from household import PRINTER, PUBLIC, SERVER


def check_containers(test, engine):
    test.server.sh(f"{engine} network create named", user="root")
    for network in ("bridge", "named", "host"):
        container = test.server.container(network, f"--network={network}", engine=engine)
        test.assertEqual(container.finds("*.printer.lan"), PRINTER, network)


class Docker(household.Test):
    @classmethod
    def setUpClass(cls):
        cls.server = household.Server("docker", "dnsmasq", "nginx").boot()

    def test_all_units_run(self):
        self.assertEqual(self.server.sh("systemctl --failed --no-legend"), "", self.server.journal())

    def test_the_laptop_has_names_and_the_site(self):
        self.assertEqual(household.laptop_finds("*.example.com"), PUBLIC)
        self.assertEqual(household.on_laptop(f"curl -s http://{SERVER}/"), "the household's own site")

    def test_containers_have_names(self):
        check_containers(self, "docker")

    def test_firefox_opens_the_site(self):
        self.assertIn("own site", self.server.firefox.open("http://localhost/").text)

    def test_docker_starts_its_containers_after_a_reboot(self):
        self.server.reboot()
        self.assertEqual(household.Container(self.server, "docker", "named").finds("*.example.com"), PUBLIC)


class Podman(household.Test):
    """Docker's firewall would drop Podman's packets, and dnsmasq would take the port of Podman's own resolver."""

    @classmethod
    def setUpClass(cls):
        cls.server = household.Server("podman", resolved=True).boot()

    def test_containers_have_names(self):
        check_containers(self, "podman")


class Firewall(household.Test):
    @classmethod
    def setUpClass(cls):
        cls.server = household.Server("unbound", "ufw", resolved=True).boot()

    def test_all_units_run(self):
        self.assertEqual(self.server.sh("systemctl --failed --no-legend"), "", self.server.journal())
        self.assertEqual(self.server.finds("*.example.com"), PUBLIC)

    def test_ufw_decides_whether_the_laptop_reaches_unbound(self):
        self.assertIsNone(household.laptop_finds("*.example.com"))
        self.server.sh("sudo ufw allow 53")
        self.assertEqual(household.laptop_finds("*.example.com"), PUBLIC)


household.main()
