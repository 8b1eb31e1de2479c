"""Windows under wine together with x86-64 Linux."""

import lab
from pair import Pair


class Story(Pair, lab.Test):
    platform = "windows"

    def test_what_windows_cannot_do_is_refused(self):
        self.assert_refused("only on Linux", "agent", "new", "helper", "--capability", "echo", "--run", r"C:\windows\system32\cmd.exe")
        self.assert_refused("needs the service", "system", "https", "ourclub")


lab.main()
