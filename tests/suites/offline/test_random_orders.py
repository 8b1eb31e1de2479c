"""Five machines read each other's files in a random order, and two of them sync in between. All end with one history."""

import os
import random
import subprocess

import lab
from stick import DAY, FIVE, Club

SEED = int(os.environ.get("DJDNS_SEED", 1))


class RandomOrders(lab.Test):
    def sync(self, names):
        """Two daemons meet on loopback, until they have the same seal and the same proposals."""
        machines = [self.club.machines[name] for name in names]
        for number, machine in enumerate(machines):
            listeners = ["--dns", f"127.0.0.1:{5300 + number}", "--listen", f"127.0.0.1:{31500 + number}"]
            machine.start(*listeners, "--http", "off", "--content", "off", "--dht", "off", "--upstream", "127.0.0.1:9")
        machines[0].run("connect", "127.0.0.1:31501")

        def view(machine):
            page = machine.json("page", "show", "ourclub")
            return page["seal"], page["open_operations"]

        lab.wait_for(lambda: view(machines[0]) == view(machines[1]), "the sync")
        for machine in machines:
            machine.stop()

    def test_there_is_one_history(self):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        chance = random.Random(SEED)
        club = self.club = Club()
        files = []

        for step in range(60):
            name = chance.choice(FIVE)
            club.wait(chance.choice([60, DAY, DAY, 8 * DAY]))
            if step % 20 == 10:
                self.sync(chance.sample(FIVE, 2))

            # Mostly a recent file, and sometimes any file.
            if files:
                club.stick.write_bytes(chance.choice(files if chance.random() < 0.3 else files[-2:]))
                club.read(name)
            if step % 20 == 0:
                proposal = club.propose_name(name, f"name{step}")
            else:
                club.machines[name].execute("vote", "ourclub", proposal, code=None)
            club.write(name, since=1)
            files.append(club.stick.read_bytes())

        # Two tours spread what only some machines know.
        for name in FIVE * 2:
            club.read(name)
            club.write(name, since=1)
        club.travel("eve", since=1)

        pages = [machine.json("page", "show", "ourclub") for machine in club.machines.values()]
        self.assertEqual(len({page["seal"] for page in pages}), 1, pages)
        self.assertGreater(pages[0]["height"], 1)
        for machine in club.machines.values():
            self.assertIn("is correct", machine.run("page", "verify", "ourclub", "--full"))


lab.main()
