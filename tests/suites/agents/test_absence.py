"""Messages and tasks between laptops that are not on together."""

import lab

CAT = "#!/bin/sh\ncat input\n"


def mail(home):
    """The size of the log in which a node stores cards and messages."""
    return sum(path.stat().st_size for path in home.folder.rglob("mail") if path.is_file())


class Absence(lab.Test):
    @classmethod
    def setUpClass(cls):
        global ann, ben, old, new, club
        old, new, ann, ben = (lab.Home(name) for name in ("old", "new", "ann", "ben"))
        club = lab.Club("ourclub", old)
        for home in new, ann, ben:
            club.follow(home)
        for home in new, ben:
            home.run("key", "import", "old", "-", input=old.run("key", "export", "old"))
        program = ben.folder / "agent" / "program"
        program.parent.mkdir()
        program.write_text(CAT)
        program.chmod(0o755)
        for name, options in ("ben", []), ("cat", ["--run", program, "--capability", "cat", "--only-from", "anyone"]):
            ben.run("agent", "new", name, "--page", "ourclub", *options)
        lab.wait_for(lambda: all(agent["nodes"] for agent in ben.json("agent", "list")), "the cards at the host")
        lab.wait_for(lambda: len(ann.json("agent", "find")) == 2, "both agents at Ann's")

    def test_a_long_result_on_the_same_node(self):
        (ben.folder / "long").write_text("line\n" * 40_000)
        self.assertEqual(ben.run("agent", "ask", "cat", "--input", "long").count("line"), 40_000)

    def test_an_input_that_cannot_be_fetched(self):
        ben.stop()
        (ann.folder / "long").write_text("line\n" * 40_000)
        task = ann.run("agent", "ask", "cat", "--to", "cat.ourclub", "--input", "long", "--within", "25s", "--no-wait")
        lab.wait_for(lambda: ann.json("agent", "tasks")[0]["kept_by"], "the task at the host")
        ann.stop()
        ben.start()
        failed = lambda: [row for row in ben.json("agent", "tasks") if row["id"].startswith(task) and row["state"] == "failed"]
        lab.wait_for(failed, "the end of the task")
        lab.wait_for(lambda: not any(agent["on_the_way"] for agent in ben.json("agent", "list")), "the report at the host")
        ben.stop()
        ann.start()
        reason = lambda: ann.execute("djdns", "agent", "result", task, check=False).stderr
        lab.wait_for(lambda: "the input cannot be fetched: " in reason(), "the reason at Ann's")

    def test_a_message_moves_to_the_new_host(self):
        text = "a long letter " * 1000
        ann.run("agent", "send", "ben.ourclub", text)
        lab.wait_for(lambda: [row for row in ann.json("agent", "inbox")["undelivered"] if row["kept_by"]], "the message at the host")
        ann.stop()
        new.run("host", "ourclub", "--as", "old")
        lab.wait_for(lambda: mail(new) > len(text), "the message at the new host")
        old.stop()
        ben.start()
        ben.run("connect", new.run("beacon").split()[0])
        messages = lab.wait_for(lambda: ben.json("agent", "inbox")["messages"], "the message at Ben's")
        self.assertEqual([message["text"] for message in messages], [text])


lab.main()
