"""Cuts the power of a broker's disks, again and again, while clients work, and counts what is left.

As test_kill9.py, but each data directory lies on an ext4 file system of its own, and a round ends with a power cut: at a random
moment the file systems are shut down without flushing their journals, so that everything that was not synced is gone; the broker
is killed, the file systems are mounted again (which replays the journals) and the broker starts on what is left. The rules are
those of test_kill9.py; as the topic is `durability=fsync`, a reader also never sees what a cut could take back, whatever the acks
of the writer.
"""

import random
import signal
import time

import pytest

from lib.faults import loop_image
from lib.faults.kill_rounds import KilledBroker, Plan, Rounds
from lib.harness import BINARY

COMMAND = (
    f"{BINARY} server "
    "--set listeners=PLAINTEXT://127.0.0.1:{port} --set log.dirs={dirs} --set admin.listener=127.0.0.1:{admin} "
    "--set log.segment.bytes=1048576 --set log.dirs.free.bytes.min=0 --set log.journal.bytes=262144"
)


class CutBroker(KilledBroker):
    """kill() is the power cut; the disks are mounted again when it returns."""

    def __init__(self, folder, images):
        dirs = ",".join(str(i.path / "data") for i in images)
        command = COMMAND.replace("{dirs}", dirs)
        super().__init__(command, folder)
        self.images, self.cuts = images, 0

    def kill(self):
        for image in self.images:
            image.write_back_some()
        # The processor stops first: an fsync that races with the shutdown of its file system may say that all is well (ext4
        # looks for the shutdown only when the call begins), and nobody may hear it.
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGSTOP)
            while not loop_image.is_stopped(self.process.pid):
                time.sleep(0.0005)
        for image in random.sample(self.images, len(self.images)):
            image.cut()
        super().kill()
        self.cuts += 1
        for image in self.images:
            image.unmount()
            image.mount()


@pytest.mark.disks
def test_nothing_acknowledged_is_lost(folder, loop_devices, seed):
    images = [loop_image.Image(folder, f"disk{n}", 512) for n in range(2)]
    with Rounds(Plan(12, longest_ms=400), CutBroker(folder, images)) as rounds:
        rounds.run()
