name: Long suites

on:
  # After a push, only the slices whose subject has changed: .ci/subjects
  push:
    branches: [main]
  schedule:
    - cron: '17 1 * * 6'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      slices: ${{ steps.list.outputs.slices }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0
      - id: list
        env:
          BEFORE: ${{ github.event.before }}
        run: |
          # All slices on a schedule, and if a forced push has removed the previous commit.
          { .ci/long --changed "$BEFORE" || .ci/long --list; } >"$RUNNER_TEMP/slices"
          echo "slices=$(jq -Rnc '[inputs]' <"$RUNNER_TEMP/slices")" >>"$GITHUB_OUTPUT"

  slice:
    needs: list
    if: needs.list.outputs.slices != '[]'
    # The cluster of three machines needs cgroup v1, which GitHub's runners lack. Without this variable, its slices report that.
    runs-on: ${{ startsWith(matrix.slice, 'kubernetes') && !contains(matrix.slice, 'chart') && vars.CGROUP_V1_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 55
    strategy:
      fail-fast: false
      max-parallel: 8
      matrix:
        slice: ${{ fromJSON(needs.list.outputs.slices) }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The tests of upgrades build earlier releases.
          fetch-depth: 0
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      # With --docker, the cluster runs the images that this machine builds.
      - name: Start Kubernetes
        if: startsWith(matrix.slice, 'kubernetes-chart')
        run: |
          curl -fsSL -o "$RUNNER_TEMP/k3s.sh" https://get.k3s.io
          INSTALL_K3S_CHANNEL=v1.34 sh "$RUNNER_TEMP/k3s.sh" --docker --disable=traefik,metrics-server
          echo WALNUT_TEST_KUBECONFIG=/etc/rancher/k3s/k3s.yaml >>"$GITHUB_ENV"
      - name: Run the slice
        env:
          SLICE: ${{ matrix.slice }}
        run: sudo env "PATH=$PATH" "JAVA_HOME=$JAVA_HOME" "WALNUT_TEST_KUBECONFIG=$WALNUT_TEST_KUBECONFIG" .ci/long "$SLICE"
      - uses: actions/upload-artifact@v5
        if: always()
        with:
          name: long-${{ matrix.slice }}
          path: target/long
          overwrite: true

  table:
    needs: slice
    if: always() && github.event_name != 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          path: target/long
          merge-multiple: true
      - run: .ci/long --table >>"$GITHUB_STEP_SUMMARY"
