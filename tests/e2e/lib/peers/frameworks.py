"""The programs of tests/zoo/frameworks."""

import re

from lib import zoo
from lib.harness import poll_until
from lib.peers.java_programs import Program


class FrameworkProgram(Program):
    def __init__(self, folder, framework, *command, heap="400m"):
        home = zoo.BUILD / framework
        super().__init__(folder, framework, *command, classes=str(home), jars=home / "lib", heap=heap)

    def press_enter(self):
        self.process.stdin.write(b"\n")
        self.process.stdin.flush()

    def wait_for(self, probe, seconds=180):
        """Fails early if the program ends."""
        poll_until(lambda: self.process.poll() is not None or probe(), seconds, 0.5)
        assert probe(), self.log()[-4000:]


class FlinkJob(FrameworkProgram):
    OUTPUTS = "flink-incrementing", "flink-pooling"

    def __init__(self, folder, client_properties, checkpoint_ms, savepoint=None):
        super().__init__(folder, "flink", "FlinkJob", client_properties, folder, checkpoint_ms, *filter(None, [savepoint]))

    def stop_with_savepoint(self):
        self.press_enter()
        assert self.process.wait(120) == 0, self.log()[-4000:]
        return re.findall(r"^savepoint (.*)", self.log(), re.M)[-1]
