"""64-bit ARM under qemu together with x86-64 Linux."""

import lab
from pair import Pair


class Story(Pair, lab.Test):
    platform = "aarch64"


lab.main()
