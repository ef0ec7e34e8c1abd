"""`millrace sql` on a pseudo terminal."""

import fcntl
import os
import pty
import re
import select
import struct
import subprocess
import termios

from lib.harness import BINARY, OWN_ENVIRONMENT


class Terminal:
    def __init__(self, home, *arguments, columns=120):
        self.master, slave = pty.openpty()
        fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("4H", 24, columns, 0, 0))
        self.process = subprocess.Popen(
            [BINARY, "sql", *arguments],
            preexec_fn=lambda: os.login_tty(slave),
            env={**OWN_ENVIRONMENT, "TERM": "xterm", "HOME": str(home)},
        )
        os.close(slave)

    def __enter__(self):
        self.type("", "status RUNNING.*sql> ")
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.master)

    def type(self, keys, until):
        """Sends the keys, and returns the output once it matches `until`."""
        os.write(self.master, keys.encode())
        seen = b""
        while not re.search(until, text := seen.decode(errors="replace").replace("Press CTRL-C to interrupt\r\x1b[K", ""), re.S):
            if not select.select([self.master], [], [], 60)[0]:
                raise TimeoutError(f"after {keys!r}: no {until!r} in {text!r}")
            seen += os.read(self.master, 65536)
        return text

    def enter(self, keys):
        return self.type(keys + "\r", "\n.*sql> $")
