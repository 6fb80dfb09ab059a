# Runs scripts of .ci/ for the other workflows, each on a machine of its own.
name: Scripts

on:
  workflow_call:
    inputs:
      scripts:
        description: Their names, as a list in JSON
        required: true
        type: string

permissions:
  contents: read

jobs:
  script:
    strategy:
      fail-fast: false
      matrix:
        script: ${{ fromJSON(inputs.scripts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade tests build earlier commits
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # The Go of the machine may be too old to build etcd.
      - uses: actions/setup-go@v7
        with:
          go-version: stable
          cache: false
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      # As root, because the tests install etcd and other tools, and create network namespaces. Ubuntu would keep the
      # users of those tests from creating their own, and from entering the clone.
      - run: |
          chmod o+x "$HOME"
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
          sudo git config --system --add safe.directory '*'
          sudo --preserve-env=GITHUB_ACTIONS,CI,JAVA_HOME env "PATH=$PATH" ".ci/$SCRIPT"
        env:
          SCRIPT: ${{ matrix.script }}
