# Runs the tests and the story of the guide on real Windows and macOS. On Linux, .ci/platforms can only use wine, and cannot run macOS programs.
name: systems

on:
  push:
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: systems-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        runner: [windows-2025, macos-15, macos-15-intel]
        # The story needs a machine on which djdns has never run.
        part: [tests, story]
        include:
          - { runner: windows-2025, target: x86_64-pc-windows-gnu, program: djdns.exe }
          - { runner: macos-15, target: aarch64-apple-darwin, program: djdns }
          - { runner: macos-15-intel, target: x86_64-apple-darwin, program: djdns }
    runs-on: ${{ matrix.runner }}
    # The most that GitHub allows.
    timeout-minutes: 360
    env:
      TARGET: ${{ matrix.target }}
      PROGRAM: target/release/${{ matrix.program }}
    steps:
      - name: Keep the line endings of golden files and scripts
        run: git config --global core.autocrlf false
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Install the Rust version of Cargo.toml
        run: |
          toolchain=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)-$TARGET
          rustup toolchain install "$toolchain" --profile minimal --no-self-update
          rustup default "$toolchain"
      - name: Compile one crate at a time where memory is short
        if: matrix.runner == 'macos-15'
        run: echo CARGO_BUILD_JOBS=1 >> "$GITHUB_ENV"
      - name: Build
        id: build
        run: cargo build --release --locked
      - name: Test
        if: matrix.part == 'tests'
        run: bash tests/suites/platforms/native
      - name: Enable and disable the service
        if: ${{ !cancelled() && matrix.part == 'tests' && steps.build.outcome == 'success' }}
        run: bash tests/suites/platforms/service "$PROGRAM"
      - name: Free port 80, which the web server of the runner's image holds
        if: matrix.part == 'story' && runner.os == 'Windows'
        shell: pwsh
        run: Stop-Service -Force W3SVC -ErrorAction SilentlyContinue; exit 0
      - name: Install, found a club, start at login, enable the names and https, and uninstall
        if: matrix.part == 'story'
        run: python tests/suites/platforms/native.py "$PROGRAM"
