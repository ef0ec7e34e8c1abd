#!/usr/bin/env bash
# Installs what is missing, builds what the chosen tests need, and runs them with pytest. See tests/README.md.
#
# usage: scripts/test.sh [--all | --long] [--no-build] [NAME...] [-- ARGUMENTS OF PYTEST]
#   (nothing)    the lint, the unit tests, the simulations, and every service end to end
#   NAME         a folder, a file, a test, a C++ test program or test case, or a slow group
#   --all        with the slow groups, except the long ones
#   --long       every test of the repository, or all that match NAME
#   --no-build   use the programs in build/ as they are
#   --groups     list the slow groups, and the last commit at which each has passed in this checkout
# JOBS=n: compilers that run at once, default: the number of cores. WORKERS=n: tests that run at once.
# The last line is `N passed, N failed`. The exit code is 0 only if nothing failed.
set -euo pipefail
cd "$(dirname "$0")/.."

workers=$(mktemp)
trap 'rm -f "$workers"' EXIT
choice=() prepare=("--prepare=$workers")
while [ $# -gt 0 ]; do
  case $1 in
    --all | --long | --groups) choice+=("$1") ;;
    --no-build) prepare+=("$1") ;;
    -h | --help) sed -n '2,12s/^# \{0,1\}//p' "$0"; exit 0 ;;
    --) shift; break ;;
    -*) echo "test.sh: unknown option $1; arguments of pytest follow --" >&2; exit 2 ;;
    *) choice+=("--only=$1") ;;
  esac
  shift
done

installed() { scripts/dev/install_packages build test || [ $? -eq 3 ]; }  # 3: not Debian, which may work all the same
unset PYTHONDONTWRITEBYTECODE  # pytest caches the files whose assertions it has rewritten
pytest=(build/venv/bin/python -m pytest "${choice[@]}")
if ! { installed && scripts/dev/python_env && "${pytest[@]}" "$@" -q -n0 "${prepare[@]}"; }; then
  echo "0 passed, 1 failed"
  exit 1
fi
[[ " ${choice[*]} " == *" --groups "* ]] && exit 0
# Only whole groups count as a pass, and only with programs that were just built.
if [ $# -eq 0 ] && [ ${#prepare[@]} -eq 1 ] && [ -z "${MILLRACE_BIN:-}" ]; then set -- --record; fi
count=${WORKERS:-$(< "$workers")}
rm "$workers"
exec "${pytest[@]}" --numprocesses="$count" --maxschedchunk=1 --durations=10 --junitxml=build/test-results.xml "$@"
