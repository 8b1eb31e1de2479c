# Runs every suite for Linux on an optimised build, once a week. A release does not wait for it.
name: suites

on:
  schedule:
    - cron: '17 2 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  suites:
    runs-on: ubuntu-24.04
    # The suites use Debian's versions of other programs, and make namespaces.
    container:
      image: debian:12
      options: --privileged --init
    timeout-minutes: 360
    defaults:
      run:
        shell: bash
    steps:
      - name: Install the tools
        run: apt-get update -q && apt-get install -q -y --no-install-recommends bzip2 ca-certificates curl gcc git libc6-dev procps
      - uses: actions/checkout@v7
        with:
          # The released program is built from its commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install the Rust version of Cargo.toml
        run: |
          toolchain=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
          curl --proto '=https' --tlsv1.2 -fsS https://sh.rustup.rs | sh -s -- -y --profile minimal --default-toolchain "$toolchain"
          echo "$HOME/.cargo/bin" >> "$GITHUB_PATH"
      - name: All suites
        run: |
          git config --global --add safe.directory "$PWD"
          tests/run --all
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: suite-logs
          path: target/suites/*.log
