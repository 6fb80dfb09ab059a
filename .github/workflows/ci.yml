name: CI

on:
  push:
    branches: [main]
  pull_request:
  # Users get new versions of the dependencies, and advisories appear, without any change here.
  schedule:
    - cron: '17 4 * * *'

permissions:
  contents: read

jobs:
  run:
    uses: ./.github/workflows/scripts.yml
    with:
      scripts: '["run"]'

  # These take hours of machine time, so a pull request does not wait for them.
  nightly:
    if: github.event_name == 'schedule'
    uses: ./.github/workflows/scripts.yml
    with:
      scripts: '["release", "other-etcd", "mutations"]'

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
          node-version: 26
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
          node-version: 26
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
          node-version: 26
      - run: npm start -- --once
      - run: npm test -- --ci run
        if: ${{ !cancelled() }}
