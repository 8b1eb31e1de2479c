"""djdns leaves an idle disk alone.

The node needs an internet of its own. It would find the nodes of other tests in the DHT, and save what it learns about them.
"""

import re
import time

import lab

SYNCS = "fsync,fdatasync,sync_file_range"
# Longer than the interval of the tasks that run each minute.
IDLE_SECONDS = 70


def start_traced(home, *options):
    """Starts the daemon under strace, and returns the file with its calls."""
    calls = home.folder / "calls"
    with open(home.log, "w") as log:
        home.daemon = home.spawn("strace", "-D", "-f", "--seccomp-bpf", "-o", calls, *options, "djdns", "serve", stdout=log, stderr=log)
    lab.wait_for(lambda: "try: " in home.log.read_text(), "the daemon", 120)
    return calls


class IdleNode(lab.Test):
    def test_an_idle_node_syncs_nothing(self):
        ann = lab.Home("ann")
        ann.run("found", "mylab", "--alone", "--name", "ann")
        ann.run("set", "nas.mylab", "192.0.2.20")
        lab.wait_for(lambda: ": final" in ann.run("explain", "nas.mylab"), "the seal", 120)
        ann.stop()

        # Other systems have no timer slack.
        calls = start_traced(ann, "-t", "-y", "-e", f"trace={SYNCS},prctl", "-e", "inject=prctl:retval=0")

        def syncs():
            return [line for line in calls.read_text().splitlines() if re.search(r"sync\w*\(", line)]

        # The writes of the start have long pauses: the known peers are saved after 10 s, and the DHT's nodes once they respond.
        started = synced_at = time.monotonic()
        seen = []
        while time.monotonic() < synced_at + IDLE_SECONDS:
            time.sleep(1)
            if (lines := syncs()) != seen:
                seen, synced_at = lines, time.monotonic()
                self.assertLess(synced_at - started, lab.PATIENCE, "\n".join(["the syncs do not end:", *seen]))
        self.assertTrue(seen, "the trace lacks the syncs of the start")


lab.main()
