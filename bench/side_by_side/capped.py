"""The rows "capped": one broker with default settings on a disk whose bytes and operations per second are limited, as in a cloud.

qemu-storage-daemon throttles an image and exports it through FUSE, and a loop device makes a disk of that. Needs root.
"""

import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import Any

from lib import harness

from . import systems, workloads

BYTES_PER_S, OPERATIONS_PER_S = 41_000_000, 1_000
IMAGE_BYTES = 20 << 30
BATCH_BYTES = 16_384  # the default of Kafka's Java producer
STORED_BYTES = 800_000_000
SECTOR_BYTES = 512
LATE_SECONDS = 60


def output_of(*command: object) -> str:
    return subprocess.run([str(word) for word in command], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


class Disk:
    def __init__(self, device: str, path: pathlib.Path) -> None:
        self.path = path
        self.statistics = pathlib.Path("/sys/block") / pathlib.Path(device).name / "stat"

    def read_bytes(self) -> int:
        return int(self.statistics.read_text().split()[2]) * SECTOR_BYTES

    def written_bytes(self) -> int:
        return int(self.statistics.read_text().split()[6]) * SECTOR_BYTES

    def sync(self) -> None:
        output_of("sync", "--file-system", self.path)


def allow_one_request(export: pathlib.Path, scratch: pathlib.Path) -> None:
    """qemu 7.2 has one buffer for all requests of an export, and reads the next into it while a write is throttled."""
    scratch.mkdir()
    output_of("mount", "-t", "fusectl", "none", scratch)
    try:
        (scratch / str(os.minor(export.stat().st_dev)) / "max_background").write_text("1")
    finally:
        output_of("umount", scratch)


@contextlib.contextmanager
def capped_disk(folder: pathlib.Path) -> Iterator[Disk]:
    with contextlib.ExitStack() as undo:
        own = pathlib.Path(undo.enter_context(tempfile.TemporaryDirectory(dir=folder)))
        image, export, mounted = (own / name for name in ("image", "export", "mounted"))
        mounted.mkdir()
        export.touch()
        output_of("truncate", "--size", IMAGE_BYTES, image)
        output_of("mkfs.ext4", "-qF", "-E", "lazy_itable_init=0,lazy_journal_init=0", image)
        command = (
            "qemu-storage-daemon",
            f"--object=throttle-group,id=cap,x-bps-total={BYTES_PER_S},x-iops-total={OPERATIONS_PER_S}",
            f"--blockdev=driver=file,node-name=image,filename={image},cache.direct=on,cache.no-flush=on",
            "--blockdev=driver=throttle,node-name=capped,throttle-group=cap,file=image",
            f"--export=type=fuse,id=export,node-name=capped,mountpoint={export},writable=on",
        )
        undo.callback(undo.enter_context(subprocess.Popen(command)).terminate)
        harness.eventually(lambda: export.stat().st_size == IMAGE_BYTES)
        allow_one_request(export, own / "control")
        device = output_of("losetup", "--direct-io=on", "--find", "--show", export)
        undo.callback(output_of, "losetup", "--detach", device)
        output_of("mount", device, mounted)
        undo.callback(output_of, "umount", mounted)
        yield Disk(device, mounted)


@contextlib.contextmanager
def broker_on(disk: Disk, bench: Any, like: systems.System, row: workloads.Row) -> Iterator[systems.System]:
    """Each partition has been written to, so its files exist."""
    system = type(like)(disk.path / like.name, like.nodes[0].port)
    system.prepare()
    system.start()
    try:
        durability = system.durable_topic() if isinstance(system, systems.Millrace) else []
        partitions = row.options["partitions"]
        settings = [f"--topic-config={setting}" for setting in [*durability, "retention.ms=-1"]]
        first = ["--create-partitions", partitions, "--partitions-per-request", min(partitions, 100), "--requests", 80]
        workloads.perf(bench, system, "produce", *first, *settings)
        disk.sync()
        yield system
    finally:
        system.stop()


def stored(bench: Any, like: systems.System, row: workloads.Row) -> dict[str, float]:
    """The time ends when everything is on the disk, because Kafka acknowledges from memory."""
    with capped_disk(bench.o.folder) as disk, broker_on(disk, bench, like, row) as system:
        requests = STORED_BYTES // (20 if bench.quick else 1) // (BATCH_BYTES * row.options["batches"])
        began, before = time.monotonic(), disk.written_bytes()
        produced = workloads.perf(bench, system, *row.arguments, "--requests", requests)["produce"]["bytes"]
        disk.sync()
        rate, written = produced / (time.monotonic() - began), disk.written_bytes() - before
    return {"mb_per_s": rate / 1e6, "share_of_cap": rate / BYTES_PER_S, "times_written": written / produced}


def beside_late_consumer(bench: Any, like: systems.System, row: workloads.Row) -> dict[str, float]:
    """The producers offer what the cap allows. The consumer reads and checks all that they wrote before it started."""
    late_s = 2 if bench.quick else LATE_SECONDS
    pace = ["--rate", BYTES_PER_S // (BATCH_BYTES * row.options["batches"]), "--warmup", 0, "--seconds", 2 * late_s]
    with (
        capped_disk(bench.o.folder) as disk,
        broker_on(disk, bench, like, row) as system,
        concurrent.futures.ThreadPoolExecutor(1) as pool,
    ):
        began, before = time.monotonic(), disk.read_bytes()
        producing = pool.submit(workloads.perf, bench, system, *row.arguments, *pace)
        time.sleep(late_s)
        everything = ["--from-beginning", "--until-end", "--verify", "--seconds", 5 * LATE_SECONDS]
        consumed = workloads.perf(bench, system, "consume", *everything)["fetch"]["bytes"]
        produced = producing.result()["produce"]["bytes"]
        disk.sync()
        rate, read = produced / (time.monotonic() - began), disk.read_bytes() - before
    return {"mb_per_s": rate / 1e6, "share_of_cap": rate / BYTES_PER_S, "read_back": read / consumed}


def rows() -> list[workloads.Row]:
    def row(name: str, partitions: int, producers: int, batches: int) -> workloads.Row:
        load = f"produce --batch-bytes {BATCH_BYTES} -k {producers} -d 5 --partitions-per-request {batches}"
        title = f"a capped disk, {partitions} partitions, {producers}x5 requests of {batches} batches of 16 KiB"
        options = {"partitions": partitions, "batches": batches}
        metrics = [workloads.MB, ("share_of_cap", "share of the cap", True), ("times_written", "times written", False)]
        return workloads.Row(f"capped/{name}", title, metrics, stored, load.split(), group="own", options=options)

    plain = row("24", 24, 4, 24)
    late = dataclasses.replace(
        plain,
        id="capped/late",
        title=f"as capped/24, with a consumer that starts {LATE_SECONDS} s behind",
        metrics=[*plain.metrics[:2], ("read_back", "share read from the disk", False)],
        run=beside_late_consumer,
    )
    return [plain, late, row("1000", 1000, 12, 60), row("few", 24, 4, 1)]
