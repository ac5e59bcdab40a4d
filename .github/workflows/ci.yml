name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

# A new commit of a pull request cancels the run of the one before.
concurrency:
  group: ${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        part: [check, short, files, suites]
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade tests take earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      # The oldest Node that can set up a clone. The scripts install the one that they run on.
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      # .ci/run installs SeaweedFS with it.
      - uses: mamba-org/setup-micromamba@v3
      # The runner's compilers are older than those that the tests need.
      - run: >-
          micromamba create -y -p "$HOME/tools" --override-channels -c conda-forge
          gcc=16 gxx=16 go=1.27 openjdk=25 maven=3.10 python=3.15 pip &&
          echo "$HOME/tools/bin" >> "$GITHUB_PATH" &&
          echo "JAVA_HOME=$HOME/tools/lib/jvm" >> "$GITHUB_ENV"
      - run: .ci/run --part ${{ matrix.part }}

  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      # The scripts install their own Node only on Linux.
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm run build
      - run: npm test
