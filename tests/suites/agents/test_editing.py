"""An agent keeps its key when it is edited, and its tasks behave like ordinary programs."""

import json

import lab
from machine import Machine


class Editing(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = Machine("ann"), Machine("ben")
        cls.club = lab.Club("ourlab", cls.ann)
        cls.club.follow(cls.ben)
        cls.ann.interpreter("shell", "/bin/sh", "--page", "ourlab", "--words", "Runs scripts", "--only-from", "anyone")

    def found(self, *capability):
        return lab.wait_for(lambda: self.ben.json("agent", "find", *capability), "the agent")[0]

    def test_a_description_is_there_before_the_first_contact(self):
        self.assertEqual(self.found()["words"], "Runs scripts")

    def test_a_task_has_its_folder_and_its_output(self):
        self.assertEqual(self.ann.succeeds("shell", "mkdir output errors && echo a && echo b >/dev/stdout"), "a\nb")
        self.ann.ask("shell", "seq 1000 >&2; echo ValueError >&2; exit 1")
        self.assertIn("ValueError", self.ann.run("agent", "tasks"))

    def test_limits_and_capabilities_change(self):
        key = self.found()["agent"]
        self.assertIsNone(self.ann.json("agent", "edit", "shell", "--time", "1s")["operation"])
        self.assertIn("longer than 1 s", self.ann.ask("shell", "sleep 30"))

        self.ann.run("agent", "edit", "shell", "--capability", "batch", "--words", "Runs batches", "--time", "5 min")
        self.assertEqual([self.found("batch")[field] for field in ["agent", "words"]], [key, "Runs batches"])
        self.assertEqual(self.ben.run("agent", "ask", "batch", "--to", "shell.ourlab", "--input", "-", input="echo done"), "done")

    def test_an_assistant_reads_many_messages_in_parts(self):
        for _ in range(3):
            self.ben.run("agent", "send", "shell.ourlab", "x" * 15_000)
        call = {"name": "read_messages", "arguments": {"include_read": ""}}
        request = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call})
        for unread in [2, 1, 0]:
            result = json.loads(json.loads(self.ann.run("mcp", "--from", "shell", input=request + "\n"))["result"]["content"][0]["text"])
            self.assertEqual((len(result["messages"]), result["unread"]), (1, unread))


lab.main()
