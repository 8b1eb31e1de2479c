"""The founder's key is stolen, and she replaces it by a key on a new machine."""

import former_keys
import lab
import machines


class StolenKey(former_keys.Story):
    @classmethod
    def disempower(cls):
        new = machines.Machine("anna")
        cls.decide(cls.ben, [cls.ann], "participant", "replace", former_keys.key_of(cls.ann), *cls.acceptance(new))
        return [cls.ben, new]


if __name__ == "__main__":
    lab.main()
