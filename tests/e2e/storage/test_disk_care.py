"""Damages stored files and looks at what finds it: `verify disk`, the background scrub, `disk repair`."""

import json
import os
import pathlib
import subprocess
import tempfile

from lib.clients.disk_client import FAST_SCRUB, flip
from lib.harness import BINARY, OWN_ENVIRONMENT, Broker, Connection, batch, batches_of, eventually, poll_until

EXIT_DAMAGED, EXIT_FAILED = 6, 1


def tool(*arguments):
    done = subprocess.run([BINARY, *map(str, arguments)], capture_output=True, text=True, env=OWN_ENVIRONMENT, timeout=60)
    return done.returncode, done.stdout, done.stderr


def fill(broker, topic, count, size=100_000):
    with Connection(broker.port) as c:
        error = c.create_topic(topic, configs={"segment.bytes": "1048576"})
        if error:
            raise RuntimeError(f"create {topic}: {error}")
        for i in range(count):
            error = c.produce(topic, batch([b"%06d" % i + os.urandom(size)]))[0]
            if error:
                raise RuntimeError(f"produce to {topic}: {error}")


def offsets_read(broker, topic, start, end):
    """Offsets of whole, sound batches that can be fetched; a refused one is stepped over."""
    out, at = [], start
    with Connection(broker.port) as c:
        while at < end:
            f = c.fetch(topic, at, size=1 << 20)
            found = [b for b in batches_of(f["records"])] if not f["error"] else []
            if any(not b["crc_ok"] for b in found):
                raise RuntimeError(f"bad bytes were served at {at}")
            out += [b["base"] for b in found if b["base"] >= at]
            at = found[-1]["last"] + 1 if found else at + 1
    return out


def test_scrub(folder):
    with Broker(folder, "scrub", settings=FAST_SCRUB) as broker:
        broker.start()
        fill(broker, "hurt", 60)
        assert eventually(lambda: broker.metric("millrace_scrub_passes_total") >= 2), "a pass over sound segments ends"
        # On a slow machine the first passes end before the topic is filled.
        assert eventually(lambda: broker.metric("millrace_scrubbed_bytes_total") > 4_000_000), "it has read them"
        assert broker.metric("millrace_scrub_damaged_ranges_total") == 0, "and found nothing"
        code, _, err = tool("verify", "disk", broker.directory)
        assert code == EXIT_FAILED and "a broker uses" in err, f"verify disk refuses while a broker runs: {(code, err)}"
        with tempfile.NamedTemporaryFile("w") as config:
            print(f"log.dirs = \\\n  {broker.directory} ,\nlog.dir=/no/such/directory", file=config, flush=True)
            code, out, err = tool("verify", "disk", "--force", "--config", config.name)
        assert code == 0, f"unless told to look anyway: {(code, out[-300:], err)}"

        closed = broker.segments("hurt")[:-1]
        assert len(closed) >= 4, "there are closed segments"
        for i, path in enumerate(closed):
            flip(path, 100_000 + 7777 * i, i % 8)  # in the first or second batch
        found = poll_until(lambda: broker.metric("millrace_scrub_damaged_ranges_total") >= len(closed))
        assert found, (
            f"the scrub finds each of {len(closed)} flipped bits: {broker.metric('millrace_scrub_damaged_ranges_total')}"
        )
        assert broker.metric("millrace_damaged_ranges") == len(closed), "and counts them by partition"
        log = broker.log()
        assert all(f"{p}: " in log for p in closed), f"the log names every file: {log[-800:]}"
        got = set(offsets_read(broker, "hurt", 0, 60))
        assert len(got) == 60 - len(closed), f"what is sound is served: {sorted(set(range(60)) - got)}"

        fill(broker, "index", 40)
        index = broker.segments("index")[0].with_suffix(".index")
        before = poll_until(lambda: index.exists() and index.read_bytes())
        assert before, "a closed segment has its index"
        flip(index, 7)
        assert eventually(lambda: broker.metric("millrace_scrub_rebuilt_indexes_total") >= 1), (
            "the scrub rebuilds a damaged index"
        )
        assert eventually(lambda: index.read_bytes() == before), "as it was"
        assert broker.stop() == 0, "it stops cleanly"

        code, out, _ = tool("verify", "disk", "--output", "json", broker.directory)
        report = json.loads(out)
        damaged = {f["path"] for f in report["findings"] if f["severity"] == "damage"}
        assert code == EXIT_DAMAGED, "verify disk has its own exit code for damage"
        assert sorted(damaged) == sorted(str(p) for p in closed), "and names the same files"
        assert len([p for p in report["partitions"] if p["topic"] == "hurt"]) == 1, "with the partitions it saw"


