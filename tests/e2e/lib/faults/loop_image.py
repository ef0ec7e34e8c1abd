"""ext4 file systems in files, on loop devices, mounted where only one test sees them: for tests that fill a disk or
cut its power. Needs root and loop devices; see the fixture `loop_devices`.
"""

import ctypes
import fcntl
import os
import pathlib
import random
import struct
import subprocess
import time

SHUTDOWN = 0x8004587D  # EXT4_IOC_SHUTDOWN: _IOR('X', 125, __u32)
NO_LOG_FLUSH = 2  # the journal stays as it is, as in a power cut


def impossible():
    """Why loop mounts cannot be made here; None if they can."""
    if os.geteuid() != 0:
        return "loop mounts need root"
    script = (
        "set -e; d=$(mktemp -d); trap 'umount $d 2>/dev/null; rm -rf $d $d.img' EXIT; truncate -s 8M $d.img; "
        "mkfs.ext4 -q $d.img; mount -o loop $d.img $d"
    )
    try:
        tried = subprocess.run(
            ["unshare", "--mount", "--propagation", "private", "sh", "-c", script], capture_output=True, text=True, timeout=60
        )
    except OSError as error:
        return str(error)
    return None if tried.returncode == 0 else tried.stderr.strip().replace("\n", "; ") or "mount failed"


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, command))}: {done.stderr.strip()}")


def is_stopped(pid):
    """After SIGSTOP: whether no thread of the process runs outside the kernel any more."""
    return all(t.read_text().rpartition(") ")[2][0] in "TDtZX" for t in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"))


class Image:
    """One file system. `path` is where it is mounted."""

    def __init__(self, folder, name, megabytes, file_system="ext4", mount_options=""):
        self.mount_options = ",".join(filter(None, ("loop", mount_options)))
        self.file, self.path = pathlib.Path(folder) / f"{name}.img", pathlib.Path(folder) / name
        with self.file.open("wb") as f:
            f.truncate(megabytes << 20)
        # No root reserve: what a test means by full is then the same for root as for everybody.
        options = ["-m", "0", "-E", "lazy_itable_init=0,lazy_journal_init=0"] if file_system == "ext4" else []
        run(f"mkfs.{file_system}", "-q", *options, str(self.file))
        self.path.mkdir()
        self.mount()

    def mount(self):
        run("mount", "-o", self.mount_options, str(self.file), str(self.path))

    def unmount(self):
        for attempt in range(100):
            try:
                run("umount", str(self.path))
                return
            except RuntimeError:
                if attempt == 99:
                    raise
                time.sleep(0.02)

    def cut(self):
        """As if the power went: what is not synced is lost, and whoever writes gets an error until the next mount."""
        descriptor = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            fcntl.ioctl(descriptor, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(descriptor)

    def write_back_some(self):
        """Random ranges of random files go to the disk before the cut, as the kernel might have chosen itself."""
        library = ctypes.CDLL(None, use_errno=True)
        library.sync_file_range.argtypes = [ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint]
        # Directories may go while one looks.
        files = [pathlib.Path(folder) / name for folder, _, names in os.walk(self.path) for name in names]
        for path in random.sample(files, min(len(files), random.randrange(8))):
            try:
                descriptor = os.open(path, os.O_RDONLY)
            except OSError:
                continue  # gone meanwhile
            size = os.fstat(descriptor).st_size
            begin = random.randrange(size + 1)
            library.sync_file_range(descriptor, begin & ~4095, random.randrange(1 << 16), 7)
            os.close(descriptor)

    def read_bytes(self):
        """How much was read from the device so far."""
        device = os.stat(self.path).st_dev
        return int(pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[2]) * 512

    def free_bytes(self):
        status = os.statvfs(self.path)
        return status.f_bavail * status.f_frsize

    def remove(self):
        if os.path.ismount(self.path):
            self.unmount()
        self.file.unlink(missing_ok=True)
