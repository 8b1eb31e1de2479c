"""The questions after a theft, in the console and at a terminal. Cleo's laptop is stolen, and her desktop and tablet are not."""

import pathlib

import lab
from people import Person

TERMINAL = pathlib.Path(lab.__file__).with_name("terminal.py")


class Questions(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.laptop, cls.desktop, cls.new = (lab.Home(name) for name in ("ann", "cleo", "desktop", "new"))
        lab.Club("ourclub", cls.ann, cls.laptop)
        code = cls.laptop.run("key", "code")
        line = cls.ann.run("page", "invite", "ourclub")

        cls.laptop.run("machines", "add", "ourclub", "--name", "laptop")
        for home in (cls.desktop, cls.new):
            home.run("join", line, "--recover", input=code)
            home.run("machines", "add", "--name", home.name)
            lab.wait_for(lambda home=home: home.name in cls.laptop.run("machines"), f"{home.name} on the laptop")

    def status(self):
        return " ".join(self.new.run("status", check=False).split())

    def test_the_console_asks_about_each_machine(self):
        type(self).cleo = cleo = Person(self.new, width=390)
        cleo.go("key")
        cleo.click("laptop was stolen")
        cleo.click("Replace my key")
        cleo.click("Yes, go on")
        cleo.sees("You proposed to replace your key in ourclub")

        cleo.go("key")
        cleo.sees("Your old key can still vote in ourclub", "You have not said whether your machine desktop was stolen")
        self.assertNotIn("whether your machine laptop", cleo.text)
        self.assertEqual(cleo.faults(), [])

    def test_a_terminal_asks_about_the_rest(self):
        said = self.new.execute("python3", TERMINAL, "", "y", "djdns", "key", "replace", "--resume").stdout
        self.assertIn("Do you still have your machine desktop", said)
        self.assertNotIn("your machine laptop", said)
        self.assertNotIn("have not said", self.status())

    def test_a_light_copy_is_named_until_she_answers(self):
        registry = lab.Club("registry", self.ann)
        self.new.run("page", "join", "registry", registry.id, "--light")
        lab.wait_for(lambda: "may own names in registry" in self.status(), "the light copy")

        self.cleo.go("key")
        self.cleo.click("My old key owns no name in registry")
        self.cleo.click("Continue the replacement")
        lab.wait_for(lambda: "may own names" not in self.status(), "her answer")


lab.main()
