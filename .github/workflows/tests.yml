# Runs .ci/run, the gate of every change. A release waits for it, so none of its steps may measure time. suites.yml runs the other tests.
name: tests

on:
  push:
    # For a tag, release.yml calls this workflow.
    branches: ['**']
  pull_request:
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  # In a call, `github.workflow` is the caller's name, so a push does not cancel the tests of a release.
  group: tests-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  gate:
    runs-on: ubuntu-24.04
    # The stories use Debian's versions of other programs, and make namespaces.
    container:
      image: debian:12
      options: --privileged --init
    timeout-minutes: 120
    defaults:
      run:
        shell: bash
    steps:
      - name: Install the tools
        run: apt-get update -q && apt-get install -q -y --no-install-recommends bzip2 ca-certificates curl gcc git libc6-dev procps
      - uses: actions/checkout@v7
        with:
          # The lints and the promises compare with released commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Install the Rust version of Cargo.toml
        run: |
          toolchain=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
          curl --proto '=https' --tlsv1.2 -fsS https://sh.rustup.rs \
            | sh -s -- -y --profile minimal --default-toolchain "$toolchain" --component clippy,rustfmt
          echo "$HOME/.cargo/bin" >> "$GITHUB_PATH"
      - name: Install cargo-audit
        run: cargo install --locked cargo-audit@0.23.0
      - name: All steps
        run: |
          git config --global --add safe.directory "$PWD"
          .ci/run
