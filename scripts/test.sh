#!/usr/bin/env bash
# Installs what is missing, builds the release and the sanitizer trees and runs every suite.
#
# usage: scripts/test.sh [--quick] [--no-zoo]
#   --quick    no sanitizer build, no client zoo, no kill tests, no benchmark: for the minutes between two edits
#   --no-zoo   everything but the client zoo (which fetches client libraries from package registries)
# CI=true      a suite that cannot run here fails instead of being skipped
# JOBS=n       parallel jobs, default: the number of cores
# Prints a line for each suite (count, seconds), the ten files slowest to compile, and at the end `N passed, N failed`.
# Exit code 0 only if nothing failed. Logs: build/test-logs/<suite>.log. The times of every run stay in build/test-times/.
set -uo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
cd "$root" || exit 1

quick='' zoo=1
for argument in "$@"; do
  case $argument in
    --quick) quick=1 ;;
    --no-zoo) zoo='' ;;
    -h|--help) sed -n '2,10s/^# \{0,1\}//p' "$0"; exit 0 ;;
    *) echo "test.sh: unknown argument $argument" >&2; exit 2 ;;
  esac
done
jobs=${JOBS:-$(nproc)}
strict=""
[ "${CI:-}" = true ] && strict=1
logs=build/test-logs
rm -rf "$logs"
mkdir -p "$logs"
passed=0 failed=0 skipped=0
summary=()
# Seeds that nobody has run, the same ones for each run of a commit.
seed=$(tests/sim/commit_seed)

record() {  # name passed failed seconds note
  passed=$((passed + $2))
  failed=$((failed + $3))
  summary+=("$(printf '%-14s %5d passed %4d failed %5d s  %s' "$1" "$2" "$3" "$4" "$5")")
  printf '%s\n' "${summary[-1]}"
}

# execute NAME COMMAND...: runs it, and keeps its output, exit code and seconds for `report`.
execute() {
  local name=$1 start=$SECONDS code
  shift
  timeout -k 10 "${SUITE_SECONDS:-1200}" "$@" > "$logs/$name.log" 2>&1 < /dev/null
  code=$?
  echo "$code $((SECONDS - start))" > "$logs/$name.result"
  return $code
}

# report NAME: reads the last `N passed, N failed` (or ctest's) line of the output; a suite that prints none counts as one
# test. Returns the suite's exit code.
report() {
  local name=$1 log=$logs/$1.log code=1 seconds=0 good bad
  read -r code seconds < "$logs/$name.result"
  read -r good bad < <(counts "$log")
  if [ -z "${good:-}" ]; then
    if [ $code -eq 0 ]; then good=1 bad=0; else good=0 bad=1; fi
  fi
  if [ $code -ne 0 ] && [ "$bad" -eq 0 ]; then bad=1; fi
  if [ "$bad" -ne 0 ]; then
    echo "-- $name failed (exit code $code), what failed and the end of $log:"
    grep -aE '^(FAILED|FAIL|-- .* failed|-- to see it)|\*\*\*Failed|error: ' "$log" | head -n 40
    tail -n 60 "$log"
  fi
  # A suite may find out itself that it cannot run here (no loop devices): loudly, and never as a success.
  if [ $code -eq 0 ] && grep -aq '^SKIPPED' "$log"; then
    skipped=$((skipped + 1))
    summary+=("$(printf '%-14s %s' "$name" "$(grep -a -m 1 '^SKIPPED' "$log")")")
    echo "${summary[-1]}"
    return
  fi
  record "$name" "$good" "$bad" "$seconds" ''
  return "$code"
}

suite() {  # NAME COMMAND...
  echo "== $1"
  execute "$@"
  report "$1"
}

counts() {  # log file -> "passed failed", nothing if it does not say
  python3 - "$1" <<'PYTHON'
import re, sys
text = open(sys.argv[1], errors="replace").read()
found = None
for m in re.finditer(r"(\d+) passed, (\d+) failed", text):
    found = m.group(1), m.group(2)
for m in re.finditer(r"\d+% tests passed, (\d+) tests? failed out of (\d+)", text):
    found = int(m.group(2)) - int(m.group(1)), m.group(1)
if found:
    print(*found)
PYTHON
}

