"""ssh trusts the SSHFP record of a sealed name, and of no other name."""

import shutil

import lab


class Fingerprints(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = lab.Home("ann"), lab.Home("ben")
        cls.club = lab.Club("ourclub", cls.ann, cls.ben)
        folder = cls.ann.folder
        for key in ("host", "user"):
            cls.ann.execute("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / key)
        cls.fingerprint = " ".join(cls.ann.execute("ssh-keygen", "-r", "x", "-f", folder / "host").stdout.splitlines()[-1].split()[3:])
        cls.ann.path("/run/sshd").mkdir()
        options = [f"-oHostKey={folder}/host", f"-oAuthorizedKeysFile={folder}/user.pub", "-oStrictModes=no", "-oUsePAM=yes"]
        cls.ann.spawn(shutil.which("sshd"), "-D", "-f", "/dev/null", f"-oListenAddress={cls.ann.ipv4}:22", *options)
        lab.wait_for(lambda: ":22 " in cls.ann.execute("ss", "-ltn").stdout, "sshd")
        cls.club.change("set", "shell", "A", cls.ann.ipv4)
        cls.club.change("set", "shell", "SSHFP", cls.fingerprint)

    def has_ad(self, home, *query):
        return " ad" in home.execute("dig", "@127.0.0.1", *query).stdout.split(";; flags:")[1].split(";")[0]

    def ssh(self, name, resolver="trust-ad"):
        """Logs in from Ben's machine, which knows no host key."""
        options = ["VerifyHostKeyDNS=yes", "StrictHostKeyChecking=yes", "UserKnownHostsFile=/dev/null", "BatchMode=yes"]
        options = [f"-o{option}" for option in options]
        command = ["ssh", "-v", "-F", "/dev/null", "-i", self.ann.folder / "user", *options, name, "echo", "in"]
        return self.ben.execute(*command, check=False, env={"RES_OPTIONS": resolver})

    def test_sealed_answers_have_ad_on_request(self):
        lab.wait_for(lambda: self.has_ad(self.ben, "shell.ourclub", "SSHFP"), "the seal")
        for options in (["+tcp"], ["+noadflag", "+dnssec"], ["+noedns"]):
            self.assertTrue(self.has_ad(self.ben, "shell.ourclub", *options), options)
        self.assertTrue(self.has_ad(self.ben, "absent.ourclub"))
        self.assertFalse(self.has_ad(self.ben, "shell.ourclub", "+noadflag"))
        self.ben.run("demo")
        self.assertFalse(self.has_ad(self.ben, "ct.", "SOA"))

    def test_ssh_after_system_enable(self):
        self.ben.run("system", "enable")
        # glibc clears the flag without the option.
        self.assertIn("found 1 insecure fingerprints in DNS", self.ssh("shell.ourclub", resolver="").stderr)
        done = self.ssh("shell.ourclub")
        self.assertIn("found 1 secure fingerprints in DNS", done.stderr)
        self.assertEqual(done.stdout, "in\n")

    def test_flag_survives_a_restart(self):
        self.ben.stop()
        self.ben.start()
        lab.wait_for(lambda: self.ssh("shell.ourclub").stdout == "in\n", "the login")

    def test_large_page_has_the_flag_after_a_start_from_its_image(self):
        zone = self.ben.folder / "large.zone"
        zone.write_text("$TTL 60\n" + "".join(f"n{n} A 192.0.2.1\n" for n in range(10_000)))
        self.ben.run("page", "join", "large", self.ben.run("page", "create", "large", "--participant", "ben", "--zone", zone, "-q"))
        self.ben.run("host", "large", "--name", "ben")
        lab.wait_for(lambda: self.has_ad(self.ben, "n7.large"), "the flag")
        self.ben.stop()
        self.assertTrue(list(self.ben.folder.glob(".local/share/djdns/**/*image*")))
        self.ben.start()
        lab.wait_for(lambda: self.has_ad(self.ben, "n7.large"), "the flag")

    def test_change_without_a_seal_is_insecure(self):
        proposal = self.ann.run("set", "--page", "ourclub", "shell", "TXT", "changed", "-q")
        lab.wait_for(lambda: proposal[:8] in self.ben.run("proposals", "ourclub", "--json"), "the proposal")
        self.assertTrue(self.has_ad(self.ben, "shell.ourclub", "SSHFP"))
        # A seal needs both machines.
        self.ann.stop()
        self.ben.run("vote", "ourclub", proposal)
        self.assertIn("changed", self.ben.execute("dig", "@127.0.0.1", "shell.ourclub", "TXT").stdout)
        done = self.ssh("shell.ourclub")
        self.assertIn("found 1 insecure fingerprints in DNS", done.stderr)
        self.assertIn("Host key verification failed", done.stderr)
        self.assertTrue(self.has_ad(self.ben, "absent.ourclub"))
        self.ann.start()
        lab.wait_for(lambda: self.ssh("shell.ourclub").stdout == "in\n", "the seal")

    def test_addresses_of_the_gateway_have_no_ad(self):
        self.club.change("set", "_443._tcp.shell", "TLSA", f"3 1 1 {'ab' * 32}")
        lab.wait_for(lambda: self.has_ad(self.ben, "_443._tcp.shell.ourclub", "TLSA"), "the seal")
        self.ben.run("system", "https", "ourclub")
        address = lambda: self.ben.execute("dig", "@127.0.0.1", "+short", "shell.ourclub").stdout.strip()
        lab.wait_for(lambda: address() not in ("", self.ann.ipv4), "the gateway's address")
        self.assertFalse(self.has_ad(self.ben, "shell.ourclub", "A"))
        self.assertTrue(self.has_ad(self.ben, "shell.ourclub", "SSHFP"))


lab.main()
