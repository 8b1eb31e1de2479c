"""A copy of a page finds its host without the DHT, if the host has configured an address."""

import time

import lab
from popular import PAGE, Crowd, Node

WITHOUT_DHT = '[peers]\ndht = "off"\n'


class OldCopy(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = Node("ann")
        cls.crowd = Crowd(cls.ann)
        cls.file = cls.ann.folder / "copy.page"

    def export(self):
        self.file.unlink(missing_ok=True)
        self.ann.run("page", "export", PAGE, "--format", "bundle", "-o", self.file)
        return self.file.read_bytes()

    def status(self):
        return " ".join(self.ann.run("status", check=False).split())

    def configure(self, setting):
        self.ann.stop()
        self.ann.configure(WITHOUT_DHT + setting)
        self.ann.start()
        lab.wait_for(lambda: f"djdns host {PAGE}" in self.status(), "the advice")

        self.ann.run("host", PAGE)
        self.assertNotIn("differs from its settings", self.status())

    def follow_from_file(self, name, address):
        self.export()
        self.crowd.seal(address)

        reader = Node(name, "filter", WITHOUT_DHT)
        reader.path("/etc/hosts").write_text(f"{self.ann.ipv4} home.example home.example.\n")
        reader.run("page", "carry", self.file)
        reader.run("page", "join", PAGE, self.crowd.id)
        lab.wait_for(lambda: reader.resolve(f"www.{PAGE}") == (address, True), "the newer change", 20)
        return reader

    def test_a_discovered_address_stays_out_of_the_page(self):
        self.assertIn(self.ann.ipv4, self.ann.run("peers"))
        self.ann.run("host", PAGE)
        self.assertNotIn(b"DMCT:", self.export())
        self.assertNotIn("differs from its settings", self.status())

    def test_a_host_name_is_written_without_its_address(self):
        self.ann.path("/etc/hosts").write_text(f"{self.ann.ipv4} home.example home.example.\n")
        self.configure('public-address = "home.example"\n')
        self.assertNotIn(b"DMCT:", self.export())
        type(self).yan = self.follow_from_file("yan", "192.0.2.2")

    def test_a_host_name_is_resolved_for_the_next_call(self):
        # The page is read again half a minute after a change, and then only after 15 minutes.
        time.sleep(45)
        self.ann.stop()
        self.ann.ipv4 = lab.world().assign(self.ann.namespaces[0], 4)
        for node in [self.ann, self.yan]:
            node.path("/etc/hosts").write_text(f"{self.ann.ipv4} home.example home.example.\n")
        self.ann.start()

        self.crowd.seal("192.0.2.4")
        lab.wait_for(lambda: self.yan.resolve(f"www.{PAGE}") == ("192.0.2.4", True), "the change at the new address")

    def test_a_fixed_address_is_written_as_a_beacon(self):
        self.configure(f'public-address = "{self.ann.ipv4}"\n')
        self.assertIn(b"DMCT:", self.export())
        self.follow_from_file("zoe", "192.0.2.3")

    def test_a_removed_setting_is_reported_too(self):
        self.configure("")


if __name__ == "__main__":
    lab.main()
