"""A server of another project, as a process on loopback. Its folder and its ports outlive it."""

import contextlib
import http.client
import os
import pathlib
import signal
import subprocess

import pytest

from lib import zoo
from lib.harness import free_ports, poll_until


class OutsideServer:
    """A subclass has `package` (a name of zoo.INSTALLERS), command() and answers()."""

    environment = {}
    user = {}  # arguments of Popen

    def __init__(self, folder, port=None):
        try:
            zoo.install(self.package)
        except zoo.Missing as reason:
            (pytest.fail if os.environ.get("CI") == "true" else pytest.skip)(f"{type(self).__name__}: {reason}")
        self.folder = pathlib.Path(folder) / type(self).__name__.lower()
        self.folder.mkdir(parents=True)
        self.port = port or free_ports(1)[0]
        self.url = f"http://127.0.0.1:{self.port}"
        self.process = None

    def start(self):
        """Returns when it answers. Does nothing if it runs."""
        if self.process and self.process.poll() is None:
            return self
        log_path = self.folder / "server.log"
        with log_path.open("ab") as log:
            environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), **self.environment}
            command = [str(word) for word in self.command()]
            self.process = subprocess.Popen(
                command, cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **self.user
            )

        def ready_or_dead():
            with contextlib.suppress(OSError, http.client.HTTPException):
                return self.process.poll() is not None or self.answers()

        if not poll_until(ready_or_dead, 180, 0.2) or self.process.poll() is not None:
            self.kill()
            pytest.fail(f"{type(self).__name__} has not started:\n{log_path.read_text()[-3000:]}")
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()

    @contextlib.contextmanager
    def frozen(self):
        """It accepts connections and does not answer."""
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.kill()
