name: CI

on:
  push:
    branches: [main]
  pull_request:
  # Users get new versions of the dependencies, and advisories appear, without any change here.
  schedule:
    - cron: '17 4 * * 1'

permissions:
  contents: read

jobs:
  ci:
    strategy:
      fail-fast: false
      matrix:
        script: [run, release, other-etcd, mutations]
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade tests build earlier commits
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      # The Go of the machine may be too old to build etcd.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      # As root, because the tests install etcd and other tools, and create network namespaces. Ubuntu would keep the
      # users of those tests from creating their own, and from entering the clone.
      - run: |
          chmod o+x "$HOME"
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
          sudo git config --system --add safe.directory '*'
          sudo --preserve-env=GITHUB_ACTIONS,CI,JAVA_HOME env "PATH=$PATH" .ci/${{ matrix.script }}

  oldest-node:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: '20.19'
      - run: npm test

  # A job of its own, because a new advisory fails it without any change here. Development dependencies count too,
  # because the page bundles some of them.
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm audit

  # Herald allows only one minor version of grpc-js. If this passes with a later one, try to widen the range.
  newest-grpc-js:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: FORCE_GRPC_JS=latest npm test -- --slow --verbose packaging/ranges

  # The README's two commands, on a machine that has only Node.
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm start -- --once
      - run: npm test -- --ci run
        if: ${{ !cancelled() }}
