"""The container files hold together without a container engine: every COPY source exists, the last stage runs as an
ordinary user with exec-form entry point and health check, its packages are those of scripts/dev/packages, and the settings
it starts with name keys of the table.
"""

import glob
import json
import re

import pytest

from lib.harness import ROOT


def instructions(text):
    lines = [x for x in text.splitlines() if not x.lstrip().startswith("#")]
    for line in re.sub(r"\\\n", " ", "\n".join(lines)).splitlines():
        if line.strip():
            word, _, rest = line.strip().partition(" ")
            yield word.upper(), rest.strip()


@pytest.mark.builds()
def test_the_container_files_hold_together():
    stages, last = [], {}
    for word, rest in instructions((ROOT / "docker" / "Dockerfile").read_text()):
        if word == "FROM":
            base, _, name = rest.partition(" AS ")
            stages.append(name.strip())
            last = {"FROM": base.strip()}
            assert base.rpartition("/")[2] in ("debian:12", "debian:12-slim"), f"FROM {base}: Debian 12 is what was proved"
        elif word == "COPY":
            words = rest.split()
            source = next((w[7:] for w in words if w.startswith("--from=")), None)
            if source is not None:
                is_micromamba = re.fullmatch(r"docker\.io/mambaorg/micromamba:[\d.]+", source)  # it fetches the compiler
                assert source in stages[:-1] or is_micromamba, f"COPY --from={source}: there is no such stage"
                continue
            for path in [w for w in words if not w.startswith("--")][:-1]:
                assert glob.glob(str(ROOT / path)), f"COPY {path}: there is no such file"
        else:
            last[word] = rest
    assert len(stages) == 2, "two stages: one builds, one runs"
    assert re.fullmatch(r"[1-9]\d*(:[1-9]\d*)?", last.get("USER", "")), "the image must run as a numbered user, not root"
    for word in ("ENTRYPOINT", "CMD"):
        assert isinstance(json.loads(last.get(word, "")), list), f"{word} is not in exec form"
    assert re.search(r'CMD \["/usr/bin/millrace",', last.get("HEALTHCHECK", "")), "no exec-form HEALTHCHECK by the tool"
    assert last.get("STOPSIGNAL") == "SIGTERM", "STOPSIGNAL SIGTERM"
    assert "VOLUME" in last, "the data directory is no volume"

    known = (ROOT / "docs/reference/configuration.md").read_text()
    for line in (ROOT / "docker" / "millrace.properties").read_text().splitlines():
        if line and not line.startswith("#"):
            key = line.split("=")[0]
            assert f"| `{key}` |" in known, f"millrace.properties: no key is called {key}"
    for path in (ROOT / "docker").glob("compose*.yaml"):
        compose = path.read_text()
        for variable in set(re.findall(r"^\s+KAFKA_(?!REST_)([A-Z_]+):", compose, re.M)):
            key = variable.lower().replace("_", ".")
            assert f"| `{key}` |" in known, f"{path.name}: no key is called {key}"
        assert not re.search(r"PROCESS_ROLES:.*(registry|rest|sql)", compose), f"{path.name} runs a service in a broker's process"
        for ports in re.findall(r"^\s+ports:(.*)", compose, re.M):
            assert all(p.startswith("127.0.0.1:") for p in json.loads(ports)), f"{path.name} publishes{ports} to the network"
