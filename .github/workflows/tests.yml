# Checks the format, the lints and the advisories, and runs `cargo test` on Linux. A release waits for every job here,
# so none may measure time. suites.yml runs the other tests.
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
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Install cargo-audit
        run: cargo install --locked cargo-audit@0.22.1
      - name: Check Cargo.lock against the RustSec database
        run: cargo audit

  scripts:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          # .ci/lint compares with a released commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Python files and scripts
        run: .ci/lint
      - name: Workflows and packaging
        run: packaging/lint

  test:
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      options: --init
    timeout-minutes: 120
    env:
      # Nothing is edited here, so the data for incremental builds would only cost time and disk space.
      CARGO_INCREMENTAL: 0
    defaults:
      run:
        shell: bash
    steps:
      - name: Install the tools
        run: apt-get update -q && apt-get install -q -y --no-install-recommends ca-certificates curl gcc git libc6-dev procps
      - uses: actions/checkout@v7
        with:
          # The released examples come from their commit.
          fetch-depth: 0
          persist-credentials: false
      - name: Install the Rust version of Cargo.toml
        run: |
          toolchain=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
          curl --proto '=https' --tlsv1.2 -fsS https://sh.rustup.rs \
            | sh -s -- -y --profile minimal --default-toolchain "$toolchain" --component clippy,rustfmt
          echo "$HOME/.cargo/bin" >> "$GITHUB_PATH"
      - name: Format
        run: cargo fmt --check
      - name: Lints
        run: cargo clippy --locked --all-targets -- -D warnings
      - name: Documentation
        run: cargo doc --locked --no-deps
        env:
          RUSTDOCFLAGS: -D warnings
      - name: Tests
        run: tests/run rust
      - name: Released commands, library paths and examples
        run: |
          git config --global --add safe.directory "$PWD"
          tests/suites/promises/run target/debug/djdns
