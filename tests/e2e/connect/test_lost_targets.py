"""With its default settings, a sink stops if its target has lost what it wrote. The real servers are in each sink's own file."""

from pathlib import Path

from lib.pipelines.sinks import Sink

FILE = {"connector.class": "FileStreamSink", "file": "out.txt"}


def test_a_restored_file_stops_the_sink_until_its_offsets_are_set(sink: Sink, folder: Path) -> None:
    out = folder / "out.txt"
    sink.produce([1])
    sink.create(FILE)
    sink.await_committed(1)
    backup = out.read_text()
    sink.produce([2])
    sink.await_committed(2)
    with sink.stopped():
        out.write_text(backup)
        sink.produce([3])
    assert "out.txt was deleted, emptied or replaced" in sink.await_lost_target()
    sink.create(FILE)
    assert "out.txt" in sink.await_lost_target(), "a restart does not help"
    sink.set_offset(1)
    sink.await_committed(3)
    assert out.read_text().split() == ["1", "2", "3"]


def test_a_rotated_file_is_no_loss_and_neither_is_one_removed_on_purpose(sink: Sink, folder: Path) -> None:
    sink.produce([1])
    sink.create(FILE)
    sink.await_committed(1)
    with sink.stopped():
        (folder / "out.txt").rename(folder / "out.txt.1")
        sink.produce([2])
    sink.await_committed(2)
    sink.create(FILE, {"behavior.on.target.loss": "ignore"})
    with sink.stopped():
        for name in "out.txt", "out.txt.1":
            (folder / name).unlink()
        sink.produce([3])
    sink.await_committed(3)
