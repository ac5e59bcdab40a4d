name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      # The runner's compilers are older than those that the tests need.
      - run: >-
          micromamba create -y -p "$HOME/tools" --override-channels -c conda-forge
          gcc=16 gxx=16 go=1.27 openjdk=25 maven=3.10 python=3.15 pip &&
          echo "$HOME/tools/bin" >> "$GITHUB_PATH" &&
          echo "JAVA_HOME=$HOME/tools/lib/jvm" >> "$GITHUB_ENV"
      # A failed part prints the command that replays its seeds.
      - run: .ci/run --full --first random