# skip NAME WHY: nothing to run. In CI that is a failure.
skip() {
  if [ -n "$strict" ]; then
    record "$1" 0 1 0 "cannot run: $2"
  else
    skipped=$((skipped + 1))
    summary+=("$(printf '%-14s skipped: %s' "$1" "$2")")
    echo "${summary[-1]}"
  fi
}

# build PRESET TARGET [COMMAND...]: configures and builds, by way of the command. The trees are kept between runs.
build() {
  local preset=$1 target=$2
  shift 2
  # With huge pages the compilers cause far fewer page faults.
  GLIBC_TUNABLES=glibc.malloc.hugetlb=1 SUITE_SECONDS=3600 execute "build-$preset" "$@" \
    sh -c "cmake --preset $preset && cmake --build build/$preset -j $jobs --target $target"
}

# Work that needs only processor time. It takes what the other suites leave, which mostly wait for brokers and clients.
background_suites=(build-asan ctest-asan storage-sim cluster-sim streams-sim planted-bugs storage-asan same-hashes)
background() {
  local idle=(nice -n 19) failed_before=tests/sim/failed_seeds.txt
  # After a failed build the programs of an earlier run must not be tested.
  build asan unit_tests "${idle[@]}" || rm -f build/asan/test_* build/asan/millrace*sim
  # Some unit tests use real sockets and timers, so they get their share of the processor.
  execute ctest-asan ctest --test-dir build/asan --output-on-failure --timeout 600 -LE 'lint|e2e|sim' &
  execute storage-sim "${idle[@]}" build/release/millrace-storage-sim --listed $failed_before \
    --seeds "$seed..$((seed + 2999))" --jobs "$jobs"
  execute cluster-sim "${idle[@]}" build/release/millrace-sim --listed $failed_before --seeds "$seed..$seed" \
    --counting 120 --least-seconds 6000 --least-faults 4000 --twice 2 --counters --jobs "$jobs"
  execute streams-sim "${idle[@]}" build/release/millrace-streams-sim --listed $failed_before \
    --seeds "$seed..$((seed + 499))" --jobs "$jobs"
  execute planted-bugs "${idle[@]}" build/release/millrace-storage-sim --plant all --seeds 1..2000 --jobs "$jobs"
  execute storage-asan "${idle[@]}" build/asan/millrace-storage-sim --seeds "$((seed + 3000))..$((seed + 3149))" --jobs "$jobs"
  execute same-hashes "${idle[@]}" tests/sim/same_hashes "$((seed + 3000))..$((seed + 3003))"
  wait
}

scripts/dev/install_packages build run release test || { echo "0 passed, 1 failed"; exit 1; }
export ASAN_OPTIONS=detect_leaks=1:abort_on_error=0 UBSAN_OPTIONS=print_stacktrace=1
echo "seeds of this commit: from $seed on"

if [ -z "$quick" ]; then
  clients=(--only 'confluent,java-tools')
  [ -n "$zoo" ] && clients=()
  execute install-clients tests/zoo/run --install-only "${clients[@]}" &
fi
echo "== build-release"
release=''
# The unit tests run once: with sanitizers, or in the release build if that is the only one.
if [ -n "$quick" ]; then target=all labels='unit|cluster|sim|install'; else target=programs labels=install; fi
build release $target
report build-release && release=1
wait
[ -z "$quick" ] && [ -n "$release" ] && background &
suite lint scripts/check/lint
if [ -n "$release" ]; then
  suite ctest-release ctest --test-dir build/release --output-on-failure --timeout 600 -j "$jobs" -L "$labels"
fi

# run NAME FILE [ARGUMENT...]: a suite that needs the release binary, if it is there.
run() {
  local name=$1 file=$2
  shift 2
  if [ ! -x build/release/millrace ]; then
    skip "$name" 'there is no build/release/millrace'
  elif [ ! -e "$file" ]; then
    skip "$name" "there is no $file"
  elif [ -x "$file" ]; then
    suite "$name" "$file" "$@"
  else
    suite "$name" python3 "$file" "$@"
  fi
}