def test_repair(folder):
    with Broker(folder, "repair") as broker:
        broker.start()
        for topic in ("skip", "drop", "keep"):
            fill(broker, topic, 30)
        broker.stop()
        code, out, _ = tool("verify", "disk", "--records", broker.directory)
        assert code == 0, f"a stopped broker's directory is sound: {out[-500:]}"
        for topic in ("skip", "drop"):
            flip(broker.segments(topic)[1], 100_200, 2)
        second = int(broker.segments("skip")[1].stem)
        code, out, _ = tool("verify", "disk", broker.directory)
        assert code == EXIT_DAMAGED and out.count("DAMAGE") == 2, f"two damages are found: {out[-600:]}"
        partition = broker.directory / "skip-0"
        code, out, err = tool("disk", "repair", partition)
        assert code == 2, "a repair wants to know what to give up"
        code, out, _ = tool("disk", "repair", partition, "--skip-damaged", "--dry-run")
        assert code == 0 and f"offsets {second + 1} to {second + 1} (1 offset)" in out, f"a dry run says which offsets: {out}"
        assert list(partition.glob("*.lost")) == [], "and changes nothing"
        code, out, err = tool("disk", "repair", partition, "--skip-damaged", "--yes")
        assert code == 0 and f"offsets {second + 1} to {second + 1}" in out, f"the damaged bytes are given up: {out + err}"
        assert [f.stat().st_size > 100_000 for f in partition.glob("*.lost")] == [True], "and kept aside"
        code, out, err = tool("disk", "repair", broker.directory / "drop-0", "--drop-from-damage", "--yes")
        assert code == 0 and f"ends at offset {second + 1}" in out, f"a log can end before the damage: {out + err}"
        code, out, err = tool("disk", "repair", broker.directory / "keep-0", "--skip-damaged", "--yes")
        assert code == 0 and "the log was not changed" in out, f"a sound partition is left alone: {out + err}"
        code, out, _ = tool("verify", "disk", broker.directory)
        assert code == 0, f"then verify disk finds no damage: {out[-800:]}"
        broker.start()
        code, _, err = tool("disk", "repair", partition, "--skip-damaged", "--yes")
        assert code == EXIT_FAILED and "a broker uses" in err, f"no repair while a broker runs: {err}"
        assert offsets_read(broker, "skip", 0, 30) == [o for o in range(30) if o != second + 1], "the broker serves the rest"
        with Connection(broker.port) as c:
            assert c.produce("drop", batch([b"more"]))[:2] == (0, second + 1), "the shortened log goes on where it ends"
            assert c.produce("skip", batch([b"more"]))[:2] == (0, 30), "the one with a hole at its end"
        broker.kill()
        broker.start()
        assert offsets_read(broker, "skip", 0, 31) == [o for o in range(31) if o != second + 1], "also after a kill"
        broker.stop()

        flip(broker.directory / "keep-0" / "partition.metadata", 14)
        (broker.directory / "meta.properties").write_text("version=9\n")
        code, out, _ = tool("verify", "disk", broker.directory)
        assert code == EXIT_DAMAGED and "meta.properties" in out and "partition.metadata" in out, (
            f"small files are checked too: {out[-600:]}"
        )
        assert tool("verify", "disk", pathlib.Path(folder) / "none")[0] == 4, "a directory that is not there"
