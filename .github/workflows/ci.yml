name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 4 * * 1" # weekly, for vulnerabilities that are published between commits

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: test
      - run: make test

  ci:
    strategy:
      fail-fast: false
      matrix:
        include: # TestWorkflowsRunEveryStage checks that these cover the table
          - stages: check
          - stages: unit
          - stages: e2e
    uses: ./.github/workflows/stages.yml
    with:
      tier: ci
      stages: ${{ matrix.stages }}

  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: govulncheck
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