if [ -n "$release" ]; then
  run recovery tests/e2e/storage/test_recovery.py
  run partitions tests/e2e/storage/test_partitions.py
  run durability tests/e2e/storage/test_durability.py
  run ends tests/e2e/protocol/test_ends.py
  run bad-input tests/e2e/protocol/test_bad_input.py
  run registry-bad-input tests/e2e/registry/test_registry_bad_input.py
  run rest-bad-input tests/e2e/rest/test_rest_bad_input.py
  run quotas tests/e2e/protocol/test_quotas.py
  run schema-validation tests/e2e/registry/test_schema_validation.py
  run records tests/e2e/protocol/test_records.py
  run cli tests/e2e/operations/test_cli.py
  run perf tests/e2e/operations/test_perf.py
  run disk-care tests/e2e/storage/test_disk_care.py
  run service tests/e2e/operations/test_service.py
  run listening tests/e2e/security/test_listening.py
  run tls tests/e2e/security/test_tls.py
  run http_listeners tests/e2e/security/test_http_listeners.py
  run cluster tests/e2e/cluster/test_cluster.py
  run accidents tests/e2e/cluster/test_accidents.py
  run secure-cluster tests/e2e/security/test_secure_cluster.py
  run groups tests/e2e/protocol/test_groups.py
  run authentication tests/e2e/security/test_authentication.py
  run authorization tests/e2e/security/test_authorization.py
  run service-roles tests/e2e/operations/test_service_roles.py
  run users tests/e2e/security/test_users.py
  run sql tests/e2e/sql/test_sql.py
  run registry tests/e2e/registry/test_registry.py
  run registry-failover tests/e2e/registry/test_registry_failover.py
  run sql-cli tests/e2e/sql/test_sql_cli.py
  run sql-tutorial tests/e2e/sql/test_sql_tutorial.py
  run sql-failover tests/e2e/sql/test_sql_failover.py
  run sql-accidents tests/e2e/sql/test_sql_accidents.py
  run sql-rights tests/e2e/sql/test_sql_rights.py
  run sql-full-disk tests/e2e/sql/test_sql_full_disk.py
  run formats tests/e2e/storage/test_formats.py
  run transactions tests/e2e/protocol/test_transactions.py
  run admin-answers tests/e2e/protocol/test_admin_answers.py
  run advertised tests/e2e/protocol/test_advertised_versions.py
  run limits tests/e2e/protocol/test_coordinator_limits.py
  if [ -z "$quick" ]; then
    if [ -n "$zoo" ]; then
      run client-zoo tests/zoo/run
      run zoo-logins tests/e2e/ecosystem/test_zoo_logins.py
      suite zoo-registry build/zoo/venv/bin/python tests/e2e/ecosystem/test_zoo_registry.py
      suite zoo-sql build/zoo/sql/venv/bin/python tests/e2e/ecosystem/test_zoo_sql.py
      suite protobuf-corpus build/zoo/venv/bin/python tests/e2e/registry/test_protobuf_corpus.py
      run mission scripts/mission
      run messages scripts/check/messages --msgc build/release/msgc --jar build/zoo/java/clients-4/kafka-clients-*.jar
      run messages-self scripts/check/messages --msgc build/release/msgc --self-test \
        --jar build/zoo/java/clients-4/kafka-clients-*.jar
    fi
    # These speak through confluent-kafka, from the zoo's environment, or need Apache Kafka's own jars.
    if [ -x build/zoo/venv/bin/python ]; then
      suite rest-proxy build/zoo/venv/bin/python tests/e2e/rest/test_rest_proxy.py
      suite compaction build/zoo/venv/bin/python tests/e2e/storage/test_compaction.py
      suite overload build/zoo/venv/bin/python tests/e2e/protocol/test_overload.py
      suite kill9 build/zoo/venv/bin/python tests/e2e/storage/test_kill9.py --rounds 20
      suite power-cut build/zoo/venv/bin/python tests/e2e/storage/test_power_cut.py
      suite share-groups build/zoo/venv/bin/python tests/e2e/protocol/test_share_groups.py
      suite cli-coordinators build/zoo/venv/bin/python tests/e2e/operations/test_cli_coordinators.py
      suite monitoring build/zoo/venv/bin/python tests/e2e/operations/test_monitoring.py
      suite dev build/zoo/venv/bin/python tests/e2e/cluster/test_dev.py
      suite cut-off build/zoo/venv/bin/python tests/e2e/cluster/test_cut_off.py
      suite consumer-groups build/zoo/venv/bin/python tests/e2e/protocol/test_consumer_groups.py
      suite replication build/zoo/venv/bin/python tests/e2e/cluster/test_replication.py --seconds 5
    else
      skip confluent 'confluent-kafka could not be installed (see install-clients.log)'
    fi
    run packages tests/packaging/test_release.py
    run disk-fail tests/e2e/storage/test_disk_fail.py
    run log-dirs tests/e2e/storage/test_log_dirs.py
    run moved-partitions tests/e2e/storage/test_moved_partitions.py
    run disk-full tests/e2e/storage/test_disk_full.py
    run busy-logs tests/e2e/storage/test_busy_logs.py
    if [ -x build/zoo/venv/bin/python ] && compgen -G 'build/zoo/java/tools/kafka_2.13-*.jar' > /dev/null; then
      suite kafka-exchange build/zoo/venv/bin/python tests/e2e/storage/test_kafka_exchange.py
      suite client-metrics build/zoo/venv/bin/python tests/e2e/protocol/test_client_metrics.py
      suite admin-client python3 tests/e2e/protocol/test_admin_client.py
      suite java-clients build/zoo/venv/bin/python tests/e2e/ecosystem/test_java_clients.py
      suite avro-java tests/differential/avro/compare
      suite sql-java-time tests/differential/java_time/compare
      suite streams-java tests/differential/streams/compare
      suite kafka-platform build/zoo/venv/bin/python tests/e2e/ecosystem/test_kafka_platform.py
      suite kafka-streams build/zoo/venv/bin/python tests/e2e/ecosystem/test_kafka_streams.py
    else
      skip kafka-jars "Apache Kafka's jars could not be installed (see install-clients.log)"
    fi
  fi
