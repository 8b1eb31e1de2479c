"""A page that names a person's key sends that person no notices until the person chooses the page."""

import lab


class Strangers(lab.Test):
    def test_only_a_chosen_page_sends_notices(self):
        ann, eve = lab.Home("ann"), lab.Home("eve")
        club = lab.Club("public", eve)
        club.follow(ann)
        keys = [ann.json("key", "new", "ann")["key"], "eve"]
        page = eve.run("page", "create", "trap.public", *(word for key in keys for word in ("--participant", key)), "-q")
        club.change("link", "trap", page)
        eve.run("set", "--page", page, "spam", "TXT", "buy now")

        def has_proposal():
            ann.run("resolve", "spam.trap.public", check=False)
            return "buy now" in ann.run("proposals", page, check=False)

        lab.wait_for(has_proposal, "the stranger's proposal at ann's")
        self.assertEqual(ann.run("watch", "--once", "--no-desktop"), "")
        ann.run("page", "join", "trap.public", page)
        self.assertIn("buy now", ann.run("watch", "--once", "--no-desktop"))


lab.main()
