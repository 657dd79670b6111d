name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8]
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the tests of the promises build earlier commits
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27.x" # the tools in testdata need a newer patch release than go.mod names
          check-latest: true
      - uses: mamba-org/setup-micromamba@v3
      - run: sudo .ci/install
      - run: sudo apt-get update && sudo apt-get install -y debian-archive-keyring postgresql
      - run: sudo env "PATH=$PATH" ETCDPLAY_NOSKIP=1 make test-all PART=${{ matrix.part }}/8
  vuln:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27.x" # a release is built with the standard library of the newest patch release
          check-latest: true
      - run: make vuln