fi

if [ -z "$quick" ] && [ -n "$release" ]; then
  if [ -x build/zoo/venv/bin/python ]; then
    suite failover build/zoo/venv/bin/python tests/e2e/cluster/test_failover.py --short
    suite cluster-operation build/zoo/venv/bin/python tests/e2e/cluster/test_cluster_operation.py
    if [ -n "$zoo" ]; then  # whose clients it runs
      suite rolling build/zoo/venv/bin/python tests/e2e/cluster/test_rolling.py rolling --clients java-4,confluent,franz-go,kafkajs --calm 1
      suite exactly-once build/zoo/venv/bin/python tests/e2e/protocol/test_exactly_once.py
    fi
  else
    skip clusters 'confluent-kafka could not be installed (see install-clients.log)'
  fi
  echo "== the sanitizer build and the simulations (their seconds overlap with those above)"
  wait
  for name in "${background_suites[@]}"; do report "$name"; done
  # Suites that check rates or count costs have the machine to themselves.
  [ -x build/zoo/venv/bin/python ] && suite chaos build/zoo/venv/bin/python tests/chaos/run --seed "$seed" --minutes 2
  run bench-idle bench/idle
  run costs tests/gates/test_costs.py
fi

mkdir -p build/test-times
{
  echo
  echo "== slowest files to compile (ms; unity files hold several; what ccache answered is fast)"
  python3 scripts/dev/slowest_files build/release build/asan
  echo
  echo "== suites, $SECONDS s in all"
  printf '%s\n' "${summary[@]}"
  echo
} | tee "build/test-times/$(date +%Y%m%d-%H%M%S).txt"
if [ "$skipped" -gt 0 ]; then echo "suites skipped: $skipped"; fi
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
