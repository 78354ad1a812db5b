name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "0 3 * * 0"

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # A change gets the slice whose turn it is.  Once a week, all slices run.
    strategy:
      fail-fast: false
      matrix:
        slice: ${{ fromJSON(github.event_name == 'schedule' && '["1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12"]' || '[""]') }}
    container:
      image: gcc:16
      # The tests make namespaces and mounts of their own, and keep scratch files in memory.
      options: --privileged --init --tmpfs /dev/shm:exec,size=4g
    steps:
      - name: Install what the checkout needs
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git zstd
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/setup-go@v6
        with:
          go-version-file: sdks/go/go.mod
      - run: pip install 'cmake>=4.4'
      - name: Keep the compiler cache and the record of earlier runs
        uses: actions/cache@v4
        with:
          path: ~/.cache/ccache
          key: ci-${{ github.run_id }}-${{ matrix.slice }}
          restore-keys: ci-
      - run: .ci/run ${{ matrix.slice && format('--slice {0}', matrix.slice) }}
