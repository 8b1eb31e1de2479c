"""A command about one name does not read the log of a large page."""

import pathlib
import time

import lab

NAMES = 20_000


class LargeLog(lab.Test):
    def test_a_proposal_reads_little_of_the_log(self):
        ann = lab.Home("ann", serve=None)
        zone = ann.folder / "zone"
        zone.write_text("".join(f"n{number} 60 A 192.0.2.1\n" for number in range(NAMES)))
        ann.run("key", "new", "ann")
        page = ann.run("page", "create", "ourclub", "--participant", "ann", "--zone", zone, "--param", "seal_interval=1").split()[0]
        ann.run("page", "join", "ourclub", page)
        ann.start()
        ann.run("host", "ourclub")
        log_bytes = max(log.stat().st_size for log in ann.folder.rglob("pages/*/log"))

        def bytes_read():
            return int(pathlib.Path(f"/proc/{ann.daemon.pid}/io").read_text().split()[1])

        # The first command after a start may have to find the end of the founding.
        ann.run("set", "--page", "ourclub", "n1", "A", "192.0.2.2")
        # After the seal interval, a proposal is sealed before the command describes it.
        time.sleep(3)
        before = bytes_read()
        shown = ann.execute("djdns", "set", "--page", "ourclub", "n2", "A", "192.0.2.2")

        self.assertIn("instead of 192.0.2.1", shown.stdout + shown.stderr)
        self.assertLess(bytes_read() - before, log_bytes / 2)


lab.main()
