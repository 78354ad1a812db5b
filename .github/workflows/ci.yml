name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: debian:12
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
      - name: Keep the compiler cache and the record of passed tests
        uses: actions/cache@v4
        with:
          path: ~/.cache/ccache
          key: ci-${{ github.run_id }}
          restore-keys: ci-
      - run: .ci/run
