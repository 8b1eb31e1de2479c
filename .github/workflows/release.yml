# Builds the files of a release, and tries them on real machines. For a tag it then publishes them. See docs/internals/releasing.md.
name: release

on:
  push:
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  # Not suites.yml: some of its tests measure time, and can fail on a shared runner without a fault in djdns.
  tests:
    uses: ./.github/workflows/tests.yml

  build:
    runs-on: ubuntu-24.04
    # Each of the six programs takes about 45 minutes of processor time.
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Install the Rust version of Cargo.toml
        run: |
          version=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
          rustup toolchain install "$version" --profile minimal --no-self-update
          rustup default "$version"
      - name: Check that the tag is the version of Cargo.toml
        if: github.ref_type == 'tag'
        run: |
          if ! grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml; then
            echo "::error::The tag $GITHUB_REF_NAME is not the version of Cargo.toml. Delete the tag, and tag a commit that has the version."
            exit 1
          fi
      - name: Build
        run: |
          options=()
          if [ "$GITHUB_REF_TYPE" = tag ]; then
            options=(--address "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME")
          fi
          packaging/build "${options[@]}"
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: target/packages
          if-no-files-found: error

  install:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, windows-2025, macos-15, macos-15-intel]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: packages
          path: packages
      - name: Install and update with install.sh
        if: runner.os != 'Windows'
        run: |
          sudo sh packages/install.sh packages
          sudo sh packages/install.sh packages
          djdns --version
      - name: Install and update with install.ps1
        if: runner.os == 'Windows'
        shell: powershell
        run: |
          packages\install.ps1 -Source packages
          packages\install.ps1 -Source packages
          $entries = @([Environment]::GetEnvironmentVariable('Path', 'User') -split ';' -like '*\djdns')
          if ($entries.Count -ne 1) { throw "PATH has djdns $($entries.Count) times" }
          djdns --version
      - name: Seal a page with two nodes
        if: runner.os != 'Linux'
        timeout-minutes: 15
        run: |
          program=/usr/local/bin/djdns
          [ "$RUNNER_OS" != Windows ] || program=$LOCALAPPDATA/Programs/djdns/djdns.exe
          python tests/suites/platforms/loopback.py "$program"
      - name: Load and run the image
        if: runner.os == 'Linux'
        run: |
          docker load --input packages/djdns-image.tar
          image=djdns:$(djdns --version | cut -d ' ' -f 2)
          docker image inspect "$image" > /dev/null 2>&1 || image+=-$(dpkg --print-architecture)
          docker run --rm --pull never "$image" config check /etc/djdns/djdns.toml
      - name: Note the success
        run: touch "passed-${{ matrix.runner }}"
      - uses: actions/upload-artifact@v7
        with:
          name: passed-${{ matrix.runner }}
          path: passed-${{ matrix.runner }}

  publish:
    # It also runs after an install job has failed. A step below decides what that means.
    if: ${{ !cancelled() && github.event_name == 'push' && needs.tests.result == 'success' && needs.build.result == 'success' }}
    needs: [tests, build, install]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: packages
          path: target/packages
      - name: Verify the files
        working-directory: target/packages
        run: sha256sum --check SHA256SUMS
      - uses: actions/download-artifact@v7
        with:
          pattern: passed-*
          merge-multiple: true
      - name: Require Linux, and leave out the other programs that failed
        run: |
          ls passed-ubuntu-24.04 passed-ubuntu-24.04-arm
          leave_out() {
            rm "target/packages/$1"
            sed -i "/ $1\$/d" target/packages/SHA256SUMS
            echo "\`$1\` failed its test, and is not part of this release." >> left-out.md
          }
          touch left-out.md
          [ -e passed-windows-2025 ] || leave_out djdns-windows-x86_64.exe
          [ -e passed-macos-15 ] || leave_out djdns-macos-aarch64
          [ -e passed-macos-15-intel ] || leave_out djdns-macos-x86_64
      - name: Publish the image
        run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          for tag in "${GITHUB_REF_NAME#v}" latest; do
            skopeo copy --all oci-archive:target/packages/djdns-image.tar "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$tag"
          done
      - name: Publish the release
        run: |
          files=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME
          source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME
          cat > notes.md << END
          | system | command |
          |---|---|
          | Linux | \`curl -fsSL $files/install.sh \| sh\` |
          | macOS | \`curl -fsSL $files/install.sh \| sudo sh\` |
          | Windows, in PowerShell | \`irm $files/install.ps1 \| iex\` |
          | container | \`docker pull ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}\` |

          See the [installation guide]($source/docs/guide/install.md) and the [changelog]($source/CHANGELOG.md).
          END
          cat left-out.md >> notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "djdns ${GITHUB_REF_NAME#v}" --notes-file notes.md target/packages/*
