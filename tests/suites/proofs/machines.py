"""Machines with default settings and a common calendar."""

import functools

import lab
from laptops import Laptop, Laptops

calendar = functools.cache(Laptops)


class Machine(Laptop):
    def __init__(self, name):
        super().__init__(name, "server", {"DJDNS_TEST_CLOCK": str(calendar().clock), "LD_PRELOAD": str(calendar().library)})
        self.start()

    def restart(self):
        self.stop()
        self.start()

    def meet(self, *others):
        for other in others:
            self.run("connect", f"{other.ipv4}:31415")

    def says(self, *words):
        """Both outputs of a command that may fail, in one line."""
        done = self.execute("djdns", *words, check=False)
        return " ".join((done.stdout + done.stderr).split())

    def wait_for_text(self, text, *words):
        try:
            lab.wait_for(lambda: text in self.says(*words), f"`{text}` at {self.name}'s")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.says(*words)}") from None

    def resolves(self, name):
        output = self.execute("dig", "+short", "+tries=1", "@127.0.0.1", name, check=False).stdout.strip()
        return output if output[:1].isdigit() else None

    def export(self, *words):
        return self.execute("djdns", "page", "export", *words, text=False).stdout

    def carry(self, file):
        (self.folder / "carried").write_bytes(file)
        return self.says("page", "carry", "carried")


class Test(lab.Test):
    def machine(self, name, *peers):
        """A new machine that has met these peers, and runs until the test ends."""
        machine = Machine(name)
        self.addCleanup(machine.stop)
        machine.meet(*peers)
        return machine
