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
          apt-get install -y -q --no-install-recommends bzip2 ca-certificates git maven
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-version: 2.9.0-0
      - name: Install GCC, CMake and Python
        run: scripts/dev/install_toolchain --python
      - uses: actions/setup-go@v6
        with:
          go-version-file: tests/zoo/go/go.mod
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Install Maven, and what else the tested clients need
        run: |
          mvn -B -q dependency:unpack -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory=/opt
          echo /opt/apache-maven-3.10.3/bin >> "$GITHUB_PATH"
          sed 's/#.*//' tests/zoo/apt-packages.txt | xargs apt-get install -y -q --no-install-recommends
      - run: .ci/run
