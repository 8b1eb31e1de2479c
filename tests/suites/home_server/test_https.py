"""`djdns system https` beside web servers that listen on all addresses, and beside firewalls."""

import household
from household import SERVER

GATEWAY = "198.18.0.53"
OWN_SITE = "the household's own site"
CLUBS_SITE = "of the club"
TRACES = "find /etc /var/lib /run -name '*djdns-https*' -o -name djdns-system; nft list tables | grep djdns; pgrep -a nft; ss -Hltn | grep 198.18"

NGINX = """server {
    listen 443 ssl default_server;
    ssl_certificate /etc/nginx/cert.pem;
    ssl_certificate_key /etc/nginx/key.pem;
    root /var/www/html;
}
"""
CERTIFICATE = """openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=server \
    -keyout /etc/nginx/key.pem -out /etc/nginx/cert.pem"""


class Https(household.Test):
    @classmethod
    def start(cls, *units, setup=None):
        """Boots a server on which Ann has a site, and has run `system enable`, or has this stored set-up."""
        cls.server = server = household.Server(*units)
        server.write("/etc/nginx/conf.d/tls.conf", NGINX)
        server.write("/srv/site/index.html", CLUBS_SITE)
        server.prepare(CERTIFICATE)
        server.boot()

        server.install_program()
        server.run("serve", "--background")
        server.found()
        server.run("site", "publish", "/srv/site", "www.ourclub")
        if setup:
            server.boot_with_setup(setup)
        else:
            server.sh("sudo djdns system enable")

    def fetch(self, url, **options):
        return self.server.sh(f"curl -sL -m 5 {url}", check=False, **options)

    def check_clubs_site(self):
        for url in ("https://www.ourclub/", "http://www.ourclub/"):
            self.eventually(lambda url=url: self.fetch(url), CLUBS_SITE)

    def check_own_site(self, schemes=("http", "https")):
        for scheme in schemes:
            self.eventually(lambda scheme=scheme: household.on_laptop(f"curl -sk -m 5 {scheme}://{SERVER}/"), OWN_SITE)
            self.assertEqual(self.fetch(f"-k {scheme}://127.0.0.1/"), OWN_SITE)

    def advice(self):
        return "\n".join(self.server.json("system", "status")["advice"])

    def traces(self):
        return self.server.sh(TRACES, user="root", check=False)


class NginxFirst(Https):
    @classmethod
    def setUpClass(cls):
        cls.start("nginx", "nftables")

    def test_both_sites_open(self):
        self.assertIn("djdns-https-rules.service", self.server.run("system", "https", "ourclub", "--dry-run"))
        self.assertNotIn("warning", self.server.sh("sudo djdns system https ourclub"))
        self.check_clubs_site()
        self.check_own_site()
        self.assertEqual(self.advice(), "")
        self.assertIn("already", self.server.sh("sudo djdns system https ourclub"))

    def test_the_gateway_knows_its_visitors_account(self):
        self.server.sh("sudo systemd-run python3 -m http.server 8096 -b 127.0.0.1 -d /srv/site")
        self.eventually(lambda: self.fetch("http://127.0.0.1:8096/"), CLUBS_SITE)
        self.server.run("share", 8096, "--at", "films.ourclub")

        self.eventually(lambda: self.fetch("https://films.ourclub/"), CLUBS_SITE)
        self.assertEqual(self.server.curl("https://films.ourclub/", user="ben").status, 403)

    def test_the_gateways_own_ports_are_closed(self):
        self.assertEqual(self.server.curl(f"http://{GATEWAY}:28/").status, 0)

        household.on_laptop(f"ip route add {GATEWAY} via {SERVER}")
        for port in (28, 80):
            self.assertEqual(household.on_laptop(f"curl -s -m 5 http://{GATEWAY}:{port}/; echo $?"), "7")

    def test_no_other_user_can_take_the_ports(self):
        self.server.sh("sudo sysctl net.ipv4.ip_unprivileged_port_start=0; sudo systemctl stop djdns-user")
        listen = "python3 -c \"import socket; socket.create_server(('{}', {}), reuse_port=True); print('listens')\""
        self.assertEqual(self.server.sh(listen.format(GATEWAY, 32), user="ben"), "listens")
        for address in (GATEWAY, "0.0.0.0"):
            self.assertIn("already in use", self.server.sh(listen.format(address, 30), user="ben", check=False))

        self.server.sh("sudo systemctl start djdns-user")
        self.check_clubs_site()

    def test_a_reload_of_the_firewall_is_survived(self):
        for command in ("systemctl reload nftables", "systemctl restart nftables", "nft flush ruleset"):
            self.server.sh(command, user="root")
            self.eventually(lambda: self.fetch("https://www.ourclub/"), CLUBS_SITE, seconds=5)

    def test_a_firewall_that_was_saved_with_the_table_loads(self):
        self.server.sh("cp /etc/nftables.conf /root; (echo flush ruleset; nft list ruleset) > /etc/nftables.conf", user="root")
        self.server.sh("djdns system https --address 198.19.0.7 && systemctl reload nftables", user="root")
        self.eventually(lambda: self.fetch("--resolve www.ourclub:443:198.19.0.7 https://www.ourclub/"), CLUBS_SITE, seconds=5)

        self.server.sh(f"cp /root/nftables.conf /etc; djdns system https --address {GATEWAY}", user="root")

    def test_status_says_when_the_rule_is_gone(self):
        self.server.sh("sudo systemctl stop djdns-https-rules")
        problem = f"connections to {GATEWAY}:80 do not reach djdns"
        self.assertIn(problem, self.advice())
        self.assertIn(problem, self.server.sh("djdns status", check=False))

        self.server.sh("sudo djdns system https ourclub")
        self.assertEqual(self.advice(), "")
        self.check_clubs_site()

    def test_status_says_when_a_firewall_is_in_the_way(self):
        self.server.sh("sudo systemctl reload nftables && sudo nft add rule inet filter input tcp dport 30 drop")
        self.eventually(lambda: f"connections to {GATEWAY}:443 do not reach djdns" in self.advice(), True)
        self.server.sh("sudo systemctl reload nftables")
        self.eventually(self.advice, "")

    def test_both_sites_open_after_a_reboot(self):
        self.server.reboot()
        self.check_clubs_site()
        self.check_own_site()
        self.assertEqual(self.server.sh("systemctl --failed --no-legend"), "")

    def test_disable_leaves_nothing(self):
        self.server.sh("sudo djdns system disable")
        self.assertEqual(self.traces(), "")
        self.assertEqual(self.server.sh("systemctl --failed --no-legend"), "")
        self.check_own_site()


