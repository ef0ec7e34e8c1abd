#!/usr/bin/env python3
"""Takes one fix at a time out of the streams runtime, and checks that the simulation then fails.

usage: plants.py [NAME...]

Needs build/release/millrace-streams-sim. The changed file is compiled in a temporary folder and linked before the
libraries, so the working tree stays as it is. A plant whose text is no longer in its file is a failure.
"""

import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILD = ROOT / "build/release"
SEEDS = "1..4000"

# name: (file below src/platform/streams, text, what replaces it[, a pattern of the queries that can show it])
PLANTS = {
    "changelog-expires-by-the-clock": (
        "runtime/topic_layout.cc", 'if (found.configs.size() == 1 && found.configs[0].value != "-1")',
        'TRY(client::change_configs(session, {.topic = topic.name}, {{"retention.ms", "90000000"}})); if (false)', "tumbling|hopping"),
    "replay-subtracts-twice": ("operators/table_aggregate.cc", "graph_->needs_transactions = true;", "", "regroup"),
    "replay-adds-unmatched-row": ("operators/stream_join.cc", "graph_->needs_transactions |= !inner;", "",
                                  r"^(?!.*(rekey|repartition)).*(left|outer)-join stream"),
    "transaction-never-fits": ("runtime/stream_thread.cc", "if (!before || ", "if (true || !before || ", "slow"),
    "large-result-blocks": ("runtime/outbox.cc", "if (alone.size() <= bytes_max) return {};", "return {};", "large"),
    "offset-beyond-the-end": ("runtime/task_set.cc", "TRY(check_within_inputs(committed));", ""),
    "deleted-unread-in-silence": ("runtime/open_task.cc", "if (fetched.reset_to >= 0 && (input.next > 0", "if (false && (input.next > 0"),
    "state-of-a-lost-history": ("runtime/open_task.cc", "if (first.offset != mark.offset || first.checksum != mark.checksum)", "if (false)"),
    "state-older-than-tombstones": ("runtime/open_task.cc", "if (log.unverified &&\n", "if (false &&\n", "^table"),
    "changelog-created-again": ("runtime/committed_state.cc", "if (at == metadata.npos) return", "return", "aggregate"),
    "other-statements-join": ("runtime/task_group.cc", '(definition.empty() ? "" : "-" + definition)', "std::string()"),
    "woken-server-answers": ("runtime/application.cc", "if (!task->has_lease())", "if (false)"),
    "lease-ends-in-rebalance": ("runtime/task_group.cc", "if (rebalancing && now", "if (rebalancing || now", "slow"),
    "foreign-key-result-stays": ("operators/foreign_key_join.cc", "return respond(*subscription, {}, event, kNoPartner);", "return;",
                                 "foreign-key inner"),
}


def last_command(target):
    return subprocess.run(["ninja", "-C", BUILD, "-t", "commands", target], capture_output=True, text=True, check=True).stdout.splitlines()[-1]


def try_plant(folder, file, text, replacement, query=""):
    """The simulation's first complaint, or None."""
    source = (ROOT / "src/platform/streams" / file).read_text()
    if source.count(text) != 1:
        sys.exit(f"FAILED {file} does not have exactly one {text!r}")
    (folder / "planted.cc").write_text(source.replace(text, replacement))
    # With its whole unity file, within which calls may be inlined.
    unity, = (found for path in BUILD.glob("src/platform/streams/CMakeFiles/*/Unity/*.cxx")
              if f"/streams/{file}" in (found := path.read_text()))
    changed, program = folder / "changed.cc", folder / "sim"
    changed.write_text(re.sub(rf'".*/streams/{file}"', '"planted.cc"', unity))
    compile_runtime = last_command("src/platform/streams/CMakeFiles/millrace_streams_runtime.dir/Unity/unity_0_cxx.cxx.o")
    flags = [flag for flag in shlex.split(compile_runtime) if re.match("-[DI]|-std|-f", flag) and "FORTIFY" not in flag]
    subprocess.run(["c++", *flags, "-w", "-c", changed, "-o", folder / "changed.o"], check=True)
    link = last_command("millrace-streams-sim").replace("-o millrace-streams-sim", f"-o {program}")
    link = re.sub(r" (?=\S+\.o )", f" -Wl,--allow-multiple-definition {folder}/changed.o ", link, count=1)
    subprocess.run(link, shell=True, cwd=BUILD, check=True)
    run = subprocess.run([program, "--listed", ROOT / "tests/sim/failed_seeds.txt", "--seeds", SEEDS, "--query", query, "--first"],
                         capture_output=True, text=True)
    found = re.search(r"^FAILED (seed (\d+).{0,150})", run.stdout, re.M)
    if found and subprocess.run([BUILD / "millrace-streams-sim", "--seeds", found[2]], capture_output=True).returncode:
        sys.exit(f"FAILED seed {found[2]} also fails without the plant")
    return found and found[1]


def main():
    outcomes = []
    for name in sys.argv[1:] or PLANTS:
        with tempfile.TemporaryDirectory() as folder:
            outcomes.append(try_plant(pathlib.Path(folder), *PLANTS[name]))
        print(f"found   {name}: {outcomes[-1]}" if outcomes[-1] else f"FAILED  {name} is not found in the seeds {SEEDS}", flush=True)
    print(f"{len(outcomes) - outcomes.count(None)} passed, {outcomes.count(None)} failed")
    sys.exit(None in outcomes)


if __name__ == "__main__":
    main()
