"""The guide's steps for root, whose djdns is the Debian package's service. The account `daemon` stands in for the service's."""

import re

import lab
from gateway import DOMAIN, GUIDE, PORT

DATA = "/var/lib/djdns"


class Root(lab.Test):
    def test_root_makes_the_service_a_gateway(self):
        ann = lab.Home("ann")
        lab.Club("ourclub", ann)
        server = lab.Home("server", serve=None)

        file = server.path(re.search(r"As root\*\*, edit `(.*?)`", GUIDE)[1])
        file.parent.mkdir(exist_ok=True)
        section = re.search(r"(?s)```toml\n(.*?)```", GUIDE)[1]
        file.write_text(server.run("config", "example").replace("\n[gateway]\n", f"\n{section}"))
        server.run("config", "check")

        server.execute("install", "-d", "-o", "daemon", "-m", "750", DATA)
        service = server.spawn("djdns", "serve", "-q", "--dns", "127.0.0.1:5300", "--data-dir", DATA, user="daemon",
                               env={"HOME": DATA, "XDG_CONFIG_HOME": DATA})
        self.addCleanup(service.wait)
        self.addCleanup(service.terminate)
        lab.wait_for(lambda: server.run("status", "--check", check=False), "the service")

        server.run("join", ann.run("page", "invite", "ourclub"), "--only-follow")
        self.assertIn(f"reverse_proxy 127.0.0.1:{PORT}", server.run("gateway", "--caddyfile"))
        setup = server.json("gateway", check=False)
        results = {step["step"]: step["result"] for step in setup["steps"]}
        self.assertEqual((setup["url"], results["daemon"], results["page"]), (f"https://{DOMAIN}/", "ok", "ok"))
        self.assertFalse((server.folder / ".local/share/djdns").exists())


lab.main()
