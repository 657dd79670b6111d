name: test
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call: # dist.yml tests a tag
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # some tests read the playbooks of released commits
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27.x" # the tools in testdata need a newer patch release than go.mod names
          check-latest: true
      - run: sudo .ci/install
      - run: make test
        env:
          ETCDPLAY_NOSKIP: "1"
      - run: make check
