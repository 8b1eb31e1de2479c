# Checks the format, the lints and the advisories, and runs `cargo test` on Linux. suites.yml runs the other tests.
name: tests

on:
  push:
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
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

  test:
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      options: --init
    timeout-minutes: 90
    defaults:
      run:
        shell: bash
    steps:
      - name: Install the tools
        run: apt-get update -q && apt-get install -q -y --no-install-recommends ca-certificates curl gcc git libc6-dev procps
      - uses: actions/checkout@v7
        with:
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
