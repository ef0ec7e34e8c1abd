"""Which tests a name means, and the order in which they start."""

import pathlib

import pytest

from runner.groups import GROUPS, ROOT, commit_number, rotated


def group_of(item):
    """The slow group of a test, or "" for the default level. Of several markers, the last in tests/groups.toml counts."""
    markers = {marker.name for marker in item.iter_markers()}
    return next((name for name in reversed(GROUPS) if name in markers), "")


def is_long(group):
    return group in GROUPS and GROUPS[group].long


def names_of(item):
    """Its folders, its file and its function, with and without `test_`; its parameter; and the names of its marker `called`."""
    path = pathlib.PurePath(item.nodeid.partition("::")[0])
    names = {*path.parent.parts, path.name, path.stem, item.name, item.originalname}
    names.update(name for marker in item.iter_markers("called") for name in marker.args)
    if hasattr(item, "callspec"):
        names.add(item.callspec.id)
    return names | {name.removeprefix("test_") for name in names} | {f"test_{name}" for name in names}


def matches(item, name):
    name = name.rstrip("/")
    if name in GROUPS:
        return group_of(item) == name
    return name in names_of(item) or item.nodeid == name or item.nodeid.startswith((f"{name}/", f"{name}::", f"{name}["))


def may_have(path, names):
    """False if the file surely has no test of these names. Not to import such files saves most of the time for one test."""
    text = f"{path}\n{path.read_text()}"
    words = [name.partition("::")[0].partition("[")[0].removeprefix("test_") for name in names]
    folders = (top / name for name in names for top in (ROOT, ROOT / "tests"))
    return not names or any(word in text for word in words) or any(folder.is_dir() for folder in folders)


def first_level(items):
    """The tests of the default level. If there is none, those of the first slow group that has any."""
    found = {group_of(item) for item in items}
    level = next((group for group in ("", *GROUPS) if group in found), "")
    return [item for item in items if group_of(item) == level]


def choose(items, names, everything, long):
    """`everything`: with the slow groups. `long`: with the long ones, too. A group that is named is always chosen."""
    chosen = {}
    for name in names or [None]:
        found = [item for item in items if name is None or matches(item, name)]
        if name and not found:
            raise pytest.UsageError(f"no folder, file, test or group is called {name!r}")
        if not long:
            short = [item for item in found if not is_long(group_of(item))]
            found = short if everything and short else first_level(found)
        chosen |= dict.fromkeys(found)
    return list(chosen)


def in_order(items, names, rotate):
    """Group by group. The long tests of a group start first, and those that run alone last, so that workers seldom wait.

    `rotate`: each commit begins a group at another test, because the time may end before the group does.
    """

    def place(item):
        limit = item.get_closest_marker("timeout")
        return bool(item.get_closest_marker("alone")), -limit.args[0] if limit else 0

    ordered = []
    for group in dict.fromkeys(["", *(name for name in names if name in GROUPS), *GROUPS]):
        own = sorted((item for item in items if group_of(item) == group), key=place)
        ordered += rotated(own, commit_number() // 100) if rotate else own
    return ordered
