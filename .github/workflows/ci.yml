name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        step: [verify, agents, nodes, chaos, archive, engine, advisories]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Install actionlint
        run: |
          go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
          echo "$(go env GOPATH)/bin" >>"$GITHUB_PATH"
      # As root, because it installs packages, and tests create network namespaces and loop devices.
      - name: Run a step of the gate
        env:
          STEP: ${{ matrix.step }}
        run: sudo env "PATH=$PATH" "JAVA_HOME=$JAVA_HOME" OSV_REQUIRED=true .ci/run "$STEP"
      - uses: actions/upload-artifact@v5
        if: failure()
        with:
          name: test-reports-${{ matrix.step }}
          path: '**/target/surefire-reports'

  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      - name: Install Maven
        run: |
          . .ci/tools
          install_maven
          dirname "$(command -v mvn)" >>"$GITHUB_PATH"
      - run: mvn -B -ntp verify
      - run: ./walnut demo
      - uses: actions/upload-artifact@v5
        if: failure()
        with:
          name: test-reports-macos
          path: '**/target/surefire-reports'
