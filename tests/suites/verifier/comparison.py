"""Gives one bundle to the verifier and to djdns."""

import importlib.util
import os
import pathlib
import subprocess
import tempfile

import dns.zone
import lab
import nodes
from histories import History, Key, address, link

SCRIPT = nodes.ROOT / "examples/verify_history.py"
SEED = int(os.environ.get("DJDNS_SEED", 1))

specification = importlib.util.spec_from_file_location("verify_history", SCRIPT)
verifier = importlib.util.module_from_spec(specification)
specification.loader.exec_module(verifier)

MEMBERS = ann, ben, cleo, dan = [Key.named(name) for name in ("ann", "ben", "cleo", "dan")]
stranger = Key.named("stranger")
SUBPAGE, OTHER_PAGE = b"s" * 32, b"o" * 32
NEW = address("192.0.2.2")


def founded(powers=None, **options):
    """A page without a seal. Its date is fixed, so that all ids are the same in each run."""
    entries = {"www": address("192.0.2.1"), "sub": link(SUBPAGE, "a beacon", ttl=77)}
    return History.found("ourclub", powers or dict.fromkeys(MEMBERS, 1), entries, created=1_700_000_000, **options)


def club(powers=None, **parameters):
    """A page at seal 1. By default it has four members, of whom two change a name, and three change the roster or sign a seal."""
    history = founded(powers, parameters=parameters)
    history.seal(*(history.presence(key) for key in powers or MEMBERS))
    return history


def new_folder():
    return pathlib.Path(tempfile.mkdtemp(dir=os.environ["LAB_SCRATCH"]))


def saved(bundle):
    file = new_folder() / "bundle"
    file.write_bytes(bundle)
    return file


def run_script(*arguments):
    return subprocess.run([SCRIPT, *arguments], capture_output=True, text=True)


def carry(bundle):
    """A new machine, and the result of importing the bundle there."""
    machine = nodes.Node(new_folder())
    return machine, machine.execute("page", "carry", saved(bundle), code=None)


def records(text):
    """The records of a zone file, without the SOA and NS that djdns generates."""
    zone = dns.zone.from_text(text, origin="ourclub.", relativize=False, check_origin=False)
    zone.delete_rdataset("ourclub.", "SOA")
    zone.delete_rdataset("ourclub.", "NS")
    return sorted((str(name), ttl, data.rdtype, data.to_wire()) for name, ttl, data in zone.iterate_rdatas())


class Comparison(lab.Test):
    def both_accept(self, history):
        bundle = history if isinstance(history, bytes) else history.bundle()
        page = verifier.verify(bundle)

        machine, carried = carry(bundle)
        self.assertEqual(carried.returncode, 0, carried.stderr)
        exported = machine.run("page", "export", page.id.hex(), "--height", str(page.height))
        self.assertEqual(records("\n".join(page.zone())), records(exported))

    def both_refuse(self, history, rule, words):
        """The verifier has to name this rule, with these words."""
        bundle = history if isinstance(history, bytes) else history.bundle()
        with self.assertRaisesRegex(verifier.Refusal, rf"{words}.* \({rule}\)$"):
            verifier.verify(bundle)

        _, carried = carry(bundle)
        self.assertEqual(carried.returncode, 1, f"djdns does not refuse the history: {carried.stderr}")
