"""`--only-from`, and the names of senders: Ann and Ben are participants, and Eve only follows their page."""

import lab
from machine import Machine


class Senders(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.eve = Machine("ann"), Machine("ben"), Machine("eve")
        cls.club = lab.Club("ourclub", cls.ann, cls.ben)
        cls.club.follow(cls.eve)

    def test_an_agent_of_a_page_works_for_its_members(self):
        self.ann.agent("echo", "/bin/cat", "--page", "ourclub")
        self.assertEqual(self.ann.json("agent", "show", "echo")["only_from"], ["participants"])
        self.club.approve(next(row["id"] for row in self.ann.json("proposals", "ourclub")["operations"] if row["state"] == "open"))
        for home in self.ann, self.ben:
            self.assertEqual(home.ask("echo.ourclub", "hello"), "hello")
        self.assertIn("only from participants of its page", self.eve.ask("echo.ourclub", "hello"))

    def test_an_agent_without_a_page_works_for_this_machine(self):
        self.ann.agent("local", "/bin/cat")
        self.assertEqual(self.ann.ask("local", "hello"), "hello")
        # Its message tells Ben's machine where the agent is.
        self.ben.run("agent", "new", "mail", "--page", "ourclub")
        self.club.approve(next(row["id"] for row in self.ben.json("proposals", "ourclub")["operations"] if row["state"] == "open"), self.ben)
        self.ann.run("agent", "send", "mail.ourclub", "here I am", "--from", "local")
        key = lab.wait_for(lambda: self.ben.json("agent", "inbox", "--all")["messages"], "the message")[0]["from"]
        self.assertIn("only from its own machine", self.ben.ask(key, "hello"))
        self.ann.run("agent", "restrict", "local", "--only-from", "anyone")
        self.assertEqual(self.ben.ask(key, "hello"), "hello")
        self.ann.run("agent", "restrict", "local", "--only-from", "this-machine")

    def test_tasks_and_messages_name_their_sender(self):
        for home in self.ben, self.eve:
            home.run("agent", "send", "echo.ourclub", f"I am {home.name}")
        inbox = lambda: {row["text"]: row["sender_name"] for row in self.ann.json("agent", "inbox", "--all")["messages"]}
        lab.wait_for(lambda: len(inbox()) == 2, "both messages")
        self.ann.stop()
        self.ann.start()
        self.assertRegex(inbox()["I am ben"], r"^ben \(z6Mk")
        self.assertIsNone(inbox()["I am eve"])
        self.assertRegex(self.ann.run("agent", "inbox", "--all"), r"did:key:\w+ from ben \(z6Mk")
        self.assertRegex(self.ann.run("agent", "tasks"), r"work +ben \(z6Mk\S+ +echo +completed")

    def test_a_key_may_be_an_agent_or_a_person(self):
        eves_agent = self.eve.json("agent", "list")[0]["agent"]
        bens_key = next(word for word in self.ben.run("key", "show", "ben").split() if word.startswith("did:key:"))
        for key, chosen, other in (eves_agent, self.eve, self.ben), (bens_key, self.ben, self.eve):
            self.assertEqual(self.ann.json("agent", "restrict", "echo", "--only-from", key)["only_from"], [key])
            self.assertEqual(chosen.ask("echo.ourclub", "hello"), "hello")
            self.assertIn("only from senders that its owner has chosen", other.ask("echo.ourclub", "hello"))

    def test_unusable_senders_are_refused(self):
        refusal = lambda sender: self.ann.execute("djdns", "agent", "restrict", "local", "--only-from", sender, check=False).stderr
        self.assertIn("needs a page", refusal("participants"))
        self.assertIn("stranger", refusal("stranger"))
        self.assertIn("cannot be combined", refusal("anyone,this-machine"))
        self.assertEqual(self.ann.json("agent", "show", "local")["only_from"], ["this-machine"])

    def test_anyone_opens_an_agent_of_a_page(self):
        self.ann.run("agent", "restrict", "echo", "--only-from", "anyone")
        self.assertEqual(self.eve.ask("echo.ourclub", "hello"), "hello")


lab.main()
