"""A data directory and a backup go round all platforms. Each platform adds a name, a song and a site, and seals them."""

import shutil

import lab
import story
from machines import Machine
from site_helpers import publish

# Between 64 and 32 bits, and between Windows and Unix, in both directions.
ROUND = ("linux", "armv7", "windows", "aarch64", "portable")
SETTINGS = "[peers]\nport-mapping = false\n"
# Enough changes for a start to write a checkpoint.
CHECKPOINT_NAMES = 1200


def contents(machine):
    """What must be equal before and after a move. No daemon runs."""
    keys = [(key["name"], key["key"]) for key in machine.json("key", "list")]
    pages = [(page["name"], page["page_id"], page["height"]) for page in machine.json("page", "list")]
    sites = [(site["name"], site["version"], site["copy"]) for site in machine.json("site", "list")["sites"]]
    return keys, pages, sites, machine.json("track", "list")["albums"], machine.run("audit", "ourclub", "--format", "csv")


def copy_directories(source, target):
    shutil.rmtree(target.folder / "moved", ignore_errors=True)
    shutil.copytree(source.folder / "moved", target.folder / "moved")
    if source.name == "windows":
        # Files from Windows have no private mode.
        target.execute("chmod", "-R", "go=", "moved")
    target.run("machines", "--old-machine", "gone")


class Moving(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.machines = [Machine(platform, serve=None) for platform in ROUND]

    def setUp(self):
        self.songs = {}

    def found(self, machine, *options):
        machine.run("key", "new", "ann")
        page = machine.run("page", "create", "ourclub", "--participant", "ann", "--param", "seal_interval=1", *options, "-q")
        machine.run("page", "join", "ourclub", page)
        machine.run("host", "ourclub")

    def add_and_serve(self, machine, label):
        """Adds a song, a site and a name. The node must seal them, and serve everything from the earlier machines too."""
        machine.start()
        album, self.songs[label] = machine.write_song(label)
        machine.run("track", "add", album, "--page", "ourclub")
        publish(machine, {"index.html": label.encode()}, f"{label}.ourclub")
        proposal = machine.json("set", "--page", "ourclub", f"name.{label}", "TXT", label)["id"]
        story.wait_until_sealed("ourclub", proposal, machine)
        for earlier, song in self.songs.items():
            self.assertEqual(machine.dig(f"name.{earlier}.ourclub", "TXT"), [f'"{earlier}"'])
            self.assertEqual(machine.get(f"http://{earlier}.ourclub.localhost:8055/").text, earlier)
            self.assertTrue(machine.get(machine.song_url(earlier)).body == song, f"{earlier} differs at {machine.name}'s")
        machine.stop()

    def go_round(self, name, move):
        """`move(source, target)` takes everything to the next machine."""
        self.found(self.machines[0])
        self.add_and_serve(self.machines[0], name)
        for source, target in zip(self.machines, self.machines[1:] + self.machines[:1]):
            before = contents(source)
            move(source, target)
            self.assertEqual(contents(target), before, f"from {source.name} to {target.name}")
            target.run("page", "verify", "ourclub", "--full")
            self.add_and_serve(target, f"{name}-{target.name}")

    def test_a_backup_goes_round_the_default_directories(self):
        first = self.machines[0]
        (first.folder / ".config/djdns").mkdir(parents=True)
        (first.folder / ".config/djdns/djdns.toml").write_text(SETTINGS)

        def move(source, target):
            source.run("backup", source.folder / "backup", "--keys")
            if target is first:
                shutil.rmtree(first.folder / ".config")
                shutil.rmtree(first.folder / ".local")
            target.run("restore", source.folder / "backup", "--same-node")
            self.assertIn("port-mapping = false", target.run("config", "show"))

        self.go_round("backup", move)

    def use_new_directories(self):
        for machine in self.machines:
            shutil.rmtree(machine.folder / "moved", ignore_errors=True)
            machine.environment.update(DJDNS_DATA_DIR=f"{machine.folder}/moved/data", DJDNS_KEYS=f"{machine.folder}/moved/keys")

    def test_a_copied_data_directory_goes_round(self):
        self.use_new_directories()
        self.go_round("copy", copy_directories)

    def test_each_platform_uses_the_checkpoint_of_another(self):
        self.use_new_directories()
        first = self.machines[0]
        self.found(first, "--param", f"open_operations_max={2 * CHECKPOINT_NAMES}")
        first.start()
        zone = "".join(f"name{number} TXT {number}\n" for number in range(CHECKPOINT_NAMES))
        first.run("names", "ourclub", "import", "-", "--yes", input=zone)
        story.wait_for(lambda: first.json("page", "show", "ourclub")["entries"] >= CHECKPOINT_NAMES, "the seal of the import")
        first.stop()

        def start(machine):
            """Returns the time at which the checkpoint was written. A start replaces a checkpoint that it cannot use."""
            machine.start()
            machine.run("page", "show", "ourclub")
            self.assertEqual(machine.dig("name7.ourclub", "TXT"), ['"7"'])
            machine.stop()
            [checkpoint] = machine.folder.glob("moved/data/pages/*/checkpoint")
            return checkpoint.stat().st_mtime_ns

        written = start(first)
        for source, target in zip(self.machines, self.machines[1:] + self.machines[:1]):
            copy_directories(source, target)
            self.assertEqual(start(target), written, f"{target.name} ignores the checkpoint of {source.name}")
            [checkpoint] = target.folder.glob("moved/data/pages/*/checkpoint")
            checkpoint.unlink()
            written = start(target)


lab.main()
