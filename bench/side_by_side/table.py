"""From samples to ratios: for each round Millrace against the better of Kafka's configurations (or against an earlier Millrace), then
the median of rounds."""

import json
import pathlib
import statistics

# What the ratio (RATIOS) or Millrace's own figure (FIGURES) is to be, by workload or row and key of the sample.
SMALL = {"requests_per_s": 3, "cpu_us_per_request": 1 / 5}
LARGE = {"mb_per_s": 3.5, "cpu_s_per_gb": 1 / 5, "machine_s_per_gb": 1 / 5}
CALM = {"p50_us": 1, "p99_9_us": 1 / 5}
RATIOS = {
    "production/defaults": {"mb_per_s": 3, "cpu_s_per_produced_gb": 1 / 3},
    "production/keyed": {"cpu_us_per_record": 1 / 3},
    "production/max": {"mb_per_s": 3, "cpu_s_per_produced_gb": 1 / 5},
    "production/half/durable": {"e2e_p99_us": 1 / 3, "e2e_p99_9_us": 1 / 3},
    "E2": {"cpu_s_per_gb": 1 / 4},
    "E3": {"cpu_s_per_gb": 1 / 4},
    "P1": SMALL,
    "P2": SMALL,
    "P3": LARGE | {"mb_per_s": 4},
    "P4": LARGE,
    "P5": LARGE,
    "P6": {"cpu_us_per_batch": 1 / 5},
    "P8/zstd": {"cpu_s_per_raw_gb": 2 / 3},
    "P8/lz4": {"cpu_s_per_raw_gb": 1 / 2},
    "D1/1x1": {"requests_per_s": 1.4},
    "D1/1x5": {"requests_per_s": 4},
    "D1/16x5": {"requests_per_s": 10},
    "D2": {"requests_per_s": 10},
    "C1": {"mb_per_s": 1.3, "cpu_s_per_gb": 1 / 2},
    "T1": {"fetch_mb_per_s": 1.3, "cpu_s_per_gb": 1 / 2},
    "L1/1k": CALM,
    "L1/1k/durable": CALM,
    "L1/10k": CALM,
    "X1": {"requests_per_s": 10},
    "Q1": {"records_per_s": 3},
    "T2/max": {"mb_per_s": 3},
    "S1": {"clean_start_s": 1 / 20, "idle_rss_mb": 1 / 20},
}
FIGURES = {
    "L3": {"p99_ratio": 3},
    "S1": {"idle_cores": 0.001},
    "M1": {"create_per_s": 20_000},
    "M1/100000": {},
    "F1": {"p50_s": 0.7, "worst_s": 1},
    "X2": {"time_ratio": 1.05},
}
SLOWER = 0.03  # than an earlier revision: more than that is marked
# Why a row misses: {"P5 mb_per_s": "..."}, written by whoever looked into it.
REASONS = pathlib.Path(__file__).resolve().parent / "reasons.json"


def verdict(row, key, larger, ratio, figure):
    """Empty where nothing is asked for or it is reached."""
    for goals, value in ((RATIOS, ratio), (FIGURES, figure)):
        goal = goals.get(row, goals.get(row.split("/")[0], {})).get(key)
        if goal is not None and value is not None and (value < goal if larger else value > goal):
            reasons = json.loads(REASONS.read_text()) if REASONS.exists() else {}
            return f"MISSED ({goal:.3g}): {reasons.get(f'{row} {key}', 'not looked into')}"
    return ""


def number(v):
    if v is None or isinstance(v, bool):
        return "-" if v is None else str(v)
    if v == 0:
        return "0"
    if abs(v) >= 1000:
        return f"{v:,.0f}"
    return f"{v:.3g}"


def compare(rows, samples, other="kafka"):
    """One entry a row and metric: medians, ratios of rounds, marks. `other`: how the names of the systems begin that Millrace is compared
    with; the best of them counts."""
    out = []
    for row in rows:
        own = [s for s in samples if s["row"] == row.id]
        if not own:
            continue
        for key, title, larger in row.metrics:
            ratios, best = [], {}
            for r in sorted({s["round"] for s in own}):
                ours = [s["sample"].get(key) for s in own if s["round"] == r and s["system"] == "millrace"]
                theirs = [
                    (s["sample"].get(key), s["system"])
                    for s in own
                    if s["round"] == r and s["system"].startswith(other) and s["sample"].get(key) is not None
                ]
                if not theirs:
                    continue
                value, name = (max if larger else min)(theirs)
                best.setdefault(name, []).append(value)
                if ours and ours[0] is not None and value > 0:
                    ratios.append(ours[0] / value)
            mine = [s["sample"][key] for s in own if s["system"] == "millrace" and s["sample"].get(key) is not None]
            others = [v for values in best.values() for v in values]
            bound = [s["system"] for s in own if s["sample"].get("generator_bound")]
            ratio, figure = statistics.median(ratios) if ratios else None, statistics.median(mine) if mine else None
            out.append(
                {
                    "verdict": verdict(row.id, key, larger, ratio, figure) if other == "kafka" else "",
                    "row": row.id,
                    "title": row.title,
                    "metric": title,
                    "larger": larger,
                    "target": row.target,
                    "millrace": figure,
                    "other": statistics.median(others) if others else None,
                    "other_which": max(best, key=lambda n: len(best[n])) if best else "",
                    "ratio": ratio,
                    "low": min(ratios, default=None),
                    "high": max(ratios, default=None),
                    "rounds": len(ratios),
                    "bound": sorted(set(bound)),
                    "load": max((s["load_average"] for s in own), default=0),
                }
            )
    return out


def is_slower(entry):
    """Whether the median of an entry is worse than the other system's by more than SLOWER."""
    ratio = entry["ratio"]
    return ratio is not None and (ratio < 1 - SLOWER if entry["larger"] else ratio > 1 + SLOWER)


def text(entries, other="kafka"):
    lines = [f"{'row':<23} {'metric':<26} {'millrace':>10} {other:>10} {'ratio':>7} {'range':>13}  {'load':>5}  marks"]
    for e in entries:
        ratio = f"{e['ratio']:.2f}x" if e["ratio"] is not None else "-"
        spread = f"{e['low']:.2f}..{e['high']:.2f}" if e["ratio"] is not None else "-"
        marks = " ".join(
            [
                *(["generator-bound: " + ",".join(e["bound"])] if e["bound"] else []),
                e["other_which"],
                e["verdict"],
                *(["SLOWER"] if other == "earlier" and is_slower(e) else []),
            ]
        )
        lines.append(
            f"{e['row']:<23} {e['metric']:<26} {number(e['millrace']):>10} {number(e['other']):>10} {ratio:>7} {spread:>13}  "
            f"{e['load']:>5.1f}  {marks}"
        )
    return "\n".join(lines)


def print_ratio(title, ours, theirs):
    """One line with the medians and ranges of two lists of samples."""

    def spread(values):
        return f"{statistics.median(values):.4g} ({min(values):.4g} to {max(values):.4g})"

    print(
        f"{title:<42} {spread(ours):<28} {spread(theirs):<28} {statistics.median(ours) / statistics.median(theirs):.2f}",
        flush=True,
    )
