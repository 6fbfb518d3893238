name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

env:
  # The version in Cargo.toml. A later Clippy has new lints, which would fail any change.
  RUSTUP_TOOLCHAIN: "1.100"

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    env:
      NATS_VERSION: v2.15.1
    steps:
      - uses: actions/checkout@v7
        with:
          # The full checks build the last release from its commit.
          fetch-depth: 0
      - run: rustup toolchain install --profile minimal -c clippy,rustfmt -t wasm32-unknown-unknown,x86_64-unknown-none "$RUSTUP_TOOLCHAIN"
      - uses: actions/setup-node@v7
        with:
          # The oldest that the README promises.
          node-version: "26"
      # It fetches the programs of the static analysis, whose steps are skipped without it.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /home/runner/.local/bin/micromamba
      - uses: taiki-e/install-action@nextest
      - name: Install nats-server, which Ubuntu has only in a version that is too old
        run: |
          name="nats-server-$NATS_VERSION-linux-amd64"
          curl --fail --silent --show-error --location \
            "https://github.com/nats-io/nats-server/releases/download/$NATS_VERSION/$name.tar.gz" |
            tar -xz -C "$RUNNER_TEMP"
          echo "$RUNNER_TEMP/$name" >> "$GITHUB_PATH"
      - uses: Swatinem/rust-cache@v2
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: |
          .ci/run
          CARGO_INCREMENTAL=0 cargo xtask test --slow --require-programs
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        # Without a terminal, the checks do not use sudo by themselves.
        run: |
          sudo apt-get update
          sudo apt-get install --yes faketime gcc-mingw-w64-x86-64-win32 wine wine64
          cargo xtask test --full

  other-systems:
    strategy:
      fail-fast: false
      matrix:
        system: [macos-15, windows-2025]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 90
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install --profile minimal "$RUSTUP_TOOLCHAIN"
      - uses: Swatinem/rust-cache@v2
      - run: cargo build --locked --package everview-server
      - if: runner.os == 'Windows'
        run: EVERVIEW=target/debug/everview.exe node --test tests/windows/node.test.mjs
      - run: cargo test --locked --package everview-core --package everview-node --package everview-server

  # With the advisories of today, which need a network.
  licences-and-advisories:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: EmbarkStudios/cargo-deny-action@v2
