"""The commands of docs/reference/container.md work as they are written."""

import pathlib
import re
import runpy
import shlex
import shutil
import subprocess
import tomllib

import household
from household import NAS, PRINTER, ROUTER, SERVER
from nodes import DJDNS, PATIENCE, ROOT

PAGE = (ROOT / "docs/reference/container.md").read_text()


def commands(heading):
    """The commands of the first block below a heading."""
    block = re.search(r"(?s)```sh\n(.*?)```", PAGE.split(f"## {heading}\n")[1])[1]
    return block.replace("\\\n", "").splitlines()


def pack_image():
    """The archive of a release. A program that is not static gets its libraries."""
    packer = runpy.run_path(str(ROOT / "packaging/image"))
    libraries = re.findall(r"/\S+(?= \(0x)", subprocess.run(["ldd", DJDNS], capture_output=True, text=True).stdout)
    extra = {library.lstrip("/"): (0o755, pathlib.Path(library).read_bytes()) for library in libraries}

    names = packer["image"].__globals__
    names["archive"] = lambda files: packer["archive"]({**files, **extra} if "usr/bin/djdns" in files else files)
    version = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
    return packer["image"](version, ROOT / "LICENSE", [("x86_64", DJDNS)])


class Image(household.Test):
    @classmethod
    def setUpClass(cls):
        cls.server = household.Server("docker").boot()
        (cls.server.folder / "djdns-image.tar").write_bytes(pack_image())
        shutil.copy(ROOT / "packaging/compose.yaml", cls.server.folder)

        for command in commands("Load the image"):
            cls.server.sh(f"cd {cls.server.folder} && {command}", timeout=3 * PATIENCE)

    def test_with_compose(self):
        def in_folder(line, **options):
            return self.server.sh(f"cd {self.server.folder} && {line}", **options)

        start, join = commands("Run djdns with Compose")
        in_folder(start, timeout=3 * PATIENCE)
        self.addCleanup(in_folder, "docker compose down")
        self.eventually(lambda: self.server.sh("dig +short -p 5300 @127.0.0.1 printer.lan", check=False), PRINTER)

        # The daemon of a friend runs on the same machine.
        self.server.install_program()
        self.server.run("serve", "--background", "--dns", "127.0.0.1:5301", "--listen", f"{SERVER}:31426", "--peer", f"{SERVER}:31415")
        self.addCleanup(self.server.run, "serve", "--stop")
        self.server.found()
        invitation = shlex.quote(self.server.run("page", "invite", "ourclub"))

        in_folder(join.replace("INVITATION", invitation))
        self.eventually(lambda: self.server.sh("dig +short -p 5300 @127.0.0.1 nas.ourclub"), NAS)

    def test_without_compose_as_the_nameserver_of_its_host(self):
        start, found = commands("Run djdns without Compose")
        self.server.sh(start)
        self.eventually(lambda: self.server.sh("dig +short @127.0.0.1 printer.lan", check=False), PRINTER)
        # At a terminal, the command would ask for a name, and wait for the friends.
        self.assertIn("djdns join", self.server.type(found.replace("--friends", "--name ann --no-wait --friends"), timeout=PATIENCE))

        self.server.write("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        self.server.reboot()
        household.queries.clear()

        self.eventually(lambda: self.server.finds("*.printer.lan"), PRINTER)
        self.assertEqual({resolver for resolver, _ in household.queries}, {ROUTER})


household.main()
