"""Machines on slow lines that block UDP, and the web servers and proxies through which they sync."""

import subprocess

import homes
import lab
import lines

ROUND_TRIP = 0.05
PASSWORD = "hunter2secret"
QUIET = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}


class Machine(lab.Home):
    """A machine that knows the names and the certificates of these web servers."""

    def __init__(self, name, servers=(), kind="server"):
        super().__init__(name, kind, serve=None)
        self.path("/etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{server.ipv4} {server.domain}\n" for server in servers))
        (self.folder / "roots.pem").write_text("".join(server.root for server in servers))
        self.environment["SSL_CERT_FILE"] = str(self.folder / "roots.pem")

    def configure(self, settings):
        (self.folder / ".config/djdns").mkdir(parents=True, exist_ok=True)
        (self.folder / ".config/djdns/djdns.toml").write_text(settings)

    def says(self, *words):
        done = self.execute("djdns", *words, check=False)
        return " ".join((done.stdout + done.stderr).split())

    def resolves(self, name):
        return self.execute("dig", "+short", "+tries=1", "@127.0.0.1", name, check=False).stdout.strip()


class Laptop(Machine):
    """`rule` is all that its network lets out."""

    def __init__(self, name, servers, rule, loss=0.01):
        super().__init__(name, servers)
        lines.Line(self, lines.Quality(round_trip=ROUND_TRIP, loss=loss))
        self.allow(rule)

    def allow(self, rule):
        rules = f"iifname != {self.name} accept; {rule} accept; drop;"
        homes.shell(f"""nft 'table ip {self.name}; flush table ip {self.name}
                        table ip {self.name} {{ chain out {{ type filter hook forward priority 0; {rules} }}; }}'""")


def caddy_gateway(domain, page, more=""):
    """A public gateway, set up as in the guide."""
    server = Machine("caddy")
    server.configure(f'[gateway]\ndomain = "{domain}"\npages = ["{page}"]\n')
    server.start()
    printed = server.run("gateway", "--caddyfile").replace("{\n", "{\nadmin off\nlocal_certs\nskip_install_trust\n", 1)
    (server.folder / "Caddyfile").write_text(f"{printed}\n{more}")
    server.spawn("caddy", "run", "--config", "Caddyfile", **QUIET)
    lab.wait_for(lambda: server.curl(f"https://{domain}/", "-k", "--resolve", f"{domain}:443:127.0.0.1").status, "Caddy")
    server.domain, server.root = domain, (server.folder / ".local/share/caddy/pki/authorities/local/root.crt").read_text()
    return server


def nginx_node(domain):
    """An ordinary node behind nginx with TLS 1.2, set up as in the manual."""
    server = Machine("nginx")
    server.configure(f'[peers]\nweb-address = "https://{domain}/djdns"\n')
    server.start()
    server.execute(*f"""openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN={domain}
                        -addext subjectAltName=DNS:{domain} -addext basicConstraints=CA:false""".split())
    location = (homes.ROOT / "docs/reference/without-udp.md").read_text().split("```nginx")[1].split("```")[0]
    paths = "".join(f"{kind}_temp_path /run/{kind};" for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
    (server.folder / "nginx.conf").write_text(f"""daemon off; events {{}} http {{ access_log off; {paths} server {{
        listen 443 ssl; ssl_protocols TLSv1.2; ssl_certificate cert.pem; ssl_certificate_key key.pem; {location} }} }}""")
    server.spawn("nginx", "-e", "stderr", "-c", server.folder / "nginx.conf", **QUIET)
    lab.wait_for(lambda: server.curl("https://127.0.0.1/djdns", "-k").status == 400, "nginx")
    server.domain, server.root = domain, (server.folder / "cert.pem").read_text()
    return server


def proxies(servers):
    """tinyproxy at the port 3128, and a SOCKS5 server at the port 1080."""
    machine = Machine("proxy", servers)
    (machine.folder / "tinyproxy.conf").write_text(f"Port 3128\nTimeout 600\nConnectPort 443\nBasicAuth user {PASSWORD}\n")
    machine.spawn("tinyproxy", "-d", "-c", "tinyproxy.conf", **QUIET)
    machine.spawn("microsocks", "-u", "user", "-P", PASSWORD, **QUIET)
    return machine
