#!/usr/bin/env bash
# Installs what is missing, builds the release binary and starts one broker on localhost:9092, with the schema registry on port
# 8081, the REST proxy on 8082, a Connect worker on 8083, the SQL server on 8088 and the console on 9021.
#
# usage: scripts/run.sh [--build-only | --demo] [arguments for `millrace server`...]
#   e.g. scripts/run.sh --demo                                     (with a running pipeline: examples/ratings-in-sqlite)
#        scripts/run.sh --set log.level=debug
#        scripts/run.sh --set process.roles=broker,controller      (only the broker)
# It needs GCC 16 and CMake 4.4. Libraries are installed on Debian 12 and 13 and on Ubuntu 24.04. Elsewhere it names the missing
# ones; docker/Dockerfile builds anywhere.
# Data:  $MILLRACE_DATA, or ${XDG_DATA_HOME:-~/.local/share}/millrace. Stop it with Ctrl-C.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
cd "$root"

mode=
case ${1:-} in
  --build-only | --demo)
    mode=$1
    shift
    ;;
esac
# Exit code 3: another system. It may have the libraries under other names, so CMake decides.
scripts/dev/install_packages build || [ $? -eq 3 ]
if ! { [ -f build/release/build.ninja ] || cmake --preset release; } || ! cmake --build build/release --target millrace; then
  echo "The build failed. It needs GCC 16, CMake 4.4 and the packages of scripts/dev/packages/build.txt: see docs/start/install.md." >&2
  echo "On any system you can build an image instead: docker build -f docker/Dockerfile -t millrace ." >&2
  exit 1
fi
[ "$mode" != --build-only ] || exit 0
[ "$mode" != --demo ] || MILLRACE_BIN=$root/build/release/millrace exec examples/ratings-in-sqlite/run "$@"

data=${MILLRACE_DATA:-${XDG_DATA_HOME:-$HOME/.local/share}/millrace}
store=$(realpath -m "$data")-store # stands in for the bucket of tiered storage
mkdir -p "$data" "$store"
echo "data in $data"
exec build/release/millrace server --config config/dev.properties --set "log.dirs=$data" --set "remote.log.storage.url=file://$store" "$@"
