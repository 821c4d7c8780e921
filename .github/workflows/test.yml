# This workflow only calls the repository's own targets; CONTRIBUTING.md describes them.
name: test

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  ci:
    if: github.event_name == 'pull_request' || github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/setup-node@v5
        with:
          node-version: "26"
      - uses: actions/setup-python@v6 # reads .python-version
      # The targets install packages and create namespaces, which needs root.
      - run: sudo env "PATH=$PATH" .ci/run

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        target: [test-release, stress PACKAGES=./..., sims NEW=1500]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - uses: actions/setup-node@v5
        with:
          node-version: "26"
      - uses: actions/setup-python@v6 # reads .python-version
      - if: matrix.target == 'test-release'
        uses: mamba-org/setup-micromamba@v2 # installs SeaweedFS for make tiering-test
      - run: sudo env "PATH=$PATH" make ${{ matrix.target }}
      - if: failure() && startsWith(matrix.target, 'stress')
        run: sudo find bin/stress -name '*.log' -exec tail -v -n 200 {} +
