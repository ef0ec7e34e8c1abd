"""For programs that print all their findings before they end, such as benchmarks. Tests use `assert`."""

import sys


class Goals:
    def __init__(self):
        self.met = self.missed = 0

    def judge(self, what, holds, detail=""):
        self.met, self.missed = self.met + bool(holds), self.missed + (not holds)
        print(f"ok      {what}" if holds else f"FAILED  {what} {detail}", flush=True)
        return bool(holds)

    def equal(self, what, found, expected):
        return self.judge(what, found == expected, f"found {found!r}, expected {expected!r}")

    def exit(self):
        print(f"{self.met} passed, {self.missed} failed")
        sys.exit(0 if self.met and not self.missed else 1)
