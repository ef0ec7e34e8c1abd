name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12
      # Some tests create network namespaces and loop devices. --init reaps the processes that tests kill.
      options: --privileged --init
    steps:
      # Without git, the checkout would have no history, from which .ci/run chooses the slow groups.
      - name: Install git
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends ca-certificates git
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - name: Install the toolchains of the tested clients
        run: xargs apt-get install -y -q --no-install-recommends < tests/zoo/apt-packages.txt
      - run: .ci/run
