"""A failure shows its fact, a button for a step that is safe, and the steps for a terminal in a fold."""

import lab
from people import Person

FOLD = "Steps in a terminal"
# Sends a form as a view does that was loaded earlier.
SUBMIT = """
    const form = Object.assign(document.createElement("form"), { method: "post", action: "do" });
    for (const [name, value] of Object.entries(args[0])) form.append(Object.assign(document.createElement("input"), { name, value }));
    document.getElementById("live").append(form);
    form.requestSubmit();
"""


class Messages(lab.Test):
    @classmethod
    def setUpClass(cls):
        home = lab.Home("ann")
        lab.Club("ourclub", home)
        cls.ann = Person(home)

    @classmethod
    def tearDownClass(cls):
        cls.ann.leave()

    def test_a_problem_has_its_cause_in_sight_and_its_commands_in_order(self):
        ann = self.ann
        key = next(ann.home.folder.rglob("ann.key"))
        away = key.rename(ann.home.folder / "away")
        self.addCleanup(away.rename, key)

        ann.go()
        ann.sees("You cannot propose or vote with it")
        ann.click(FOLD, near="is missing or damaged")
        ann.sees("djdns repair --reset")
        places = [ann.text.index(step) for step in ("djdns repair --from", "Or use djdns key import", "djdns repair --reset")]
        self.assertEqual(places, sorted(places))
        ann.screenshot("message-problem")

    def test_a_form_cannot_name_a_step_that_is_not_safe(self):
        ann = self.ann
        ann.go()
        # ConfirmClock, in MessagePack.
        ann.js(SUBMIT, {"act": "remedy", "safe-step": b"\xacConfirmClock".hex()})
        ann.sees("This step has no action")

    def test_a_failure_has_a_button_that_starts_the_daemon(self):
        ann = self.ann
        ann.go("peers")
        ann.home.stop()
        ann.js(SUBMIT, {"act": "connect", "to": f"{ann.home.ipv4}:31415"})
        ann.sees(FOLD)
        self.assertNotIn("djdns serve", ann.text)
        ann.screenshot("message-failure")

        ann.click("Start djdns", near=FOLD)
        ann.sees("djdns is running")


lab.main()
