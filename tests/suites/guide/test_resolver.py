"""A person without a club follows the page about the resolver."""

import lab
from reader import RESOLVER, Reader, passages


class Resolver(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.reader = Reader()

    def test_the_page_works(self):
        self.reader.follow(RESOLVER)

        home = self.reader.friends.home("max")
        self.assertEqual(list(home.folder.glob(".*/**/djdns")), [])
        self.assertNotIn("your keys", self.reader.friends.terminals["max"].text)
        self.assertIn("192.0.2.250", home.execute("getent", "ahostsv4", "www.example.com").stdout)

    def test_the_settings_have_no_errors(self):
        home = self.reader.friends.home("max")
        (settings,) = (passage.block for passage in passages(RESOLVER) if passage.language == "toml")
        (home.folder / "settings.toml").write_text(settings)
        self.assertIn("has no errors", home.run("config", "check", "settings.toml"))

    def test_explain_says_that_no_daemon_runs(self):
        home = self.reader.friends.home("max")
        home.start()
        home.stop()
        self.assertIn("only a running daemon", home.run("explain", "www.example.com", check=False))

    def test_enable_blames_a_silent_upstream(self):
        home = lab.Home("zoe", serve=None)
        home.execute("nft", "table ip silent { chain input { type filter hook input priority 0; th dport 5301 drop; }; }")
        home.start("--upstream", "127.0.0.1:5301", "--listen", "off")
        self.assertIn("cannot resolve `example.com`", home.execute("djdns", "system", "enable", check=False).stderr)


lab.main()
