"""A broker with disk_shim.c preloaded, which makes chosen file operations fail or wait, and a clock that a test can set."""

import os
import pathlib
import struct
import subprocess

from lib.harness import Broker

EIO, ENOSPC, EROFS = 5, 28, 30


def build_shim(folder, name="disk_shim"):
    library = folder / f"{name}.so"
    subprocess.run(
        [
            os.environ.get("CC", "cc"),
            "-shared",
            "-fPIC",
            "-O1",
            "-o",
            str(library),
            str(pathlib.Path(__file__).with_name(f"{name}.c")),
            "-ldl",
            "-lpthread",
        ],
        check=True,
    )
    return library


class WrongClock:
    """The wall clock of the processes that are started with `environment`."""

    def __init__(self, folder):
        self.file = folder / "clock-skew"
        self.file.write_bytes(bytes(8))
        self.environment = {"LD_PRELOAD": str(build_shim(folder, "clock_shim")), "CLOCK_SHIM": str(self.file)}

    def set(self, days_ahead):
        with self.file.open("r+b") as file:
            file.write(struct.pack("q", days_ahead * 86400))


class Shimmed(Broker):
    """A broker with the library in it."""

    def __init__(self, folder, name, library, directories):
        super().__init__(
            folder,
            name,
            ",".join(map(str, directories)),
            [
                "log.segment.bytes=1048576",
                "offsets.topic.num.partitions=2",
                "log.dirs.free.bytes.min=0",
                "log.flush.offset.checkpoint.interval.ms=1000",
            ],
        )
        self.control = pathlib.Path(folder) / f"{name}.control"
        self.notes = pathlib.Path(f"{self.control}.log")
        self.control.write_text("")
        self.preload = {"LD_PRELOAD": str(library), "DISK_SHIM": str(self.control)}

    def start(self, **how):
        return super().start(environment=self.preload, **how)

    def rule(self, *lines):
        """The operations that fail from now on."""
        temporary = self.control.with_suffix(".tmp")
        temporary.write_text("\n".join(lines) + "\n" if lines else "")
        temporary.rename(self.control)
        self.notes.unlink(missing_ok=True)

    def hit_at(self):
        """When the rule first did something, or None."""
        words = self.notes.read_text().split() if self.notes.exists() else []
        return float(words[0]) if words else None  # none yet: it is just being written