class HttpsFirst(Https):
    @classmethod
    def setUpClass(cls):
        cls.start("docker", "ufw")
        cls.server.sh("sudo ufw allow 80; sudo ufw allow 443; sudo djdns system https ourclub")

    def test_nginx_starts(self):
        self.server.sh("sudo systemctl start nginx")
        self.check_own_site()
        self.check_clubs_site()
        self.server.sh("sudo systemctl stop nginx")

    def test_a_container_publishes_both_ports(self):
        web = self.server.container("web", "--publish=80:8000", "--publish=443:8000", "--volume=/var/www/html:/www")
        web.sh("httpd -p 8000 -h /www")
        self.check_own_site(["http"])
        self.assertEqual(household.on_laptop(f"curl -s -m 5 http://{SERVER}:443/"), OWN_SITE)
        self.check_clubs_site()

        # A container is not the user's program, and must not get the other server's page either.
        visitor = self.server.container("visitor")
        self.assertEqual(visitor.sh(f"timeout 2 wget -qO- http://{GATEWAY}/"), "")

    def test_a_reload_of_ufw_is_survived(self):
        for command in ("ufw reload", "ufw disable && ufw --force enable"):
            self.server.sh(command, user="root")
            self.check_clubs_site()

    def test_both_work_after_a_reboot(self):
        self.server.reboot()
        household.Container(self.server, "docker", "web").sh("httpd -p 8000 -h /www")
        self.check_own_site(["http"])
        self.check_clubs_site()

    def test_off_leaves_no_rule(self):
        self.server.sh("sudo djdns system https --off")
        self.assertEqual(self.traces(), "/var/lib/djdns-system")


class WithoutNft(Https):
    @classmethod
    def setUpClass(cls):
        cls.start("nginx")
        cls.server.sh("sudo mv /usr/sbin/nft /root")

    def test_a_running_web_server_keeps_its_ports(self):
        said = self.server.sh("sudo djdns system https ourclub", check=False)
        self.assertRegex(said, r"(?s)port 80 .* is in use by nginx.*install the package nftables.*Nothing was changed")
        self.server.sh("sudo systemctl stop nginx")

    def test_a_terminal_asks_before_the_ports_are_taken(self):
        self.assertIn("https takes ports 80 and 443", self.server.run("system", "https", "ourclub", "--dry-run"))
        said = self.server.type("sudo djdns system https ourclub", check=False)
        self.assertRegex(said, r"(?s)https takes ports 80 and 443.*Take the ports anyway.*nothing was changed")
        self.assertIsNone(self.server.json("system", "status").get("https"))

        self.assertNotIn("[y/N]", self.server.type("sudo djdns system https ourclub --yes"))
        self.server.sh("sudo djdns system https --off")

    def test_a_script_needs_consent(self):
        self.assertIn("add --yes", self.server.sh("! sudo djdns system https ourclub"))
        self.server.sh("sudo djdns system https ourclub --yes")
        self.check_clubs_site()
        self.assertIn("https holds ports 80 and 443", self.advice())

    def test_the_advice_frees_the_ports(self):
        self.server.sh("sudo mv /root/nft /usr/sbin; sudo djdns system https ourclub; sudo systemctl start nginx")
        self.check_clubs_site()
        self.check_own_site()
        self.assertEqual(self.advice(), "")


class UpdateFromVersion06(Https):
    @classmethod
    def setUpClass(cls):
        cls.start(setup="0.6-https")

    def test_the_update_changes_nothing(self):
        files = "cat /etc/systemd/system/djdns-https* /etc/firefox/policies/policies.json /var/lib/djdns-system/https.json"
        before = self.server.sh(files)
        self.server.sh("sudo djdns system update")
        self.server.reboot()

        self.check_clubs_site()
        self.assertEqual(self.server.sh(files), before)
        self.assertEqual(self.server.sh("sudo nft list tables"), "")

    def test_the_command_converts_the_setup(self):
        self.assertIn("https holds ports 80 and 443", self.advice())
        self.server.sh("sudo djdns system https ourclub && sudo systemctl start nginx")
        self.check_clubs_site()
        self.check_own_site()

        self.server.sh("sudo djdns system disable")
        self.assertEqual(self.traces(), "")


household.main()
